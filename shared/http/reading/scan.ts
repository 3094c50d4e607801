/** Reads the entries of a scan in chunks: those of the log, of one stream or of a filter, in either order. */
import type { LogRecord } from '#protocol/record';
import type { StreamRange } from '#protocol/stream-index';
import type { LogReader, ReadRange } from './log-reader';

/** Entries looked up at a time: about one chunk of small entries. */
const LOOKUPS_MAX = 1_024;

/** The first `limit` entries in `order`, of those with the seqs `from` to `to`. */
export interface EntryScan extends StreamRange {
  /** Null: the whole log. */
  readonly stream: string | null;
  /** For a filter: the seqs of the first matches in the rest of the scan. Empty and rejecting like `readScan`. */
  readonly select?: (rest: EntryScan) => Promise<readonly number[]>;
}

/** The first entries of a scan, and the scan of the others. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly rest: EntryScan;
}

interface ChunkOptions extends Pick<ReadRange, 'maxBytes' | 'allocate'> {
  readonly separator: number;
  /** The seqs of the first matches, for a scan that has a filter. */
  readonly selected?: readonly number[] | undefined;
}

/** About `maxBytes` of entries, each followed by the byte `separator`. Empty and rejecting like `readScan`. */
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

/** The rest of a scan after `count` entries, of which the last has the seq `last`. */
export function scanAfter(
  scan: EntryScan,
  { count, last }: { readonly count: number; readonly last: number },
): EntryScan {
  const limit = scan.limit - count;
  return scan.order === 'asc' ? { ...scan, from: last + 1, limit } : { ...scan, to: last - 1, limit };
}

/**
 * The first entries of a scan, up to about `maxBytes`. Empty when entries of the scan were dropped or
 * truncated. Rejects with a `StorageError`.
 */
export async function readScan(reader: LogReader, scan: EntryScan, maxBytes: number): Promise<readonly LogRecord[]> {
  return reader.readAt(await seqsOf(reader, scan), maxBytes);
}

/** The seqs of the first entries of a scan. Empty and rejecting like `readScan`. */
async function seqsOf(reader: LogReader, scan: EntryScan): Promise<readonly number[]> {
  const { stream, from, to, order } = scan;
  const limit = lookupsOf(scan);
  if (stream === null) return Array.from({ length: limit }, (_, at) => (order === 'asc' ? from + at : to - at));
  return reader.lookUp(() => reader.streams.seqs(stream, { from, to, limit, order }));
}

/** The number of entries to look up for one chunk. */
export function lookupsOf({ from, to, limit }: EntryScan): number {
  return Math.min(limit, to - from + 1, LOOKUPS_MAX);
}

/** The lines of the records in one buffer, each followed by the byte `separator`. */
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
