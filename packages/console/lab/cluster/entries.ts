/** Reads entries from a simulated disk, as a reader of that node sees them. */

import type { Entry } from '#console/model/source';
import { entryOf, type LogRecord } from '#protocol/record';

/** Entries from a seq on, at most `limit`. */
export function entriesFrom(durableRecords: readonly LogRecord[], from: number, limit: number): readonly Entry[] {
  const entries: Entry[] = [];
  for (let at = firstAt(durableRecords, from); at < durableRecords.length && entries.length < limit; at += 1) {
    const record = durableRecords[at];
    if (record !== undefined && record.control === null) entries.push(shown(record));
  }
  return entries;
}

/** Simulated time at which the master took this record, in milliseconds. */
export function takenAt({ bytes }: LogRecord): number {
  return Number(entryOf(bytes).ts.slice(1));
}

function shown(record: LogRecord): Entry {
  const { epoch, id, message, stream, version, type } = entryOf(record.bytes);
  return { seq: record.seq, epoch, id, message, stream, version, type, ts: takenAt(record) };
}

/** Returns the position of the first record with at least this seq. Seqs never fall. */
function firstAt(durableRecords: readonly LogRecord[], seq: number): number {
  let low = 0;
  let high = durableRecords.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((durableRecords[middle]?.seq ?? 0) < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}
