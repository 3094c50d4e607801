/**
 * Tells the log's own bookkeeping from input. Consumers write the bookkeeping: their positions, and
 * the fences that displace a busy instance. No handler gets it, so it is neither lag nor lost input.
 */
import type { EntryContent } from './entry';

/** The type of the entry that fences a consumer. The client, which imports nothing from here, has a copy. */
export const FENCE_TYPE = 'rlog.fence';

/** The message of a fence that takes its consumer off the list, for as long as it is the stream's last entry. */
export const RETIRED = 'retired';

export function isRetirement({ type, message }: Pick<EntryContent, 'type' | 'message'>): boolean {
  return type === FENCE_TYPE && message === RETIRED;
}

export function isBookkeeping({ position, type }: Pick<EntryContent, 'position' | 'type'>): boolean {
  return position !== undefined || type === FENCE_TYPE;
}

/** The entries below `first` are trimmed, and those between `lastInput` and `first` were bookkeeping. */
export interface TrimmedRange {
  readonly first: number;
  /** Left out: `first` - 1. */
  readonly lastInput?: number | undefined;
}

/** The range as it is stored and sent: with `lastInput` only where that says something. */
export function trimmedRange({ first, lastInput = first }: TrimmedRange): { first: number; lastInput?: number } {
  return lastInput < first - 1 ? { first, lastInput } : { first };
}

/** The highest seq below `seq` that may have been input, as far as this range tells. */
export function lastInputIn(range: TrimmedRange | undefined, seq: number): number {
  return range === undefined || range.first < seq ? seq - 1 : Math.min(range.lastInput ?? seq, seq - 1);
}
