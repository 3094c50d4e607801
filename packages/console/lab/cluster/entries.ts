/** Reads entries from the durable records of a simulated disk, whether they are committed or not. */

import type { Entry } from '#console/model/source';
import { entryOf, type LogRecord } from '#protocol/record';

/** Returns at most `limit` entries, starting at the seq `from`. */
export function entriesFrom(durableRecords: readonly LogRecord[], from: number, limit: number): readonly Entry[] {
  const entries: Entry[] = [];
  for (let at = firstAt(durableRecords, from); at < durableRecords.length && entries.length < limit; at += 1) {
    const record = durableRecords[at];
    if (record !== undefined && record.control === null) entries.push(shown(record));
  }
  return entries;
}

/** Returns the simulated time at which the master accepted this entry, in milliseconds. */
export function takenAt({ bytes }: LogRecord): number {
  // A simulated timestamp has the form `t1234`.
  return Number(entryOf(bytes).ts.slice(1));
}

function shown(record: LogRecord): Entry {
  const { epoch, id, message, stream, version, type } = entryOf(record.bytes);
  return { seq: record.seq, epoch, id, message, stream, version, type, ts: takenAt(record) };
}

/** Returns the position of the first record with at least this seq. Seqs never decrease along the log. */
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
