/** Lists every name that programs may rely on (docs/compatibility.md), one per line. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { PROGRAMS } from '#cli/programs';
import { openApiDocument } from '#http/openapi/document';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { MASTER_FIELDS } from '#master/config';
import { masterOperations } from '#master/http/openapi/operations';
import { METRICS } from '#node/metrics/catalogue';
import { EXIT } from '#process/exit-codes';
import { LOG_EVENTS } from '#protocol/log-events';
import { SECONDARY_FIELDS } from '#secondary/config';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';
import { runRlog } from '#tests/support/run-rlog';

const ROOT = join(__dirname, '../../..');

const under = (prefix: string, names: readonly unknown[]): string[] => names.map((name) => `${prefix} ${name}`);

export async function publicSurface(): Promise<string[]> {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const lines = [
    ...['scripts', 'bin', 'exports'].flatMap((key) => under(`package ${key}`, Object.keys(manifest[key]))),
    ...under('setting master', Object.keys(MASTER_FIELDS)),
    ...under('setting secondary', Object.keys(SECONDARY_FIELDS)),
    ...under('event', Object.keys(LOG_EVENTS)),
    ...Object.entries(EXIT).map(([name, code]) => `exit ${name} ${code}`),
    ...Object.values(PROBLEM_KINDS).map(({ name, status }) => `problem ${name} ${status}`),
    ...Object.entries(METRICS).flatMap(([name, metric]) =>
      under(`metric ${name}`, [metric.type, ...('labels' in metric ? metric.labels : [])]),
    ),
    ...under('http master', httpSurface(openApiDocument('master', masterOperations('rlog')))),
    ...under('http secondary', httpSurface(openApiDocument('secondary', SECONDARY_OPERATIONS))),
    ...under('client', exportsOf('packages/client/index.ts')),
    ...under('testing', exportsOf('packages/testing/start-log.ts')),
    ...under('emmett', exportsOf('packages/emmett/event-store.ts')),
    ...(await commandSurface()),
  ];
  return [...new Set(lines)].sort();
}

function httpSurface({ paths, components }: ReturnType<typeof openApiDocument>): string[] {
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, operation]) => under(`${method} ${path}`, namesIn(operation))),
  );
  return [...routes, ...Object.entries(components.schemas).flatMap(([id, schema]) => under(id, namesIn(schema)))];
}

/** Parameters, successful statuses, media types, headers and JSON members, at any depth. */
function namesIn(part: unknown): string[] {
  if (typeof part !== 'object' || part === null) return [];
  const { name, in: place, responses = {}, content = {}, headers = {}, properties = {} } = Object(part);
  return [
    ...(typeof place === 'string' ? [`${place}:${name}`] : []),
    ...Object.keys(responses).filter((status) => Number(status) < 400),
    ...[content, headers, properties].flatMap(Object.keys),
    ...Object.values(part).flatMap(namesIn),
  ];
}

/** Exported values and types, with their public members. */
function exportsOf(path: string): string[] {
  const file = join(ROOT, path);
  const program = ts.createProgram([file], { lib: ['lib.es5.d.ts'], types: [], resolvePackageJsonImports: false });
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(file) as ts.SourceFile) as ts.Symbol;
  const isPublic = (declaration: ts.Declaration): boolean =>
    !declaration.getSourceFile().isDeclarationFile &&
    !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
  return checker.getExportsOfModule(module).flatMap((symbol) => {
    const members = checker.getDeclaredTypeOfSymbol(symbol).getProperties();
    const names = members.filter(({ declarations }) => declarations?.some(isPublic)).map(({ name }) => name);
    return [
      symbol.name,
      ...under(
        symbol.name,
        names.filter((name) => /^[a-z]/i.test(name)),
      ),
    ];
  });
}

/** The commands of `rlog`, with the subcommands and options that their help lists. */
async function commandSurface(): Promise<string[]> {
  const lines: string[] = [];
  for (const command of (await helpOf()).match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? []) {
    const listed = RegExp(`(?<=^ {2}(-\\w, )?)--?[\\w-]+|(?<=^ {2}rlog ${command} )[a-z-]{3,}(?= |$)`, 'gm');
    const [usage = ''] = (await helpOf(command)).split(/^Examples?:/m);
    lines.push(...under(`rlog ${command}`, usage.match(listed) ?? []));
  }
  return lines;
}

async function helpOf(...command: string[]): Promise<string> {
  const args = [...command, '--help'];
  if (!PROGRAMS.has(command[0] ?? '')) return (await runRlog(args, {})).out;
  return execFileSync(process.execPath, ['tools/run.js', 'packages/cli/main.ts', ...args], {
    cwd: ROOT,
    encoding: 'utf8',
  });
}
