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
  /** Only the entries of streams whose name begins with this. */
  readonly prefix?: string | undefined;
  /** Only the entries that have one of these types. */
  readonly types?: readonly string[] | undefined;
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
  filterQuery({ prefix, types });
  return { stream, prefix, types: types && [...new Set(types)].sort() };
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
    return inputIn(Object(JSON.parse(message)) as Input);
  } catch {
    return {};
  }
}

/** Whether every entry of `narrow` is one of `wide`. */
export function covers(wide: Input, narrow: Input): boolean {
  const { stream, prefix, types } = wide;
  return (
    (stream === undefined || stream === narrow.stream) &&
    (prefix === undefined || [narrow.stream, narrow.prefix].some((name) => name?.startsWith(prefix))) &&
    (types === undefined || narrow.types?.every((type) => types.includes(type)) === true)
  );
}

/**
 * The message of a position entry after which a consumer starts at the oldest entry that is retained by
 * then.
 */
export function withOldestStart(input: Input): string {
  return JSON.stringify({ ...input, startAt: 'oldest' });
}

export function hasOldestStart(message: string): boolean {
  return message === withOldestStart(inputOfMessage(message));
}

/** A short name of an input or a consumer, for tokens and ids: FNV-1a of its JSON. */
export function digestOf(input: Input | string): string {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(JSON.stringify(input))) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}
