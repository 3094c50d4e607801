/**
 * Reads the entries of a *scan* in chunks. A scan is a range of seqs in ascending or descending order, which
 * may be restricted to one stream or to the matches of a filter.
 */
import type { LogRecord } from '#protocol/record';
import type { StreamRange } from '#protocol/stream-index';
import type { LogReader, ReadRange } from './log-reader';

/**
 * The maximum number of seqs that are looked up at a time. If the entries are small, this many fill about one
 * chunk.
 */
const LOOKUPS_MAX = 1_024;

/** Selects the first `limit` entries, in `order`, among the seqs `from` to `to`. */
export interface EntryScan extends StreamRange {
  /** The stream to read, or null for the whole log. */
  readonly stream: string | null;
  /**
   * Returns the seqs of the first matches in `rest`, or an empty list if the entries are gone. Only a
   * filtered scan has this function (filters/matches.ts).
   */
  readonly select?: (rest: EntryScan) => Promise<readonly number[]>;
}

/** The first entries of a scan, and the scan of the remaining entries. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly rest: EntryScan;
}

interface ChunkOptions extends Pick<ReadRange, 'maxBytes' | 'allocate'> {
  readonly separator: number;
  /** The seqs of the first matches, for a scan that has a filter. */
  readonly selected?: readonly number[] | undefined;
}

/**
 * Reads about `maxBytes` of the scan's first entries, each followed by the byte `separator`. The chunk is
 * empty if the entries were dropped or truncated. Rejects with a `StorageError`.
 */
export async function readChunk(reader: LogReader, scan: EntryScan, options: ChunkOptions): Promise<Chunk> {
  const { maxBytes, separator, selected, allocate } = options;
  const { stream, from, to, order } = scan;
  if (stream === null && order === 'asc' && selected === undefined) {
    const { bytes, count } = await reader.readJoined({ from, to, maxBytes, separator, allocate });
    return { bytes, rest: scanAfter(scan, { count, last: from + count - 1 }) };
  }
  const seqs = selected ?? (await seqsOf(reader, scan));
  const { bytes, count } = await reader.readJoinedAt(seqs, maxBytes, separator);
  const last = seqs[count - 1];
  return { bytes, rest: last === undefined ? scan : scanAfter(scan, { count, last }) };
}

/** Returns the rest of a scan after `count` entries, of which the last has the seq `last`. */
export function scanAfter(
  scan: EntryScan,
  { count, last }: { readonly count: number; readonly last: number },
): EntryScan {
  const limit = scan.limit - count;
  return scan.order === 'asc' ? { ...scan, from: last + 1, limit } : { ...scan, to: last - 1, limit };
}

/**
 * Reads about `maxBytes` of the scan's first entries as records. The result is empty if the entries were
 * dropped or truncated. Rejects with a `StorageError`.
 */
export async function readScan(reader: LogReader, scan: EntryScan, maxBytes: number): Promise<readonly LogRecord[]> {
  return reader.readAt(await seqsOf(reader, scan), maxBytes);
}

/** Returns the seqs of the scan's first entries. For a stream, the list is empty if the entries are gone. */
async function seqsOf(reader: LogReader, scan: EntryScan): Promise<readonly number[]> {
  const { stream, from, to, order } = scan;
  const limit = lookupsOf(scan);
  if (stream === null) return Array.from({ length: limit }, (_, at) => (order === 'asc' ? from + at : to - at));
  return reader.lookUp(() => reader.streams.seqs(stream, { from, to, limit, order }));
}

/** Returns the number of entries to look up for one chunk. */
export function lookupsOf({ from, to, limit }: EntryScan): number {
  return Math.min(limit, to - from + 1, LOOKUPS_MAX);
}

/** Copies the records' lines into one buffer, each followed by the byte `separator`. */
export function joinLines(records: readonly Pick<LogRecord, 'bytes'>[], separator: number): Buffer {
  const joined = Buffer.allocUnsafe(records.reduce((size, { bytes }) => size + bytes.length + 1, 0));
  let end = 0;
  for (const { bytes } of records) {
    joined.set(bytes, end);
    end += bytes.length;
    joined[end++] = separator;
  }
  return joined;
}
