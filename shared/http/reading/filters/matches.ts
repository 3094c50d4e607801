/**
 * Selects the entries of a filtered finite read. The matches are counted before the response begins, so that
 * `Rlog-Count` and `Link` are correct and a failure can still be answered with an HTTP status. Only the seqs
 * of the first `KNOWN_MAX` matches are remembered. Further matches are searched for again while the response
 * is sent. If one slice has all matches, as it usually has through the filter index, they are not read again.
 */
import { ownBytes } from '#protocol/own-bytes';
import type { Page } from '#protocol/stream-lookup';
import type { Read } from '../limits/reads';
import type { LogReader } from '../log-reader';
import { type EntryScan, scanAfter } from '../scan';
import type { EntryFilter } from './filter';
import { type NarrowedSlice, readNarrowed } from './narrowing';
import type { Slices } from './slices';

/** The maximum number of seqs that one read remembers. They take about half of `CHUNK_BYTES` in memory. */
const KNOWN_MAX = 16_384;
/** A read with `partial=true` scans no further slice after this time. */
const PARTIAL_MS_MAX = 250;
/** A read with `partial=true` scans no further slice once its matches have this total size. */
const PARTIAL_BYTES_MAX = 1024 * 1024;
/**
 * The most entries that are read from one proposal of the filter index, and their size as a multiple of
 * `Read.chunkBytes`. Such a slice fills a page of a read with `partial=true`.
 */
const PROPOSED_MAX = 4_096;
const PROPOSED_CHUNKS = 4;

interface Search {
  readonly reader: LogReader;
  readonly slices: Slices;
  readonly filter: EntryFilter;
  readonly read: Read;
  /**
   * Returns whether the history is intact and the response is still wanted. It is called after each slice.
   */
  readonly mayContinue: () => boolean;
}

interface Bounds {
  /** Maximum number of matches. */
  readonly limit: number;
  readonly isPartial: boolean;
}

/** The matches among the first entries of a scan. */
export interface Found {
  readonly count: number;
  /** Seqs of the first matches, in the order of the scan. */
  readonly known: readonly number[];
  /** The seq of the last match, or 0 if there is none. */
  readonly last: number;
  /** The entries that were not scanned. */
  readonly rest: EntryScan;
  /** All matches, each with a line feed, or null if they have to be read again. */
  readonly lines: Uint8Array | null;
}

/** The mutable form of `Found`, which is filled while the scan runs. */
interface Finding {
  count: number;
  readonly known: number[];
  last: number;
  /** The total size of the matches. */
  bytes: number;
  /** The number of entries that were read and did not match. */
  misses: number;
  rest: EntryScan;
  lines: Uint8Array | null;
}

/**
 * Scans for matches, one *slice* (a chunk of decoded entries) at a time. Each slice waits its turn in the
 * read queue. Returns null if entries of the scan are gone, or if `mayContinue` returns false. Rejects if a
 * read fails or the client leaves.
 */
export async function findMatches(scan: EntryScan, search: Search, bounds: Bounds): Promise<Found | null> {
  const deadlineMs = performance.now() + PARTIAL_MS_MAX;
  const found: Finding = { count: 0, known: [], last: 0, bytes: 0, misses: 0, rest: scan, lines: null };
  while (found.rest.limit > 0) {
    const { count, rest } = found;
    await search.read.step(
      () => scanSlice(found, search, bounds.limit),
      (bytes) => bytes,
    );
    const areEntriesGone = found.rest === rest;
    if (areEntriesGone || !search.mayContinue()) return null;
    const isLarge = found.bytes >= PARTIAL_BYTES_MAX || (found.lines !== null && found.count >= PROPOSED_MAX);
    const isPartialPageOver = bounds.isPartial && (isLarge || search.read.isPageOver(deadlineMs));
    if (found.count === bounds.limit || found.rest.limit === 0 || isPartialPageOver) break;
    // A reader keeps no slice while it waits.
    found.lines = null;
    await search.slices.pause(found.count - count);
  }
  return found;
}

/**
 * Adds the matches in the next slice to `found`, which stays unchanged if the entries are gone. Resolves with
 * the size of the slice.
 */
function scanSlice(found: Finding, { reader, slices, filter, read }: Search, limit: number): Promise<number> {
  // After misses, more entries are read than matches are wanted. A low limit could otherwise take a step for
  // each entry.
  const count = Math.min(limit - found.count + found.misses, PROPOSED_MAX);
  const narrowing = { selector: filter.selector, count, maxBytes: PROPOSED_CHUNKS * read.chunkBytes };
  return slices.lend(async (readAll) => {
    const slice = await readNarrowed(reader, found.rest, { ...narrowing, readAll });
    if (slice.reached > 0) addMatches(found, slice, filter, limit);
    return slice.bytes.length;
  });
}

function addMatches(found: Finding, slice: NarrowedSlice, filter: EntryFilter, limit: number): void {
  const { bytes } = slice;
  const keepsLines = slice.isProposed && found.count === 0;
  let keptBytes = 0;
  let examined = 0;
  for (const line of slice.entries) {
    const { fields, start, end } = line;
    examined += 1;
    if (!filter.matches(line, bytes)) {
      found.misses += 1;
      continue;
    }
    if (keepsLines && keptBytes < start) bytes.copyWithin(keptBytes, start, end + 1);
    keptBytes += end + 1 - start;
    if (found.count < KNOWN_MAX) found.known.push(fields.seq);
    found.count += 1;
    found.last = fields.seq;
    found.bytes += end - start;
    if (found.count === limit) break;
  }
  if (keepsLines) found.lines = ownBytes(bytes.subarray(0, keptBytes));
  const { stream, from, to, order } = found.rest;
  const last = found.count === limit ? found.last : slice.reached;
  const passed = order === 'asc' ? last - from + 1 : to - last + 1;
  found.rest = scanAfter(found.rest, { count: stream === null ? passed : examined, last });
}

/**
 * Returns the page of the matches, and the scan that sends them. The scan's `select` first returns the
 * remembered seqs. When those have been sent, it searches for the next matches.
 */
export function matchesOf(scan: EntryScan, found: Found, search: Search): { page: Page; scan: EntryScan } {
  const { count, last, rest } = found;
  const isAscending = scan.order === 'asc';
  const [first = 0] = found.known;
  const [from, to] = isAscending ? [first, last] : [last, first];
  const restStart = isAscending ? rest.from : rest.to;
  const next = rest.limit === 0 ? null : restStart;
  let { known } = found;
  let sentBeforeKnown = 0;
  const select = async (unsent: EntryScan): Promise<readonly number[]> => {
    const sent = count - unsent.limit;
    const areKnownSent = sent === sentBeforeKnown + known.length;
    if (areKnownSent) {
      const wanted = Math.min(unsent.limit, KNOWN_MAX);
      // If the scan names a stream, the size of the range overstates the number of candidates. That is
      // harmless, because the search stops once it has found the `wanted` matches.
      const candidates = { ...scan, from: unsent.from, to: unsent.to, limit: unsent.to - unsent.from + 1 };
      known = (await findMatches(candidates, search, { limit: wanted, isPartial: false }))?.known ?? [];
      sentBeforeKnown = sent;
    }
    return known.slice(sent - sentBeforeKnown);
  };
  return { page: { kind: 'range', from, to, count, next }, scan: { ...scan, from, to, limit: count, select } };
}
