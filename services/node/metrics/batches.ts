/** Measures batches of records. */
import type { LogRecord } from '#protocol/record';

/** The histogram buckets for the number of entries in a batch. The last one is `BATCH_RECORDS_MAX`. */
export const BATCH_ENTRIES: readonly number[] = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096];

/**
 * Returns the number of entries among consecutive records. It follows from their seqs, because a control
 * record repeats the seq of the last entry before it.
 */
export function entriesIn(records: readonly LogRecord[]): number {
  const first = records[0];
  const last = records.at(-1);
  if (first === undefined || last === undefined) return 0;
  return last.seq - first.seq + (first.control === null ? 1 : 0);
}
