/**
 * Lists the keys and enumeration values of an expression, as the paths of type-names.ts. Where the type of
 * the expression hides its keys, the value is followed back to the expressions that it comes from.
 */
import ts from 'typescript';
import { type Source, underivable } from './source';
import { isOpaque, keyPath, namesOfType } from './type-names';

/** Throws if the keys at the top level of the value cannot be derived. */
export function namesOfValue(source: Source, value: ts.Node): string[] {
  const { checker } = source;
  const namesAt = (node: ts.Node, path: string): string[] => {
    const branches = branchesOf(node);
    if (branches !== null) return branches.flatMap((branch) => namesAt(branch, path));
    if (ts.isObjectLiteralExpression(node)) return node.properties.flatMap((member) => namesOfMember(member, path));
    const type = checker.getTypeAtLocation(node);
    if (path !== '' || !isOpaque(checker.getAwaitedType(type) ?? type)) return namesOfType(checker, type, path);
    const origins = originsOf(source, node);
    if (origins.length === 0) throw underivable(node, 'the keys');
    return origins.flatMap((origin) => namesAt(origin, path));
  };
  const namesOfMember = (member: ts.ObjectLiteralElementLike, path: string): string[] => {
    if (ts.isSpreadAssignment(member)) return namesAt(member.expression, path);
    if (ts.isComputedPropertyName(member.name)) throw underivable(member, 'the key');
    const at = keyPath(path, member.name.text);
    return [at, ...namesAt(ts.isPropertyAssignment(member) ? member.initializer : member.name, at)];
  };
  return namesAt(value, '');
}

/** The expressions of which one gives the node its value, or null if the node makes no such choice. */
export function branchesOf(node: ts.Node): readonly ts.Node[] | null {
  if (ts.isParenthesizedExpression(node) || ts.isSatisfiesExpression(node)) return [node.expression];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (!ts.isBinaryExpression(node)) return null;
  const { kind } = node.operatorToken;
  if (kind === ts.SyntaxKind.AmpersandAmpersandToken) return [node.right];
  const isFallback = kind === ts.SyntaxKind.QuestionQuestionToken || kind === ts.SyntaxKind.BarBarToken;
  return isFallback ? [node.left, node.right] : null;
}

/**
 * Follows a value one step back: from a constant to its initializer, from a parameter to the arguments, from
 * a property or table to the assigned values, and from a call to the returned values. The result is empty if
 * the value cannot be followed.
 */
export function originsOf(source: Source, node: ts.Node): readonly ts.Node[] {
  const { checker } = source;
  if (ts.isAwaitExpression(node)) return [node.expression];
  if (ts.isCallExpression(node)) return returnedBy(checker.getResolvedSignature(node)?.declaration);
  if (ts.isElementAccessExpression(node)) {
    const tables = originsOf(source, node.expression).filter(ts.isObjectLiteralExpression);
    return tables.flatMap(({ properties }) =>
      properties.map((row) => (row as ts.PropertyAssignment).initializer ?? row),
    );
  }
  const declaration = checker.getSymbolAtLocation(node)?.valueDeclaration;
  if (declaration === undefined) return [];
  if (ts.isParameter(declaration)) return argumentsFor(source, declaration);
  if (ts.isPropertySignature(declaration)) return assignedTo(source, declaration);
  const isConstant = ts.isVariableDeclaration(declaration) && ts.getCombinedNodeFlags(declaration) & ts.NodeFlags.Const;
  return isConstant && declaration.initializer !== undefined ? [declaration.initializer] : [];
}

function returnedBy(declaration: ts.Node | undefined): ts.Node[] {
  const returned: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isReturnStatement(node) && node.expression !== undefined) returned.push(node.expression);
    else if (!ts.isFunctionLike(node)) ts.forEachChild(node, visit);
  };
  if (declaration !== undefined) ts.forEachChild(declaration, visit);
  return returned;
}

function argumentsFor(source: Source, parameter: ts.ParameterDeclaration): ts.Node[] {
  const { parent: owner } = parameter;
  const at = owner.parameters.indexOf(parameter);
  return source
    .callsOf(ts.getNameOfDeclaration(owner)?.getText() ?? 'no name')
    .filter((call) => source.checker.getResolvedSignature(call)?.declaration === owner)
    .flatMap((call) => call.arguments[at] ?? []);
}

function assignedTo({ assignments, checker }: Source, property: ts.PropertySignature): ts.Node[] {
  const name = property.name.getText();
  return assignments
    .filter((assignment) => assignment.name.getText() === name)
    .filter(({ parent }) => {
      // An object that is kept in a constant has no expected type, and may be passed on as any.
      const expected = checker.getContextualType(parent);
      return expected === undefined || expected.getProperty(name)?.valueDeclaration === property;
    })
    .map(({ initializer }) => initializer);
}
