/** Loads the product's source into one TypeScript program, whose types give the stored keys. */
import { join, relative, sep } from 'node:path';
import ts from 'typescript';

export const ROOT = join(__dirname, '../../../..');

/** The program holds these folders and files, and whatever they import. */
const INCLUDED = [
  'services',
  'shared',
  'packages/cli',
  'packages/client',
  'packages/launcher',
  'tests/contract/releases/stored-keys/written-types.ts',
];

export class Source {
  readonly checker: ts.TypeChecker;
  readonly calls: ts.CallExpression[] = [];
  /** Every `name: value` of an object literal. */
  readonly assignments: ts.PropertyAssignment[] = [];
  private readonly program: ts.Program;

  constructor() {
    const config = { extends: './tsconfig.json', include: INCLUDED, exclude: [] };
    const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, ROOT);
    const host = ts.createCompilerHost(options);
    host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
    this.program = ts.createProgram(fileNames, options, host);
    this.checker = this.program.getTypeChecker();
    const visit = (node: ts.Node): void => {
      if (ts.isCallExpression(node)) this.calls.push(node);
      if (ts.isPropertyAssignment(node)) this.assignments.push(node);
      ts.forEachChild(node, visit);
    };
    for (const file of this.program.getSourceFiles()) if (!file.isDeclarationFile) visit(file);
  }

  /** @param path is relative to the root of the project. */
  exportsOf(path: string): ts.Symbol[] {
    const file = this.program.getSourceFile(join(ROOT, path));
    const module = file && this.checker.getSymbolAtLocation(file);
    if (module === undefined) throw new Error(`${path} is not a module of the program`);
    return this.checker.getExportsOfModule(module);
  }

  /** The calls of any function or method with one of these names. */
  callsOf(...names: readonly string[]): ts.CallExpression[] {
    return this.calls.filter((call) => names.includes(calleeOf(call)));
  }
}

/** The name of the called function or method, or '' if the call names none. */
export function calleeOf({ expression }: ts.CallExpression): string {
  if (ts.isPropertyAccessExpression(expression)) return expression.name.text;
  return ts.isIdentifier(expression) ? expression.text : '';
}

/** The path of the node's file, relative to the root of the project and with forward slashes. */
export function pathOf(node: ts.Node): string {
  return relative(ROOT, node.getSourceFile().fileName).replaceAll(sep, '/');
}

/** An error that points at an expression whose names the type checker cannot tell. */
export function underivable(node: ts.Node, what: string): Error {
  const { line } = node.getSourceFile().getLineAndCharacterOfPosition(node.getStart());
  return new Error(
    `${pathOf(node)}:${line + 1}: cannot derive ${what} of \`${node.getText()}\`; give it an exact type`,
  );
}
