/** Reads entries that are not consecutive and ascending: those of one stream, or newest first. */
import type { LogRecord } from '#protocol/record';
import type { StreamRange } from '#protocol/stream-index';
import type { LogReader } from './log-reader';

/** Entries looked up at a time: about one chunk of small entries. */
const LOOKUPS_MAX = 1_024;

/** The first `limit` entries in `order`, of those with the seqs `from` to `to`. */
export interface EntryScan extends StreamRange {
  /** Null: the whole log. */
  readonly stream: string | null;
}

/**
 * The first entries of a scan, up to about `maxBytes`. Empty when entries of the scan were dropped or
 * truncated. Rejects with a `StorageError`.
 */
export async function readScan(reader: LogReader, scan: EntryScan, maxBytes: number): Promise<readonly LogRecord[]> {
  return reader.readAt(await seqsOf(reader, scan), maxBytes);
}

/** The seqs of the first entries of a scan. Empty and rejecting like `readScan`. */
export async function seqsOf(reader: LogReader, scan: EntryScan): Promise<readonly number[]> {
  const { stream, from, to, order } = scan;
  const limit = Math.min(scan.limit, to - from + 1, LOOKUPS_MAX);
  if (stream === null) return Array.from({ length: limit }, (_, at) => (order === 'asc' ? from + at : to - at));
  return reader.lookUp(() => reader.streams.seqs(stream, { from, to, limit, order }));
}

/** The lines of the records in one buffer, each followed by the byte `separator`. */
export function joinLines(records: readonly LogRecord[], separator: number): Buffer {
  const joined = Buffer.allocUnsafe(records.reduce((size, { bytes }) => size + bytes.length + 1, 0));
  let end = 0;
  for (const { bytes } of records) {
    joined.set(bytes, end);
    end += bytes.length;
    joined[end++] = separator;
  }
  return joined;
}
