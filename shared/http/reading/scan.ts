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

/** Returns the descending scan of all entries in a range of seqs. */
export function backwards({ from, to }: Pick<StreamRange, 'from' | 'to'>): EntryScan {
  return { stream: null, from, to, limit: to - from + 1, order: 'desc' };
}

/** The first entries of a scan. */
export interface Chunk {
  readonly bytes: Uint8Array;
  /** Returns the seq of the entry with this number, which counts from 0. */
  readonly seqAt: (at: number) => number;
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
    const { bytes } = await reader.readJoined({ from, to, maxBytes, separator, allocate });
    return { bytes, seqAt: seqsFrom(from) };
  }
  const seqs = selected ?? (await seqsOf(reader, scan));
  const { bytes } = await reader.readJoinedAt(seqs, maxBytes, separator);
  return { bytes, seqAt: seqsIn(seqs) };
}

/**
 * Returns the `seqAt` of consecutive entries. A closure in the caller would keep that function's other
 * variables in memory, such as the bytes that it has read.
 */
export function seqsFrom(from: number): Chunk['seqAt'] {
  return (at) => from + at;
}

/** Returns the `seqAt` of these entries. See `seqsFrom`. */
export function seqsIn(seqs: readonly number[]): Chunk['seqAt'] {
  return (at) => seqs[at] as number;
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
