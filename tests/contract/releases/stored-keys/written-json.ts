/**
 * Lists the keys and enumeration values of the JSON that is stored. Each line is labelled with the file or
 * record, so that it outlasts a rename of the type.
 */
import ts from 'typescript';
import { pathOf, Source, underivable } from './source';
import { literalsOf, namesOfType } from './type-names';
import { namesOfValue } from './value-names';

/** Each label covers the first argument of the calls of `callee` in that source file. */
const WRITERS: readonly (readonly [label: string, path: string, callee: string])[] = [
  ['file backup', 'shared/storage/backup/format.ts', 'checkedLine'],
  ['file lock', 'shared/storage/disk/io/lock/lock-holder.ts', 'stringify'],
  ['file control.json', 'packages/launcher/control-file.ts', 'stringify'],
  ['file contexts.json', 'packages/cli/command-line/contexts.ts', 'stringify'],
  ['record control', 'shared/protocol/record.ts', 'stringify'],
  ['record position', 'packages/client/consume/input.ts', 'stringify'],
  ['record position', 'packages/client/consume/declaration.ts', 'stringify'],
  ['record text-hash', 'shared/storage/disk/indexes/text-hash.ts', 'stringify'],
];

export function storedKeys(): string[] {
  const source = new Source();
  return [...new Set([...smallFiles(source), ...otherWriters(source), ...namedTypes(source)])].sort();
}

/** Lists the name and the content of every file that `replaceSmallFile` writes. */
function smallFiles(source: Source): string[] {
  const { checker } = source;
  return source.callsOf('replaceSmallFile').flatMap((call) => {
    const [, location, value] = call.arguments;
    const name = location && ts.isObjectLiteralExpression(location) && location.properties.find(isName);
    const files = name && literalsOf(typeOfValue(checker, name));
    if (!files || value === undefined) throw underivable(call, 'the file name');
    const names = namesOfValue(source, value);
    return files.flatMap((file) => [`file ${file}`, ...names.map((each) => `file ${file} ${each}`)]);
  });
}

function isName({ name }: ts.ObjectLiteralElementLike): boolean {
  return name?.getText() === 'name';
}

/** The type of a member's value, before the object literal widens it to `string`. */
function typeOfValue(checker: ts.TypeChecker, member: ts.ObjectLiteralElementLike): ts.Type {
  const constant = checker.getShorthandAssignmentValueSymbol(member);
  if (constant !== undefined) return checker.getTypeOfSymbol(constant);
  return checker.getTypeAtLocation(ts.isPropertyAssignment(member) ? member.initializer : member);
}

function otherWriters(source: Source): string[] {
  return WRITERS.flatMap(([label, path, callee]) => {
    const calls = source.callsOf(callee).filter((call) => pathOf(call) === path && isWritten(call));
    if (calls.length === 0) throw new Error(`${path} does not call ${callee}: name the writer of "${label}"`);
    const names = calls.flatMap((call) => namesOfValue(source, call.arguments[0] ?? call));
    return names.map((name) => `${label} ${name}`);
  });
}

/** JSON that is only compared, or quoted in an error message, is not written. */
function isWritten(call: ts.CallExpression): boolean {
  const { parent } = call;
  if (ts.isBinaryExpression(parent) && parent.operatorToken.kind === ts.SyntaxKind.EqualsEqualsEqualsToken)
    return false;
  const makesError = (node: ts.Node) =>
    ts.isThrowStatement(node) || (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.SuperKeyword);
  return ts.findAncestor(call, makesError) === undefined;
}

function namedTypes(source: Source): string[] {
  const { checker } = source;
  return source
    .exportsOf('tests/contract/releases/stored-keys/written-types.ts')
    .flatMap((table) => checker.getDeclaredTypeOfSymbol(table).getProperties())
    .flatMap((row) => namesOfType(checker, checker.getTypeOfSymbol(row)).map((name) => `${row.name} ${name}`));
}
