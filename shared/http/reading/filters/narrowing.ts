/**
 * Reads the next slice of a filtered scan, through the filter index if that can narrow the scan. Reads, tails,
 * lists and lags all get their entries here, and check each of them in the same way whether it was proposed or
 * scanned.
 */
import type { Search } from '#storage/filter-lookup';
import type { LogReader } from '../log-reader';
import type { EntryScan } from '../scan';
import { readSlice, type Slice } from './slices';

/** The number of small entries that fill about one chunk. */
const CHUNK_ENTRIES = 1_024;

export interface Narrowing extends Omit<Search, 'count'> {
  /** The most entries to read from a proposal. The default suits one chunk. */
  readonly count?: number;
  readonly maxBytes?: number;
  /** Reads the first slice of a range that the index cannot narrow. The default is `readSlice`. */
  readonly readAll?: (scan: EntryScan) => Promise<Slice>;
}

/** A slice that has every match from the beginning of its scan up to the seq `reached`. */
export interface NarrowedSlice extends Slice {
  /** The value is 0 if the entries were dropped or truncated. A slice without entries can have got further. */
  readonly reached: number;
  /** Whether the index has proposed the entries. Their bytes then belong to the caller. */
  readonly isProposed: boolean;
}

/** Rejects with a `StorageError`. */
export async function readNarrowed(reader: LogReader, scan: EntryScan, narrowing: Narrowing): Promise<NarrowedSlice> {
  const {
    count = CHUNK_ENTRIES,
    maxBytes,
    readAll = (all) => readSlice(reader, all, { maxBytes }),
    ...search
  } = narrowing;
  // The stream index has narrowed the scan of a stream already.
  const filters = scan.stream === null ? reader.filters : undefined;
  const proposal = await filters?.propose(scan, { ...search, count });
  if (proposal === undefined) return upToLastEntry(await readAll(scan));
  const { seqs, reached } = proposal;
  if (seqs === null) return upToLastEntry(await readAll(scanUpTo(scan, reached)));
  const slice = await readSlice(reader, scan, { maxBytes, selected: seqs });
  const isComplete = slice.entries.length === seqs.length;
  return { ...upToLastEntry(slice), ...(isComplete && { reached }), isProposed: true };
}

function upToLastEntry(slice: Slice): NarrowedSlice {
  return { ...slice, reached: slice.entries.at(-1)?.fields.seq ?? 0, isProposed: false };
}

function scanUpTo(scan: EntryScan, reached: number): EntryScan {
  const { from, to } = scan.order === 'asc' ? { ...scan, to: reached } : { ...scan, from: reached };
  return { ...scan, from, to, limit: Math.min(scan.limit, to - from + 1) };
}
