/**
 * Lists the keys and enumeration values of a type as paths, which never contain the name of a type:
 *
 *     outline.epochs[].reign   a key in the elements of an array
 *     lags.*.seq               a key in the values of a record or map
 *     why=damaged              a value of an enumeration
 *     (trim).first             a key of the variant whose tag is `trim`
 */
import ts from 'typescript';

/**
 * Keys that tell the variants of a union apart. Without the tag in its path, a key that one variant has
 * lost would still be listed for the other variants.
 */
const TAGS = ['type', 'do', 'control', 'kind', 'outcome'];
/** Generic types of the standard library, and the suffix of the path to their content. */
const CONTAINERS: readonly (readonly [name: RegExp, argument: number, suffix: string])[] = [
  [/^(Readonly)?(Array|Set)$|^(Async)?(Iterable|Iterator|IterableIterator|Generator)$/, 0, '[]'],
  [/^(Readonly)?Map$/, 1, '.*'],
  [/^Promise(Like)?$/, 0, ''],
];

export function keyPath(path: string, key: string): string {
  return path === '' ? key : `${path}.${key}`;
}

/** @param outer holds the types that contain this one. A recursive type is listed to its first repetition. */
export function namesOfType(
  checker: ts.TypeChecker,
  type: ts.Type,
  path = '',
  outer: readonly ts.Type[] = [],
): string[] {
  if (outer.includes(type)) return [];
  const inner = (part: ts.Type | undefined, at: string): string[] =>
    part === undefined ? [] : namesOfType(checker, part, at, [...outer, type]);

  if (type.isStringLiteral()) return [`${path}=${type.value}`];
  if (type.isUnion()) return type.types.flatMap((variant) => inner(variant, path));
  if (type.flags & ts.TypeFlags.Instantiable) return inner(checker.getBaseConstraintOfType(type), path);
  if (!isObject(type)) return [];
  const typeArguments = () => checker.getTypeArguments(type as ts.TypeReference);
  if (checker.isTupleType(type)) return typeArguments().flatMap((element, at) => inner(element, `${path}[${at}]`));
  if (isForeign(type)) {
    const container = CONTAINERS.find(([name]) => name.test(type.symbol.name));
    return container === undefined ? [] : inner(typeArguments()[container[1]], path + container[2]);
  }

  const members = type.getProperties().filter(isPublic);
  const tag = TAGS.flatMap((name) => members.filter((member) => member.name === name))
    .map((member) => checker.getTypeOfSymbol(member))
    .find((value) => value.isStringLiteral());
  const variant = tag === undefined ? path : `${path}(${tag.value})`;
  return [
    ...members.flatMap((member) => {
      const at = keyPath(variant, member.name);
      const value = checker.getTypeOfSymbol(member);
      // A member such as `forced?: never` is in no value.
      return value.flags & ts.TypeFlags.Undefined ? [] : [at, ...inner(value, at)];
    }),
    ...inner(type.getStringIndexType(), keyPath(path, '*')),
  ];
}

/** Whether the type hides the keys of its values, as `unknown`, `object` and `Record<string, unknown>` do. */
export function isOpaque(type: ts.Type): boolean {
  if (type.isUnion()) return type.types.some(isOpaque);
  if (type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.NonPrimitive)) return true;
  if (type.flags & ts.TypeFlags.TypeParameter) return true;
  const values = isObject(type) ? type.getStringIndexType() : undefined;
  return values !== undefined && isOpaque(values) && type.getProperties().length === 0;
}

/** The values of a union of string literals, or null for any other type. */
export function literalsOf(type: ts.Type): string[] | null {
  const variants = type.isUnion() ? type.types : [type];
  return variants.every((variant) => variant.isStringLiteral()) ? variants.map(({ value }) => value) : null;
}

function isObject(type: ts.Type): boolean {
  return type.isIntersection() ? type.types.every(isObject) : (type.flags & ts.TypeFlags.Object) !== 0;
}

/** Whether the type is a class or interface of Node or of a dependency, whose names are not ours to keep. */
function isForeign({ symbol }: ts.Type): boolean {
  if (symbol === undefined || !(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) return false;
  return symbol.declarations?.every((declaration) => declaration.getSourceFile().isDeclarationFile) ?? false;
}

/** A member of a mapped type, such as `Record<'a', number>`, has no declaration and is public. */
function isPublic({ name, declarations = [] }: ts.Symbol): boolean {
  if (/^(#|__)/.test(name) || name === 'prototype') return false;
  const isOwnAndPublic = (declaration: ts.Declaration): boolean =>
    !declaration.getSourceFile().isDeclarationFile &&
    !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
  return declarations.length === 0 || declarations.some(isOwnAndPublic);
}
