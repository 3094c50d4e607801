/** Builds the erase records for a selection. */
import { ERASE_RECORD_BYTES_MAX, ErasureSelection } from '#protocol/erasure';
import type { EraseControl } from '#protocol/record';
import type { Range } from './tally';

/** The room in a record for everything but its ranges: the position, `upTo`, `count` and `by`. */
const OTHER_BYTES_MAX = 2_048;

/**
 * Returns the records that select these ranges, which may come in any order.
 * @param first the first seq that readers see. A record's `count` leaves the lower seqs out.
 */
export function rangeRecords(ranges: readonly Range[], first: number): EraseControl[] {
  const merged = new ErasureSelection([{ control: 'erase', upTo: Number.MAX_SAFE_INTEGER, seqs: ranges }]).ranges;
  const highest = merged.at(-1)?.[1] ?? 0;
  const rangeBytesMax = `[${highest},${highest}],`.length;
  const perRecord = Math.floor((ERASE_RECORD_BYTES_MAX - OTHER_BYTES_MAX) / rangeBytesMax);
  const records: EraseControl[] = [];
  for (let at = 0; at < merged.length; at += perRecord) {
    const seqs = merged.slice(at, at + perRecord);
    const count = seqs.reduce((sum, [from, to]) => sum + Math.max(0, to - Math.max(from, first) + 1), 0);
    records.push({ control: 'erase', upTo: (seqs.at(-1) as Range)[1], seqs, count });
  }
  return records;
}
