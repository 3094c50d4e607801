/**
 * Reads one page of the Messages table, newest entry first, with or without a search text.
 *
 * Filters are passed to the reader, but the browser searches the text, so a search downloads every entry that
 * it examines. A scan is therefore bounded in rows, entries, size and requests, and it keeps only a preview
 * of each message.
 */

import { isMatch } from '#console/model/local-filter';
import type { Entry, EntryFilter, LogReader, ReadQuery, ScanEnd } from '#console/model/log-reader';
import { isErased, writerOf } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';
import { sliceWhole } from '#console/model/text';

const ROWS_MAX = 50;
const PREVIEW_LENGTH = 200;
/** The number of characters that a preview shows before the first match. */
const PREVIEW_LEAD = 20;

/**
 * The bounds for a plain page and for a search. `limit` is the number of entries per request. The other
 * fields bound the entries, message characters and requests of a whole scan, so large messages make a page
 * shorter. `requestsMax` also bounds the time of a filtered scan, because a node scans for about a quarter of
 * a second per filtered request.
 */
const PAGE = { limit: ROWS_MAX, entriesMax: ROWS_MAX, sizeMax: 8_000_000, requestsMax: 12 };
const SEARCH = { limit: 2_000, entriesMax: 100_000, sizeMax: 64_000_000, requestsMax: 200 };

export interface Row extends Omit<Entry, 'message' | 'headers'> {
  readonly preview: string;
  readonly isErased?: true;
  readonly writer?: string | undefined;
}

export interface ScanQuery {
  /** The seq at which the scan starts to read backwards. */
  readonly from: number;
  readonly stream?: string | undefined;
  readonly text?: string | undefined;
  readonly filter?: EntryFilter | undefined;
}

export interface Scan {
  readonly rows: readonly Row[];
  /** The number of entries that the browser has examined. */
  readonly scanned: number;
  /** The progress from 0 to 1. It is exactly 1 once the scan has ended. */
  readonly progress: number;
  /**
   * The seq at which the next older page starts. `none` means that there are no older entries, and `trimmed`
   * that they were trimmed.
   */
  readonly older: number | 'none' | 'trimmed';
  /** Set if the scan used up its requests before the page was full. */
  readonly isUnfinished?: true;
}

/**
 * Reads one page backwards from `query.from`. During a search, `report` is called with the partial results.
 */
export async function scan(reader: LogReader, query: ScanQuery, report: (partial: Scan) => void): Promise<Scan> {
  const { stream, text, filter } = query;
  const { limit, entriesMax, sizeMax, requestsMax } = text === undefined ? PAGE : SEARCH;
  const pattern = patternOf(text ?? '');
  const rows: Row[] = [];
  let from = query.from;
  let scanned = 0;
  let size = 0;
  /** The number of older entries in the log or stream, including those that are trimmed or filtered out. */
  let olderCount = 0;
  /** Returns the share of the entries or of the size limit that the scan has used, whichever is larger. */
  const progress = (): number => Math.max(scanned / Math.min(entriesMax, scanned + olderCount), size / sizeMax);
  /** Returns the final result. If no older entries exist, `older` is replaced by `none`. */
  const ended = (older: Scan['older']): Scan => ({
    rows,
    scanned,
    progress: 1,
    older: olderCount === 0 ? 'none' : older,
  });
  for (let requests = 0; from > 0; requests += 1) {
    if (requests === requestsMax) return { ...ended(from), isUnfinished: true };
    const scannedIfFull = scanned + limit;
    for await (const entry of olderEntries(reader, { from, limit, stream }, filter, requests > 0)) {
      // A filtered request ends with a `ScanEnd`, which says where the next request starts.
      if ('next' in entry) {
        if (typeof entry.next === 'string') return { rows, scanned, progress: 1, older: entry.next };
        from = entry.next;
        olderCount = entry.next;
        continue;
      }
      if (rows.length === ROWS_MAX || size >= sizeMax) return ended(from);
      if (matches(entry, pattern)) rows.push(rowOf(entry, pattern));
      from = entry.seq - 1;
      olderCount = stream === undefined ? from : (entry.version ?? 1) - 1;
      scanned += 1;
      size += entry.message.length;
      // A search reports after each full response, and after each unusually large message.
      const isWorthReporting = scanned === scannedIfFull || entry.message.length > sizeMax / limit;
      if (text !== undefined && isWorthReporting && progress() < 1)
        report({ rows: [...rows], scanned, progress: progress(), older: from });
    }
    // An unfiltered read returns fewer entries than its limit only if it has reached the oldest retained
    // entry.
    if (filter === undefined && scanned < scannedIfFull) break;
    if (progress() >= 1) return ended(from);
  }
  // No retained entry is left. If any older entries exist, they were trimmed.
  return ended('trimmed');
}

