/**
 * Which entries are refused before they get a seq, because the broker would take no message with
 * them: in the log they would keep everything after them from the other nodes.
 */

import { contentLength, type NewEntry } from '#protocol/entry';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import { entryRecord } from '#protocol/record';
import { HEADERS_BYTES_MAX } from '#protocol/stream';
import { messageBytesOf } from '#protocol/wire/batch-size';

/** Bytes that JSON takes for one UTF-16 unit, at most: \u and four digits. */
const UNIT_BYTES_MAX = 6;
/** Of the other fields of an entry, at most: an id has 128 characters. */
const FIELDS_BYTES_MAX = 1024;

const LONGEST = Number.MAX_SAFE_INTEGER;
const LONGEST_STAMP = { seq: LONGEST, epoch: LONGEST, ts: '0000-00-00T00:00:00.000Z' };

/** The size limit of the broker, as last learned. */
export class SizeLimit {
  /** Bytes of the largest message that the broker takes. */
  bytesMax = MESSAGE_BYTES_MAX;

  /** Numbers, from 1, of the entries that no message could carry. */
  tooLarge(entries: readonly NewEntry[]): readonly number[] {
    const lines: number[] = [];
    for (const [at, entry] of entries.entries()) if (!this.takes(entry, entries.length)) lines.push(at + 1);
    return lines;
  }

  /** @param count of the entries in its append */
  takes(entry: NewEntry, count: number): boolean {
    return entryMessageBytes(entry, this.bytesMax, count) <= this.bytesMax;
  }
}

/**
 * Bytes of the message that carries this entry alone, at most; an upper bound where that is not above
 * `enough`, as to encode the entry costs more.
 * @param count of the entries in its append
 */
export function entryMessageBytes(entry: NewEntry, enough: number, count = 1): number {
  const { stream = '', type = '', headers, message } = entry;
  // Measuring headers means encoding them, so their limit stands in where that is enough.
  const otherBytes = FIELDS_BYTES_MAX + (headers === undefined ? 0 : HEADERS_BYTES_MAX);
  const loose = messageBytesOf(UNIT_BYTES_MAX * (stream.length + type.length + message.length) + otherBytes);
  if (loose <= enough) return loose;
  const bound = messageBytesOf(UNIT_BYTES_MAX * contentLength(entry) + FIELDS_BYTES_MAX);
  if (bound <= enough) return bound;
  const version = entry.stream === undefined ? undefined : LONGEST;
  const part = count > 1 ? ([count, count] as const) : undefined;
  const longest = { ...entry, ...LONGEST_STAMP, part, version, id: entry.id ?? '0'.repeat(40) };
  return messageBytesOf(entryRecord(1, longest).bytes.length);
}
