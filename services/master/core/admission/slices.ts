/**
 * Splits a large append into slices, each of which one step of the core can look up, compare or encode. A
 * longer step would block the event loop, and could cause an election.
 */
import type { NewEntry } from '#protocol/entry';

/** The maximum number of entries in a slice, which is about 10 ms of work. */
export const SLICE_ENTRIES_MAX = 1_024;
/**
 * A slice ends once its messages have this many UTF-16 code units, which is about 15 ms of work. The client's
 * batches are at most half as long.
 */
export const SLICE_LENGTH_MAX = 2 * 2 ** 20;

/**
 * Returns the exclusive end of the slice that begins at `start`. The slice has at least one entry if any is
 * left.
 */
export function sliceEnd(entries: readonly NewEntry[], start: number): number {
  const last = Math.min(start + SLICE_ENTRIES_MAX, entries.length);
  let end = start;
  for (let length = 0; end < last && length < SLICE_LENGTH_MAX; end += 1)
    length += (entries[end] as NewEntry).message.length;
  return end;
}
