/**
 * Fills one page of the table, newest first, with or without a search text. A scan is bounded in
 * rows, entries, size and requests, and it keeps only previews.
 */

import type { Entry, EntryFilter, LogReader, ReadQuery, ScanEnd } from '#console/model/log-reader';
import { isErased, writerOf } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';

const ROWS_MAX = 50;
const PREVIEW_LENGTH = 200;
/** Characters of a preview that precede a match. */
const PREVIEW_LEAD = 20;

/**
 * Entries per request, and entries, characters and requests per scan. Large messages make a page
 * shorter. A node scans for a quarter of a second per filtered request.
 */
const PAGE = { limit: ROWS_MAX, entriesMax: ROWS_MAX, sizeMax: 8_000_000, requestsMax: 12 };
const SEARCH = { limit: 2_000, entriesMax: 100_000, sizeMax: 64_000_000, requestsMax: 200 };

export interface Row extends Omit<Entry, 'message' | 'headers'> {
  readonly preview: string;
  readonly isErased?: true;
  readonly writer?: string | undefined;
}

export interface ScanQuery {
  /** The highest seq. */
  readonly from: number;
  readonly stream?: string | undefined;
  readonly text?: string | undefined;
  readonly filter?: EntryFilter | undefined;
}

export interface Scan {
  readonly rows: readonly Row[];
  readonly scanned: number;
  /** From 0 to 1; exactly 1 once the scan has ended. */
  readonly progress: number;
  /** The seq at which the next scan starts, or why there is none. */
  readonly older: number | 'none' | 'trimmed';
  /** The scan ran out of requests before the page was full. */
  readonly isUnfinished?: true;
}

/** `report` gets the partial results of a search. */
export async function scan(reader: LogReader, query: ScanQuery, report: (partial: Scan) => void): Promise<Scan> {
  const { stream, text, filter } = query;
  const { limit, entriesMax, sizeMax, requestsMax } = text === undefined ? PAGE : SEARCH;
  const pattern = patternOf(text ?? '');
  const rows: Row[] = [];
  let [from, scanned, size] = [query.from, 0, 0];
  /** Older entries of the log or stream, including trimmed ones and those that the filter omits. */
  let left = 0;
  const progress = (): number => Math.max(scanned / Math.min(entriesMax, scanned + left), size / sizeMax);
  const ended = (older: Scan['older']): Scan => ({ rows, scanned, progress: 1, older: left === 0 ? 'none' : older });
  for (let requests = 0; from > 0; requests += 1) {
    if (requests === requestsMax) return { ...ended(from), isUnfinished: true };
    const full = scanned + limit;
    for await (const entry of olderEntries(reader, { from, limit, stream }, filter, requests > 0)) {
      if ('next' in entry) {
        if (typeof entry.next === 'string') return { ...ended(from), older: entry.next };
        [from, left] = [entry.next, entry.next];
        continue;
      }
      if (rows.length === ROWS_MAX || size >= sizeMax) return ended(from);
      if (matches(entry, pattern)) rows.push(rowOf(entry, pattern));
      from = entry.seq - 1;
      left = stream === undefined ? from : (entry.version ?? 1) - 1;
      scanned += 1;
      size += entry.message.length;
      const isNews = scanned === full || entry.message.length > sizeMax / limit;
      if (text !== undefined && isNews && progress() < 1)
        report({ rows: [...rows], scanned, progress: progress(), older: from });
    }
    if (filter === undefined && scanned < full) break;
    if (progress() >= 1) return ended(from);
  }
  return ended('trimmed');
}

/** A scan that continues into the trimmed range ends there, and keeps its rows. */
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

function entriesOf(reader: LogReader, query: ReadQuery, filter?: EntryFilter): AsyncIterable<Entry | ScanEnd> {
  return filter === undefined ? reader.read(query) : reader.matches(query, filter);
}

/** The highest seq of the page that follows `from` without a gap. */
export async function newerPage(reader: LogReader, { from, stream, filter }: ScanQuery): Promise<number> {
  let [top, size, limit, hasMore] = [from, 0, ROWS_MAX, true];
  for (let requests = 0; hasMore && limit > 0 && requests < PAGE.requestsMax; requests += 1) {
    hasMore = false;
    for await (const entry of entriesOf(reader, { from: top + 1, limit, stream }, filter)) {
      if ('next' in entry) {
        if (typeof entry.next === 'number') [top, hasMore] = [entry.next - 1, true];
        continue;
      }
      size += entry.message.length;
      if (size >= PAGE.sizeMax && limit < ROWS_MAX) return top;
      top = entry.seq;
      limit -= 1;
    }
  }
  return top;
}

/** Matches the literal text in any case, as its only group. */
export function patternOf(text: string): RegExp {
  return new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'iu');
}

function matches({ message, stream = '', type = '', headers = {} }: Entry, pattern: RegExp): boolean {
  return [message, stream, type, ...Object.values(headers)].some((field) => pattern.test(field));
}

function rowOf({ message, headers, ...fields }: Entry, pattern: RegExp): Row {
  const start = Math.max(0, message.search(pattern) - PREVIEW_LEAD);
  const end = start + PREVIEW_LENGTH;
  // Copied by character: V8's slices keep the whole string alive.
  const preview = [start > 0 ? '…' : '', ...message.slice(start, end), end < message.length ? '…' : ''].join('');
  return { ...fields, preview, writer: writerOf({ headers }), ...(isErased({ headers }) && { isErased: true }) };
}
