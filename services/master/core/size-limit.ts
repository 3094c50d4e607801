/**
 * Finds the entries that are too large for any message that the broker accepts. Admission refuses them before
 * they get a seq. In the log, such an entry could not be replicated, and would block all entries after it.
 */

import { contentLength, type NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import { entryRecord } from '#protocol/record';
import { HEADERS_BYTES_MAX } from '#protocol/stream';
import { messageBytesOf } from '#protocol/wire/batch-size';

/** The most bytes that JSON needs for one UTF-16 code unit: `\u` and four digits. */
const CODE_UNIT_BYTES_MAX = 6;
/** An upper bound on the bytes of an entry's other fields, of which the id can have 128 characters. */
const FIELDS_BYTES_MAX = 1024;

const LONGEST = Number.MAX_SAFE_INTEGER;
const LONGEST_STAMP = { seq: LONGEST, epoch: LONGEST, ts: '0000-00-00T00:00:00.000Z' };

/** The size limit of the broker, as last learned. */
export class SizeLimit {
  /** The size of the largest message that the broker accepts. */
  bytesMax = MESSAGE_BYTES_MAX;

  /** Returns the numbers, from 1, of the entries that are too large. */
  tooLarge(entries: readonly NewEntry[]): readonly number[] {
    const lines: number[] = [];
    for (const [at, entry] of entries.entries()) if (!this.takes(entry, entries.length)) lines.push(at + 1);
    return lines;
  }

  /** Returns whether the entry fits into a message. `count` is the number of entries in its append. */
  takes(entry: NewEntry, count: number): boolean {
    return entryMessageBytes(entry, this.bytesMax, count) <= this.bytesMax;
  }
}

/**
 * Returns an upper bound on the bytes of a message that carries only this entry.
 * @param enough the caller's limit. Encoding the entry is expensive, so a cheap estimate is returned instead
 * if that estimate is within the limit.
 * @param count the number of entries in the entry's append
 */
export function entryMessageBytes(entry: NewEntry, enough: number, count = 1): number {
  const { stream = '', type = '', headers, message } = entry;
  // Measuring the headers means encoding them, so the first estimate uses their size limit instead.
  const otherBytes = FIELDS_BYTES_MAX + (headers === undefined ? 0 : HEADERS_BYTES_MAX);
  const roughBound = messageBytesOf(CODE_UNIT_BYTES_MAX * (stream.length + type.length + message.length) + otherBytes);
  if (roughBound <= enough) return roughBound;
  const closerBound = messageBytesOf(CODE_UNIT_BYTES_MAX * contentLength(entry) + FIELDS_BYTES_MAX);
  if (closerBound <= enough) return closerBound;
  // The seq, version and generated id are not known yet, so the entry is encoded with the longest values.
  const version = entry.stream === undefined ? undefined : LONGEST;
  const part = count > 1 ? ([count, count] as const) : undefined;
  const longest = { ...entry, ...LONGEST_STAMP, part, version, id: entry.id ?? '0'.repeat(40) };
  return messageBytesOf(entryRecord(1, longest).bytes.length);
}
