/**
 * Serialises a value as JSON, and throws where `JSON.stringify` would silently lose data: it drops a
 * function, and writes `NaN` as null and a `Map` as {}. An object with a `toJSON` method is judged by that
 * method's result, and an undefined member counts as absent.
 */

/** An object on the path from the root to the current value, with its key in its own parent. */
interface Ancestor {
  readonly value: object;
  readonly key: string;
}

/** The built-in types whose state is invisible to JSON, even if a subclass adds members. */
const OPAQUE_TAGS = ['Error', 'RegExp', 'Date', 'String', 'Number', 'Boolean', 'Promise', 'Arguments'];

/** @throws TypeError that names the path of the first value that JSON cannot represent */
export function jsonText(root: unknown): string {
  const ancestors: Ancestor[] = [];
  const text: string | undefined = JSON.stringify(root, function (this: Record<string, unknown>, key, value: unknown) {
    while (ancestors.length > 0 && ancestors.at(-1)?.value !== this) ancestors.pop();
    const isCycle = typeof value === 'object' && ancestors.some((each) => each.value === value);
    const loss = isCycle ? 'a circular reference' : lossOf(value, this, key);
    if (loss !== null) throw new TypeError(`JSON cannot represent ${loss}${placeOf(ancestors, key)}`);
    if (typeof value === 'object' && value !== null) ancestors.push({ value, key });
    return value;
  });
  if (text === undefined) throw new TypeError('an entry needs a JSON value, not undefined');
  return text;
}

/**
 * Describes the value if JSON cannot represent it, and otherwise returns null.
 * @param value the result of `toJSON` if `holder[key]` has that method, and otherwise `holder[key]` itself
 */
function lossOf(value: unknown, holder: Record<string, unknown>, key: string): string | null {
  if (typeof value === 'string' || typeof value === 'boolean') return null;
  if (typeof value === 'number') return Number.isFinite(value) ? null : String(value);
  if (value === undefined) return Array.isArray(holder) ? 'undefined' : null;
  if (value === null) return tagOf(holder[key]) === 'Date' ? 'an invalid Date' : null;
  if (typeof value !== 'object') return typeof value === 'bigint' ? 'a BigInt' : `a ${typeof value}`;
  if (Array.isArray(value)) return Object.keys(value).length > value.length ? 'an array with named members' : null;
  return isOpaque(value) ? `an object of type ${value.constructor?.name || tagOf(value)}` : null;
}

/** Whether an object has state that `JSON.stringify` would not write. */
function isOpaque(value: object): boolean {
  const tag = tagOf(value);
  if (value instanceof Error || OPAQUE_TAGS.includes(tag)) return true;
  if (tag !== 'Object' && Symbol.iterator in value) return true;
  return Object.keys(value).length === 0 ? tag !== 'Object' || hasHiddenState(value) : hasHiddenMembers(value);
}

/**
 * Whether an object that has enumerable members also has state that JSON omits: inherited data, or getters
 * beside private fields. Without private fields, a getter is assumed to derive its value from the stored
 * members.
 */
function hasHiddenMembers(value: object): boolean {
  const inherited = prototypesOf(value).flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)));
  const isData = ([name, member]: [string, PropertyDescriptor]): boolean =>
    member.enumerable === true &&
    member.value !== undefined &&
    typeof member.value !== 'function' &&
    !Object.hasOwn(value, name);
  return inherited.some(isData) || (inherited.some(([, { get }]) => get !== undefined) && hasPrivateFields(value));
}

/**
 * Whether an object that JSON would write as {} has state, for example in private fields or behind getters.
 * An instance of a class without fields has none.
 */
function hasHiddenState(value: object): boolean {
  const isState = ({ get, enumerable, value }: PropertyDescriptor): boolean =>
    get !== undefined || (enumerable === true && typeof value !== 'function');
  return (
    Reflect.ownKeys(value).length > 0 ||
    hasPrivateFields(value) ||
    prototypesOf(value).some((each) => Object.values(Object.getOwnPropertyDescriptors(each)).some(isState))
  );
}

/**
 * Whether an object's class uses #private fields. Reflection cannot see them, so the class's source text is
 * searched.
 */
export function hasPrivateFields(value: object): boolean {
  return prototypesOf(value).some((each) => /\.#[\p{L}_$]|[{;}\n]\s*#[\w$]+\s*[=;}\n]/u.test(String(each.constructor)));
}

/** Returns the prototype chain of an object, without the `Object.prototype` (of any realm) at its end. */
function prototypesOf(value: object): object[] {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null ? [] : [prototype, ...prototypesOf(prototype)];
}

/**
 * Returns the built-in type of a value, such as `Map`. Unlike `instanceof`, this also works for objects of
 * another realm.
 */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Returns the path of a member for an error message, such as ` in "items[2].price"`, or '' for the root. */
function placeOf(ancestors: readonly Ancestor[], key: string): string {
  const steps = ancestors.map(({ value }, at) => {
    const step = ancestors[at + 1]?.key ?? key;
    if (Array.isArray(value)) return `[${step}]`;
    return at === 0 ? step : `.${step}`;
  });
  return steps.length === 0 ? '' : ` in "${steps.join('')}"`;
}
