/**
 * Checks and copies the arguments of the calls that append.
 *
 * The master validates the values that reach it. A value that `JSON.stringify` would drop or change, such as
 * a Map or a Date, would never reach it intact, so the client rejects such values here.
 */
import { argumentError, type Names } from '../options';
import { type BulkLine, isCheck } from './check-lines';
import type { AppendOptions, BulkOptions, NewEntry } from './pending-append';

/** The names of the options that `appendMany` accepts. `APPEND` has those of `append`. */
export const BULK: Names<BulkOptions> = { signal: true, timeoutMs: true, w: true, expectedSeq: true };
export const APPEND: Names<AppendOptions> = {
  ...BULK,
  id: true,
  stream: true,
  type: true,
  headers: true,
  expectedVersion: true,
  position: true,
};

const OPTIONS = Object.keys(APPEND);

/** The members that a line can have. Only a line of `appendEach` can have `expectedSeq`. */
const FIELDS = [
  'message',
  'id',
  'stream',
  'type',
  'headers',
  'expectedVersion',
  'expectedSeq',
  'position',
  'check',
] as const;
/**
 * The members that must not be null. The master treats null as absent, so the append would lose its
 * condition. JSON also writes NaN as null, which is why `membersFault` rejects numbers that are not finite.
 */
const GUARDS: ReadonlySet<string> = new Set(['expectedSeq', 'expectedVersion', 'position', 'check']);

/**
 * Returns a copy of each line, and turns a string into an entry with that message.
 * @throws TypeError if JSON would not carry a line unchanged
 */
export function linesOf<Line extends BulkLine>(messages: readonly (string | Line)[]): (Line | NewEntry)[] {
  if (!Array.isArray(messages)) throw new TypeError('appendMany takes a list of messages; append takes one');
  // Unlike `map`, `Array.from` visits the holes of a sparse array.
  return Array.from(messages, (each: string | Line, at) => {
    if (typeof each === 'string') return { message: each };
    if (typeof each !== 'object' || each === null)
      throw new TypeError(`line ${at + 1} must be a string or an entry object, not ${kindOf(each)}`);
    const line = copyOf(each);
    const fault = isCheck(line) ? membersFault(line) : entryFault(line);
    if (fault !== null) throw argumentError(`line ${at + 1}: ${fault}`);
    return line;
  });
}

/** Returns the reason why the entry cannot be sent unchanged as JSON, or null if it can. */
export function entryFault(entry: NewEntry): string | null {
  const { message } = entry;
  return typeof message === 'string' ? membersFault(entry) : `message must be a string, not ${kindOf(message)}`;
}

/**
 * Returns a shallow copy of a line. A spread alone would drop the getters of a class instance, and with them
 * a stream or a condition.
 */
export function copyOf<Line extends object>(line: Line): Line {
  return withInherited(line, FIELDS);
}

/** Returns a shallow copy of an append's options, including those that are getters of a class instance. */
export function copyOfOptions<Options extends BulkOptions>(options: Options): Options {
  return withInherited(options, OPTIONS);
}

/** Returns a shallow copy that includes these members even if they are getters of a class. */
export function withInherited<Given extends object>(given: Given, names: readonly string[]): Given {
  const copy: Record<string, unknown> = { ...(given as object) };
  if (Object.getPrototypeOf(given) !== Object.prototype)
    for (const name of names) if (name in given) copy[name] = (given as Record<string, unknown>)[name];
  return copy as Given;
}

/**
 * Returns the reason why a member of the object cannot be sent unchanged as JSON, or null if all members can.
 */
export function membersFault(members: object): string | null {
  for (const name in members) {
    const value = (members as Record<string, unknown>)[name];
    if (value === undefined) continue;
    const becomesNull = typeof value === 'number' && !Number.isFinite(value);
    const isNullGuard = value === null && GUARDS.has(name);
    if (becomesNull || isNullGuard) return `${name} must not be ${value}`;
    if (name === 'headers' && isRecord(value)) {
      const [header, text] = Object.entries(value).find(([, each]) => !isScalar(each)) ?? [];
      if (header !== undefined) return `header ${header} must be a string, not ${kindOf(text)}`;
    } else if (!isScalar(value) && !isRecord(value) && !Array.isArray(value))
      return `${name} must be ${name === 'headers' ? 'a plain object' : 'a string or a number'}, not ${kindOf(value)}`;
  }
  return null;
}

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' || value === null;
}

/** Returns whether `JSON.stringify` writes the value as an object with the value's own members. */
function isRecord(value: unknown): value is object {
  return kindOf(value) === 'Object' && typeof (value as { toJSON?: unknown }).toJSON !== 'function';
}

/** Returns the name of a value's type, such as `undefined`, `number` or `Map`. */
function kindOf(value: unknown): string {
  if (value === null) return 'null';
  return typeof value === 'object' ? Object.prototype.toString.call(value).slice('[object '.length, -1) : typeof value;
}
