/**
 * Answers a finite read of `GET /messages`, that is, any read but a tail. messages-route.ts first takes a
 * `View` of the log with `viewOf`, and then calls `sendPage`.
 *
 * The entries are counted before the response begins, and all come from one history of the log. If a
 * truncation or a trim interferes before the headers are sent, the read starts again. After that point, the
 * response is aborted (sending/scans-body.ts).
 */
import type { Context } from 'koa';
import { type ResumeToken, tokenAt, tokenText } from '#protocol/resume-token';
import type { Page, ReadWindow } from '#protocol/stream-lookup';
import { isRestricted, permitEntry } from '../grants/permit';
import { PROBLEM_KINDS, type Problem, ProblemError } from '../problem';
import { respondInSlices } from '../sliced-response';
import { respondWithText } from '../text-response';
import { namesNoConsistency } from './confirmation';
import { type EntryFilter, filterOf } from './filters/filter';
import { findMatches, matchesOf } from './filters/matches';
import type { Slices } from './filters/slices';
import { positionHeaders, setHeaders } from './headers';
import { highestSeq, type Pin, pinHistory } from './history-check';
import { queuedLookups } from './limits/queued-lookups';
import type { Read, Reads } from './limits/reads';
import { type EntryLookups, entryAt, type LogReader, type ReaderPosition, windowOf } from './log-reader';
import { pageOf, trimmed, trimmedStream } from './page';
import type { ReadingQuery } from './query';
import { type Chunk, type EntryScan, seqsIn } from './scan';
import { staleNode } from './staleness';
import { checkedStart, pastBookkeeping, type ReadRequest, withVersionStart } from './start';
import { type EntryFormat, entriesBody, type LongBody } from './stream';

/**
 * A filtered read gives up with 410 after this many attempts, because trims can overtake a long scan every
 * time.
 */
const SCAN_ATTEMPTS_MAX = 3;

interface PageParts {
  readonly reader: LogReader;
  readonly reads: Reads;
  readonly slices: Slices;
  readonly stopping: AbortSignal;
  readonly role?: 'master' | 'secondary';
}

/**
 * Whether the query is a *lookup*: it selects at most one entry by id or seq, and names no stream or prefix.
 * For a lookup, the caller's grant has to cover only the entry that is found, rather than the whole log.
 *
 * A read from `Number.MAX_SAFE_INTEGER` is a lookup too. Clients send it to get only the headers.
 */
export function isLookup(query: ReadingQuery): boolean {
  const { stream, prefix, id, from, limit, order } = query;
  if (stream !== null || prefix.length > 0) return false;
  const isForHeadersOnly = from === Number.MAX_SAFE_INTEGER && order === 'asc' && (limit ?? 1) === 1;
  if (id !== null || isForHeadersOnly) return true;
  return from !== null && limit === 1 && filterOf(query) === null;
}

/**
 * Selects the entries of the view, and begins to send them. Resolves with false, and sends nothing, if the
 * log has changed since the view was taken. The caller must then start the read again.
 */
export async function sendPage(ctx: Context, view: View, format: EntryFormat, reading: PageParts): Promise<boolean> {
  const { reader, reads } = reading;
  const { query, window, filter, isIntact } = view;
  const { stream, order } = query;
  const read = reads.of(ctx);
  // With a filter, `limit` counts the matches, so it must not shorten the range that is scanned.
  const rangeQuery = filter === null ? query : { ...query, limit: null };
  // A search by id reads an entry. `queuedLookups` makes that read wait in the node's read queue.
  const page = view.streamPage ?? (await pageOf(rangeQuery, window, queuedLookups(reader, read)));
  const needsPermit = page.count > 0 && isRestricted(ctx) && isLookup(query);
  if (needsPermit && !(await permitLookup(ctx, page.from, isIntact, queuedLookups(reader, read)))) return false;
  const scan = { stream, order, from: page.from, to: page.to, limit: page.count };
  // The read takes one of the node's slots for readers. An overloaded node throws a 503 here.
  read.admit();
  const selected: Selection | null =
    filter === null ? { page, scan } : await selectMatches(ctx, { page, scan }, { ...view, filter }, reading);
  const body = selected && (await bodyOf(selected, format, read, reader));
  if (!isIntact()) return false;
  if (selected === null || body === null) {
    const position = reader.position();
    // The entries are gone although no trim has reached them, so a snapshot is replacing the store's log.
    if (page.from >= position.first) throw new ProblemError(staleNode('catching-up'));
    if (filter !== null && view.attempt >= SCAN_ATTEMPTS_MAX) throw trimmed(page.from, position);
    return false;
  }
  const headers = [
    ...pageHeaders(ctx, selected.page, view, reader),
    'Vary',
    'Accept',
    'Content-Type',
    format.contentType,
  ];
  if (reading.role !== undefined) headers.push('Rlog-Role', reading.role);
  sendBody(ctx, headers, body);
  return true;
}

