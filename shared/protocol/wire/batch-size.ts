/**
 * Computes an upper bound of the size of a batch's wire message: the records, a separator for each, and a
 * header of bounded size. A sender can thus choose the records that fit into a message before it encodes the
 * message.
 */
import { IDENTITY_LENGTH_MAX } from '../identity';
import type { LogRecord } from '../record';

/** The most bytes that a batch has besides its records: the log's identity, two reigns and some numbers. */
export const BATCH_HEADER_BYTES_MAX = IDENTITY_LENGTH_MAX + 1024;
/** The comma and the line feed that follow a record. */
const SEPARATOR_BYTES = 2;

/** Returns the most bytes that a message with a single record of `recordBytes` bytes can have. */
export function messageBytesOf(recordBytes: number): number {
  return BATCH_HEADER_BYTES_MAX + recordBytes + SEPARATOR_BYTES;
}

/**
 * Returns the longest prefix of `records` that fits into a message of `bytesMax` bytes. The prefix may be
 * empty.
 */
export function fittingRecords(records: readonly LogRecord[], bytesMax: number): readonly LogRecord[] {
  let bytes = BATCH_HEADER_BYTES_MAX;
  const firstExcess = records.findIndex((record) => {
    bytes += record.bytes.length + SEPARATOR_BYTES;
    return bytes > bytesMax;
  });
  return firstExcess < 0 ? records : records.slice(0, firstExcess);
}
