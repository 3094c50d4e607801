/**
 * Distinguishes the consumers' bookkeeping entries from *input*, which is every other entry.
 *
 * A consumer writes two kinds of bookkeeping into the log: its positions, and *fences*. A new instance of a
 * consumer appends a fence to stop an earlier instance that keeps committing. No handler receives these
 * entries. They therefore do not count as lag, and a consumer loses nothing if they are trimmed.
 */
import type { EntryContent } from './entry';

/** The type of the entry that fences a consumer. The client, which imports nothing from here, has a copy. */
export const FENCE_TYPE = 'rlog.fence';

/**
 * The message of the fence that `rlog consumer retire` appends. The consumer is not listed for as long as
 * this fence is the last entry of its stream.
 */
export const RETIRED = 'retired';

export function isRetirement({ type, message }: Pick<EntryContent, 'type' | 'message'>): boolean {
  return type === FENCE_TYPE && message === RETIRED;
}

export function isBookkeeping({ position, type }: Pick<EntryContent, 'position' | 'type'>): boolean {
  return position !== undefined || type === FENCE_TYPE;
}

/**
 * Describes a trim: the entries below `first` are gone, and those between `lastInput` and `first` were
 * bookkeeping. A consumer that has processed `lastInput` has therefore missed nothing.
 */
export interface TrimmedRange {
  readonly first: number;
  /** The seq of the last trimmed entry that may have been input. The default is `first` - 1. */
  readonly lastInput?: number | undefined;
}

/**
 * Returns the range as it is stored and sent, in which `lastInput` is omitted if it has its default value.
 */
export function trimmedRange({ first, lastInput = first - 1 }: TrimmedRange): { first: number; lastInput?: number } {
  return lastInput < first - 1 ? { first, lastInput } : { first };
}

/**
 * Returns the highest seq below `seq` that may have been input. That is `seq` - 1, unless the range shows
 * that the entries just below `seq` were bookkeeping.
 */
export function lastInputIn(range: TrimmedRange | undefined, seq: number): number {
  return range === undefined || range.first < seq ? seq - 1 : Math.min(range.lastInput ?? seq, seq - 1);
}
