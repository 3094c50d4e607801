/** A library that wraps a public function, with `declaration: true`, has to name every type in its signature. */
import { join, resolve } from 'node:path';
import ts from 'typescript';

const ROOT = resolve(__dirname, '../../..');
const ENTRIES = ['client/index.ts', 'testing/start-log.ts', 'emmett/event-store.ts'].map((path) =>
  join(ROOT, 'packages', path),
);

/** Whether a declaration's child is absent from what a program can use. */
function isHidden(node, isTypeOnly) {
  if (ts.isBlock(node) || ts.isJSDoc(node) || (isTypeOnly && ts.isConstructorDeclaration(node))) return true;
  if (ts.isClassElement(node) && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) return true;
  if (node.parent.initializer === node) return true;
  const isImplementation = ts.isMethodDeclaration(node) && node.body !== undefined;
  return isImplementation && node.symbol.declarations.length > 1;
}

test('every type in a public signature is exported', () => {
  const { options } = ts.getParsedCommandLineOfConfigFile(join(ROOT, 'tsconfig.json'), { types: [] }, ts.sys);
  const program = ts.createProgram(ENTRIES, options);
  const checker = program.getTypeChecker();
  const resolved = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
  const aliases = ENTRIES.flatMap((path) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path))),
  );
  const exported = new Set(aliases.map(resolved));
  const values = new Set(
    aliases.filter(({ declarations }) => !declarations.some(ts.isTypeOnlyExportDeclaration)).map(resolved),
  );
  const reached = new Set(exported);
  const visit = (node, isTypeOnly) => {
    const name = ts.isTypeReferenceNode(node)
      ? node.typeName
      : ts.isExpressionWithTypeArguments(node) && node.expression;
    const symbol = name && resolved(checker.getSymbolAtLocation(name));
    const isOurs = symbol?.declarations?.some((each) => !each.getSourceFile().fileName.includes('node_modules'));
    if (isOurs && !(symbol.flags & ts.SymbolFlags.TypeParameter)) reached.add(symbol);
    ts.forEachChild(node, (child) => void (isHidden(child, isTypeOnly) || visit(child, isTypeOnly)));
  };
  for (const symbol of reached) for (const node of symbol.declarations) visit(node, !values.has(symbol));
  const place = ({ name, declarations }) => `${name} in ${declarations[0].getSourceFile().fileName.slice(ROOT.length)}`;
  expect([...exported].map(({ name }) => name)).toEqual(
    expect.arrayContaining(['Handler', 'startLog', 'toEmmettEvent']),
  );
  expect([...reached].filter((symbol) => !exported.has(symbol)).map(place)).toEqual([]);
});
