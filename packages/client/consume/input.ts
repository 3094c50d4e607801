/**
 * Says which entries a consumer or a subscription reads. A position means "all of this input up to
 * here", so it is stored with its input, and is refused for an input that has more entries.
 */
import type { Entry } from '../answers';
import { filterQuery } from '../read/filter';
import { checkStreamName } from '../read/stream-info';

/** An entry has to match every member. Without any, the input is the whole log. */
export interface Input {
  /** Only the entries of this stream. */
  readonly stream?: string | undefined;
  /** Only the entries of streams whose name begins with this, or with one of these; at most 32. */
  readonly prefix?: string | readonly string[] | undefined;
  /** Only the entries that have one of these types. */
  readonly types?: readonly string[] | undefined;
}

/** An input as position entries and `GET /consumers` name it. */
export interface StoredInput extends Input {
  /** With `prefixes`, the first of them. */
  readonly prefix?: string | undefined;
  /** Only if there are several. */
  readonly prefixes?: readonly string[] | undefined;
}

/** The type of an unconditional entry that fences an instance which commits too often to be overtaken. */
export const FENCE_TYPE = 'rlog.fence';

/** False for the bookkeeping of consumers, which no handler gets. */
export function isInput({ position, type }: Entry): boolean {
  return position === undefined && type !== FENCE_TYPE;
}

/** The input among other options, in a form in which equal inputs have equal JSON. @throws TypeError */
export function inputIn({ stream, prefix, types }: Input): Input {
  if (stream !== undefined) checkStreamName(stream);
  const { prefix: given = [] } = filterQuery({ prefix, types });
  const prefixes = given.filter((each) => !given.some((other) => other !== each && each.startsWith(other))).sort();
  return { stream, prefix: prefixes.length > 1 ? prefixes : prefixes[0], types: types && [...new Set(types)].sort() };
}

/**
 * Release 0.7.0 takes an array in `prefix` for the whole log, and would skip entries. With the first prefix
 * there, it sees a narrower input instead.
 */
export function storedForm({ stream, prefix, types }: Input): StoredInput {
  const all = prefixesIn(prefix);
  return { stream, prefix: all[0], prefixes: all.length > 1 ? all : undefined, types };
}

/** The message of a position entry. */
export function inputJson(input: Input): string {
  return JSON.stringify(storedForm(input));
}

function prefixesIn(prefix: Input['prefix']): readonly string[] {
  return [prefix ?? []].flat();
}

export function isWholeLog({ stream, prefix, types }: Input): boolean {
  return stream === undefined && prefix === undefined && types === undefined;
}

/** Whether only the index selects the entries. Their tail then reports no progress. */
export function isPlainStream(input: Input): input is { readonly stream: string } {
  return input.stream !== undefined && input.prefix === undefined && input.types === undefined;
}

/**
 * The input that a position entry names. Consumers in other languages may write any text, which
 * excludes nothing.
 */
export function inputOfMessage(message: string): Input {
  try {
    const { stream, prefix, prefixes, types } = Object(JSON.parse(message)) as StoredInput;
    return inputIn({ stream, prefix: prefixes ?? prefix, types });
  } catch {
    return {};
  }
}

/** Whether every entry of `narrow` is one of `wide`. */
export function covers(wide: Input, narrow: Input): boolean {
  const { stream, prefix, types } = wide;
  const isCovered = (name: string): boolean => prefixesIn(prefix).some((each) => name.startsWith(each));
  const hasCoveredNames =
    (narrow.stream !== undefined && isCovered(narrow.stream)) ||
    (narrow.prefix !== undefined && prefixesIn(narrow.prefix).every(isCovered));
  return (
    (stream === undefined || stream === narrow.stream) &&
    (prefix === undefined || hasCoveredNames) &&
    (types === undefined || narrow.types?.every((type) => types.includes(type)) === true)
  );
}

/**
 * The message of a position entry after which a consumer starts at the oldest entry that is retained by
 * then.
 */
export function withOldestStart(input: Input): string {
  return JSON.stringify({ ...storedForm(input), startAt: 'oldest' });
}

export function hasOldestStart(message: string): boolean {
  return message === withOldestStart(inputOfMessage(message));
}

/** A short name of an input or a consumer, for tokens and ids: FNV-1a of its JSON. */
export function digestOf(input: Input | string): string {
  let hash = 0x811c9dc5;
  const json = typeof input === 'string' ? JSON.stringify(input) : inputJson(input);
  for (const byte of new TextEncoder().encode(json)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}