/**
 * Yields the entries of one backward request. If a later request of a scan (`isContinued`) starts in the
 * trimmed range, this yields the end of the scan instead of throwing, so that the scan keeps its rows.
 */
async function* olderEntries(
  reader: LogReader,
  query: ReadQuery,
  filter: EntryFilter | undefined,
  isContinued: boolean,
): AsyncIterable<Entry | ScanEnd> {
  try {
    yield* entriesOf(reader, { ...query, order: 'desc' }, filter);
  } catch (error) {
    if (!(isContinued && error instanceof Refusal && error.kind === 'trimmed')) throw error;
    yield { next: 'trimmed' };
  }
}

export function entriesOf(reader: LogReader, query: ReadQuery, filter?: EntryFilter): AsyncIterable<Entry | ScanEnd> {
  return filter === undefined ? reader.read(query) : reader.matches(query, filter);
}

/** Returns the highest seq of the next newer page, which follows `from` without a gap. */
export async function newerPage(reader: LogReader, { from, stream, filter }: ScanQuery): Promise<number> {
  let top = from;
  let size = 0;
  let limit = ROWS_MAX;
  let hasMore = true;
  for (let requests = 0; hasMore && limit > 0 && requests < PAGE.requestsMax; requests += 1) {
    hasMore = false;
    for await (const entry of entriesOf(reader, { from: top + 1, limit, stream }, filter)) {
      if ('next' in entry) {
        if (typeof entry.next === 'number') {
          top = entry.next - 1;
          hasMore = true;
        }
        continue;
      }
      size += entry.message.length;
      // The page gets at least one entry, however large.
      const hasEntry = limit < ROWS_MAX;
      if (size >= PAGE.sizeMax && hasEntry) return top;
      top = entry.seq;
      limit -= 1;
    }
  }
  return top;
}

/** Returns a case-insensitive pattern that matches the text literally, and captures it as the only group. */
export function patternOf(text: string): RegExp {
  return new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'iu');
}

/** Returns whether a scan with these filters and this search text would list the entry. */
export function isListed(entry: Entry, { stream, filter = {}, text = '' }: Omit<ScanQuery, 'from'>): boolean {
  const isInStream = stream === undefined || entry.stream === stream;
  return isInStream && isMatch(entry, filter) && matches(entry, patternOf(text));
}

function matches({ message, stream = '', type = '', headers = {} }: Entry, pattern: RegExp): boolean {
  return [message, stream, type, ...Object.values(headers)].some((field) => pattern.test(searched(field, pattern)));
}

/**
 * Returns the form of a text in which the pattern may match. Many JSON encoders write `ü` as `\u00fc`, so
 * escapes are decoded unless the text matches as it is.
 */
function searched(text: string, pattern: RegExp): string {
  if (!text.includes('\\') || pattern.test(text)) return text;
  return text.replace(/(?:\\u[\da-fA-F]{4}|\\["\\/bfnrt])+/g, (escapes) => JSON.parse(`"${escapes}"`) as string);
}

function rowOf({ message: raw, headers, ...fields }: Entry, pattern: RegExp): Row {
  const message = searched(raw, pattern);
  const start = Math.max(0, message.search(pattern) - PREVIEW_LEAD);
  const end = start + PREVIEW_LENGTH;
  // The preview is copied character by character, because a slice in V8 would keep the whole message in
  // memory.
  const preview = [start > 0 ? '…' : '', ...sliceWhole(message, start, end), end < message.length ? '…' : ''].join('');
  return { ...fields, preview, writer: writerOf({ headers }), ...(isErased({ headers }) && { isErased: true }) };
}