/** Throws a `ProblemError` unless the grant covers the entry. Resolves with false if the log has changed. */
async function permitLookup(ctx: Context, seq: number, isIntact: Pin, lookups: EntryLookups): Promise<boolean> {
  const entry = await entryAt(lookups, seq);
  if (!isIntact() || seq < lookups.position().first) return false;
  if (entry === undefined) throw new ProblemError(staleNode('catching-up'));
  permitEntry(ctx, entry);
  return true;
}

/** The resolved query of a finite read, and the state of the log at the moment at which the read begins. */
interface View {
  /**
   * The query, in which `fromVersion` and `fromTime` have been resolved to a `from`. If the query omits
   * bookkeeping, `from` has also been moved past trimmed entries that were all bookkeeping.
   */
  readonly query: ReadingQuery;
  readonly filter: EntryFilter | null;
  readonly position: ReaderPosition;
  readonly window: ReadWindow;
  /** The entries of the query's stream before any filter is applied, or null if the query names no stream. */
  readonly streamPage: Page | null;
  /** The newest entry of the query's stream, or null if the query names no stream. */
  readonly streamHead: { readonly version: number; readonly seq: number } | null;
  /** Returns false once entries of the window have been truncated or replaced. A trim does not count. */
  readonly isIntact: Pin;
  /** The number of this attempt. It grows each time that the read starts again. */
  readonly attempt: number;
}

/**
 * Takes the view for a request. Throws a `ProblemError` (410) if the read would begin with a trimmed entry.
 */
export function viewOf(request: ReadRequest, position: ReaderPosition, reader: LogReader): View {
  const window = windowOf(position, request.query);
  const started = withVersionStart(request.query, position, reader);
  const streamPage = checkedStart({ ...request, query: started }, position, reader);
  const query = pastBookkeeping(started, position);
  const streamHead = query.stream === null ? null : reader.streams.headAt(query.stream, window.end);
  return {
    query,
    filter: filterOf(query),
    position,
    window,
    streamPage,
    streamHead,
    isIntact: pinHistory(reader, window.end),
    attempt: request.attempt,
  };
}

interface Selection {
  readonly page: Page;
  readonly scan: EntryScan;
  /** The scan's entries, if they have been read already. */
  readonly lines?: Chunk | undefined;
}

/**
 * Scans the `candidates` (the range of the read, before filtering), and selects the entries that match the
 * filter. Returns null if entries were dropped or truncated during the scan.
 */
async function selectMatches(
  ctx: Context,
  candidates: Selection,
  { query, filter, position, window, isIntact }: View & { readonly filter: EntryFilter },
  { reader, reads, slices, stopping }: PageParts,
): Promise<Selection | null> {
  const search = { reader, slices, filter, read: reads.of(ctx), mayContinue: isIntact };
  // A shutdown ends the counting of the matches, but not the search that continues while the body is sent.
  const counting = { ...search, mayContinue: () => search.mayContinue() && !stopping.aborted };
  const limit = query.limit ?? Number.POSITIVE_INFINITY;
  // The search may end with the matches in hand, and a pipelined request must not wait with those.
  await search.read.untilTaken();
  // With `partial=true`, the scan stops after a bounded time or size, even if the page is not full.
  const found = await findMatches(candidates.scan, counting, { limit, isPartial: query.partial });
  if (found === null && stopping.aborted) throw new ProblemError(STOPPING);
  if (found === null) return null;
  const { page, scan } = matchesOf(candidates.scan, found, search);
  const lines = found.lines === null ? undefined : { bytes: found.lines, seqAt: seqsIn(found.known) };
  // The candidates have a `next` only in a descending read of a stream whose older entries were trimmed. If
  // the scan has reached that point and the page is not full, the client needs a trimmed entry.
  const { next: trimmedFrom } = candidates.page;
  if (page.next !== null || trimmedFrom === null || query.stream === null) return { page, scan, lines };
  if (page.count < limit)
    throw trimmedStream(query.stream, reader.streams.summary(query.stream, window).firstVersion, position);
  return { page: { ...page, next: trimmedFrom }, scan };
}

