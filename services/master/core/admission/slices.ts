/** Bounds the entries that one step of the core looks up, compares or encodes. */
import type { NewEntry } from '#protocol/entry';

/** Some 10 ms of work. */
export const SLICE_ENTRIES_MAX = 1_024;
/** UTF-16 units of messages: some 15 ms of work. A batch of the client has at most half as many. */
export const SLICE_LENGTH_MAX = 2 * 2 ** 20;

/** The end, exclusive, of the slice that begins at `start`. It has at least one entry if one is left. */
export function sliceEnd(entries: readonly NewEntry[], start: number): number {
  const last = Math.min(start + SLICE_ENTRIES_MAX, entries.length);
  let end = start;
  for (let length = 0; end < last && length < SLICE_LENGTH_MAX; end += 1)
    length += (entries[end] as NewEntry).message.length;
  return end;
}
