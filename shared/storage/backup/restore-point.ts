/** Decides which records of a backup precede the point of a point-in-time restore. */
import { entryOf } from '#protocol/record';
import type { Frame } from '../disk/segments/frame';

/**
 * The last entry that is wanted: by its seq, or the last one before the first that is later. A unit
 * that continues after it is left out.
 */
export type Until = { readonly seq: number } | { readonly time: Date };

export function isAfter({ seq, bytes }: Frame, until: Until | null): boolean {
  if (until === null) return false;
  return 'seq' in until ? seq > until.seq : Date.parse(entryOf(bytes).ts) > until.time.getTime();
}