const STOPPING: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this node is shutting down; read at another node',
};

/** Returns the body of the response, or null if the scan's entries are gone. */
async function bodyOf(
  { scan, lines }: Selection,
  format: EntryFormat,
  read: Read,
  reader: LogReader,
): Promise<Buffer | LongBody | null> {
  const body = await entriesBody(scan, format, { reader, read }, lines);
  const areEntriesGone = body === format.empty && scan.limit > 0;
  return areEntriesGone ? null : body;
}

function pageHeaders(ctx: Context, page: Page, view: View, reader: LogReader): string[] {
  const { query, position, streamHead } = view;
  const headers = [...positionHeaders(position), 'Rlog-Count', String(page.count)];
  const seen = newestSeen(page, view);
  const token = seen === null ? null : tokenAt(seen, position, reader.outline);
  if (token !== null) headers.push('Rlog-Position', tokenText(token));
  if (streamHead !== null) headers.push('Rlog-Version', String(streamHead.version));
  if (view.filter !== null) headers.push('Rlog-Next', String(page.next ?? 0));
  if (page.next === null) return headers;
  // The next page must come from a log that holds the entries seen so far, and the positions that this
  // request has required in its parameter `holds`. The later pages of a default query are not confirmed, so
  // they require its confirmed head too. A lagging node would otherwise end the query early.
  const confirmedSeq = query.linearizable && namesNoConsistency(ctx) ? query.minSeq : 0;
  const anchor = tokenAt(Math.max(seen ?? 0, confirmedSeq, highestSeq(query.holds)), position, reader.outline);
  return [...headers, 'Link', nextLink(ctx, query, page.next, anchor)];
}

/**
 * Returns the highest seq on which the response depends, or null if there is none.
 * - With a filter, that is the highest seq that was scanned, whether it matched or not.
 * - Without a filter, it is the newest entry in the response.
 * - For an empty page of a stream, it is the stream's last entry, but at most the commit.
 */
function newestSeen({ count, to, next }: Page, { query, filter, position, window, streamHead }: View): number | null {
  if (filter !== null && query.order === 'desc') return Math.min(query.from ?? window.end, window.end);
  if (filter !== null) return next === null ? window.end : next - 1;
  if (count > 0) return to;
  return streamHead === null ? null : Math.min(streamHead.seq, position.commit);
}

function sendBody(ctx: Context, headers: readonly string[], body: Buffer | LongBody): void {
  if (Buffer.isBuffer(body)) return respondWithText(ctx, { status: 200, headers, text: body });
  setHeaders(ctx, headers);
  if (body.length !== null) ctx.length = body.length;
  respondInSlices(ctx, body.slices);
}

/**
 * Returns the Link header (RFC 8288) for the next page. It repeats the query with a new `from`, and with
 * `holds=anchor`, so that the next page comes from the same history.
 */
function nextLink(ctx: Context, { linearizable }: ReadingQuery, from: number, anchor: ResumeToken | null): string {
  const query = new URLSearchParams(ctx.querystring);
  // With `holds`, the next page is no default query, and would otherwise show uncommitted entries.
  if (linearizable && !query.has('linearizable')) query.set('committed', 'true');
  if (anchor !== null) query.set('holds', tokenText(anchor));
  query.delete('fromVersion');
  query.delete('fromTime');
  query.set('from', String(from));
  return `</messages?${query.toString()}>; rel="next"`;
}
