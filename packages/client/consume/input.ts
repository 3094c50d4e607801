/**
 * Describes the *input* of a consumer or a subscription: the entries that it reads.
 *
 * A position means "all of this input up to here is processed". It says nothing about other entries, so it is
 * stored with its input. By default, a reader with a wider input may not continue from it.
 */
import type { Entry } from '../answers';
import { filterQuery } from '../read/filter';
import { checkStreamName } from '../read/stream-info';

/**
 * The entries that a consumer or a subscription reads. An entry must match every option that is given. By
 * default, the input is the whole log, without the position and fence entries of consumers.
 */
export interface Input {
  /** Selects the entries of this stream. */
  readonly stream?: string | undefined;
  /** Selects the entries of streams whose name begins with this prefix, or with any of up to 32 prefixes. */
  readonly prefix?: string | readonly string[] | undefined;
  /** Selects the entries that have one of these types. The list may have up to 32 types. */
  readonly types?: readonly string[] | undefined;
}

/** An input in the form in which position entries store it and `GET /consumers` reports it. */
export interface StoredInput extends Input {
  /** The only prefix, or the first of `prefixes`. */
  readonly prefix?: string | undefined;
  /** All prefixes. The field is present only if there are several. */
  readonly prefixes?: readonly string[] | undefined;
}

/**
 * The type of a fence entry. A new instance appends one unconditionally if the old instance commits so often
 * that the new instance's conditional writes keep conflicting.
 */
export const FENCE_TYPE = 'rlog.fence';

/** Returns false for *bookkeeping*: the position and fence entries of consumers, which no handler gets. */
export function isInput({ position, type }: Entry): boolean {
  return position === undefined && type !== FENCE_TYPE;
}

/**
 * Extracts the input from a set of options, and normalises it so that equal inputs have equal JSON.
 * @throws TypeError if the stream's name or a filter is invalid
 */
export function inputIn({ stream, prefix, types }: Input): Input {
  if (stream !== undefined) checkStreamName(stream);
  const { prefix: given = [] } = filterQuery({ prefix, types });
  // A prefix that begins with another prefix of the list adds no stream, so it is dropped.
  const prefixes = given.filter((each) => !given.some((other) => other !== each && each.startsWith(other))).sort();
  return { stream, prefix: prefixes.length > 1 ? prefixes : prefixes[0], types: types && [...new Set(types)].sort() };
}

/**
 * Returns the stored form of an input. Several prefixes are stored in `prefixes`, with the first also in
 * `prefix`. Stored positions are compared with this text, so its form must not change.
 */
export function storedForm({ stream, prefix, types }: Input): StoredInput {
  const all = prefixesIn(prefix);
  return { stream, prefix: all[0], prefixes: all.length > 1 ? all : undefined, types };
}

/** Returns the stored form of an input as JSON. */
export function inputJson(input: Input): string {
  return JSON.stringify(storedForm(input));
}

function prefixesIn(prefix: Input['prefix']): readonly string[] {
  return [prefix ?? []].flat();
}

export function isWholeLog({ stream, prefix, types }: Input): boolean {
  return stream === undefined && prefix === undefined && types === undefined;
}

/**
 * Returns whether the input is one stream without a filter. The tail of such an input has no progress events.
 */
export function isPlainStream(input: Input): input is { readonly stream: string } {
  return input.stream !== undefined && input.prefix === undefined && input.types === undefined;
}

/** Returns whether every entry of the input `narrow` also belongs to the input `wide`. */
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

/** Returns the input with the entries that belong to both inputs, or null if no entry can. */
export function overlapOf(a: Input, b: Input): Input | null {
  const stream = a.stream ?? b.stream;
  const prefix = [
    ...prefixesIn(a.prefix).filter((each) => covers({ prefix: b.prefix }, { prefix: each })),
    ...prefixesIn(b.prefix).filter((each) => covers({ prefix: a.prefix }, { prefix: each })),
  ];
  const types = a.types?.filter((type) => b.types?.includes(type) ?? true) ?? b.types;
  const overlap = { stream, prefix: stream === undefined && prefix.length > 0 ? prefix : undefined, types };
  return types?.length !== 0 && covers(a, overlap) && covers(b, overlap) ? overlap : null;
}

/** The constants of the 32-bit hash FNV-1a. */
export const FNV = { offset: 0x811c9dc5, prime: 0x01000193 };

/** Returns a short hash of an input or a consumer's name, for use in tokens and ids: FNV-1a of its JSON. */
export function digestOf(input: Input | string): string {
  let hash = FNV.offset;
  const json = typeof input === 'string' ? JSON.stringify(input) : inputJson(input);
  for (const byte of new TextEncoder().encode(json)) hash = Math.imul(hash ^ byte, FNV.prime);
  return (hash >>> 0).toString(36);
}
