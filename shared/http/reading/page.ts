/**
 * Selects the range of seqs (the `Page`) that answers a finite read of `GET /messages`, before any filter is
 * applied. It also builds the errors (410) for reads that need trimmed entries.
 *
 * The *window* is the range of seqs that the reader can see, from the first retained one to the head or the
 * commit. A request's `from` is the seq at which the read starts, so it is the upper bound of a descending
 * read. A page's `next` is the `from` of the following request, or null on the last page.
 */
import { type TrimmedRange, trimmedRange } from '#protocol/bookkeeping';
import { EMPTY_PAGE, type Page, type PageRequest, type ReadWindow } from '#protocol/stream-lookup';
import { PROBLEM_KINDS, ProblemError } from '../problem';
import type { EntryLookups, LogReader } from './log-reader';
import type { ReadingQuery } from './query';

/**
 * Returns the page for a query without a stream. Rejects with a `ProblemError` (410) if the query's `id`
 * belongs to a trimmed entry, or with a `StorageError`.
 */
export async function pageOf(query: ReadingQuery, window: ReadWindow, reader: EntryLookups): Promise<Page> {
  const { id, order, limit } = query;
  const { first, end } = window;
  const from = order === 'asc' ? (query.from ?? first) : first;
  const to = order === 'asc' ? end : Math.min(query.from ?? end, end);
  if (id !== null) {
    const seq = await reader.findId(id);
    if (seq !== null && seq < first) throw trimmed(seq, reader.position());
    return seq === null || seq < from || seq > to ? EMPTY_PAGE : consecutive({ from: seq, to: seq, next: null });
  }
  if (limit === null || to - from < limit) return consecutive({ from, to, next: null });
  return order === 'asc'
    ? consecutive({ from, to: from + limit - 1, next: from + limit })
    : consecutive({ from: to - limit + 1, to, next: to - limit });
}

function consecutive({ from, to, next }: Pick<Page, 'from' | 'to' | 'next'>): Page {
  return from > to ? EMPTY_PAGE : { kind: 'range', from, to, count: to - from + 1, next };
}

/** Returns a page of one stream. Throws a `ProblemError` (410) if the page would include a trimmed entry. */
export function streamPage(stream: string, request: PageRequest, window: ReadWindow, reader: LogReader): Page {
  const page = reader.streams.select(stream, request, window);
  if (page.kind === 'range') return page;
  throw trimmedStream(stream, page.firstVersion, reader.position());
}

/** Returns the error (410) for a read that needs a trimmed entry of its stream. */
export function trimmedStream(stream: string, firstVersion: number, range: TrimmedRange): ProblemError {
  const detail = `stream "${stream}" was trimmed below version ${firstVersion}; read the rest in ascending order, with fromVersion as the only start: set it to the firstVersion of the latest such answer, or in the client to 'oldest'`;
  return new ProblemError({ kind: PROBLEM_KINDS.trimmed, detail, members: { ...trimmedRange(range), firstVersion } });
}

/**
 * Returns the entries of a stream that a filter has to scan. The request's `limit` is ignored, because it
 * counts only the entries that match.
 *
 * A descending read may find enough matches before it reaches the stream's trimmed entries. So its page
 * covers the retained entries and has a `next`, and the read fails only if its scan gets that far. Throws a
 * `ProblemError` (410) if the read starts among the trimmed entries.
 */
export function streamCandidates(
  stream: string,
  { from, order }: PageRequest,
  window: ReadWindow,
  reader: LogReader,
): Page {
  const all = { from, order, limit: null };
  if (order === 'asc') return streamPage(stream, all, window, reader);
  const start = from ?? window.end;
  // `headAt` finds the stream's newest entry up to a seq, which must be in the window or be the last trimmed
  // seq.
  const clampedStart = Math.min(Math.max(start, window.first - 1), window.end);
  const newest = reader.streams.headAt(stream, clampedStart);
  const retainedCount = newest.version - reader.streams.summary(stream, window).firstVersion + 1;
  // The limit ends the page at the oldest retained entry, so that `streamPage` does not throw for older ones.
  return streamPage(stream, retainedCount > 0 ? { ...all, limit: retainedCount } : all, window, reader);
}

/** Returns the error (410) for a seq below the first retained one. */
export function trimmed(seq: number, range: TrimmedRange): ProblemError {
  const detail = `entry ${seq} was trimmed: the log is kept from entry ${range.first} on`;
  return new ProblemError({ kind: PROBLEM_KINDS.trimmed, detail, members: trimmedRange(range) });
}

/** Returns the error (410) for a `fromTime` that may lie among the trimmed entries. */
export function trimmedTime(range: TrimmedRange): ProblemError {
  const detail = `entries from this time on may have been trimmed: the log is kept from entry ${range.first} on; to read the retained entries, omit the time`;
  return new ProblemError({ kind: PROBLEM_KINDS.trimmed, detail, members: trimmedRange(range) });
}
