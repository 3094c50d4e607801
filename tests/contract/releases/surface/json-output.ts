/** Lists the keys and enumeration values that the commands of `rlog` print with `--json`. */
import ts from 'typescript';
import { calleeOf, pathOf, type Source } from './source';
import { namesOfValue } from './value-names';

const CLI = 'packages/cli/';

/**
 * The commands that each file prints for, where `*` stands for any command. A file in `commands/` that is not
 * listed here has the name of its command.
 */
const COMMANDS: Readonly<Record<string, string>> = {
  'backup/verify.ts': 'verify',
  'commands/backup.ts': 'backup|restore',
  'commands/consumer.ts': 'consumer|consumers',
  'commands/control.ts': 'stop|start|pause|resume',
  'commands/entries.ts': 'list|get|tail',
  'commands/stream.ts': 'stream|streams',
  'outcome.ts': '*',
  'output.ts': '*',
  'relay/report.ts': 'relay',
  'waits.ts': '*',
};

export function jsonOutput(source: Source): string[] {
  const printed = source
    .callsOf('row', 'rowText', 'table', 'stringify')
    .filter((call) => pathOf(call).startsWith(CLI) && isPrinting(source, call) && !isInOutputClass(call));
  return printed.flatMap((call) => {
    const path = pathOf(call).slice(CLI.length);
    const command = COMMANDS[path] ?? /^commands\/([a-z]+)\.ts$/.exec(path)?.[1];
    if (command === undefined) throw new Error(`${pathOf(call)} prints JSON: name the command that it belongs to`);
    return namesOfValue(source, call.arguments[0] ?? call).map((name) => `${command} --json ${name}`);
  });
}

/** A command prints JSON through a method of `Output`, or calls `stringify` under a test of `isJson`. */
function isPrinting({ checker }: Source, call: ts.CallExpression): boolean {
  if (calleeOf(call) === 'stringify') return ts.findAncestor(call, testsIsJson) !== undefined;
  const method = checker.getResolvedSignature(call)?.declaration;
  return method !== undefined && isInOutputClass(method);
}

function testsIsJson(node: ts.Node): boolean {
  if (ts.isIfStatement(node)) return node.expression.getText().endsWith('isJson');
  return ts.isConditionalExpression(node) && node.condition.getText().endsWith('isJson');
}

function isInOutputClass(node: ts.Node): boolean {
  return ts.findAncestor(node, ts.isClassDeclaration)?.name?.text === 'Output';
}
