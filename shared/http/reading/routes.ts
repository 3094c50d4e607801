/**
 * Serves the routes that read the log, in the same way on every node: `GET /messages`, `GET /messages/:seq`,
 * `GET /streams/:name`, `GET /stream-pages` and the lists (lists/routes.ts).
 *
 * A request first waits for what its query requires:
 *
 * - `linearizable`: this node has confirmed that it leads, and the head at that time is committed.
 * - `minSeq`: the entry with that seq is visible here.
 * - `holds`: the log has the very entries that the client names, by their receipts or resume tokens.
 *
 * The request then reads one state of the log, which the headers (`Rlog-Head`, `Rlog-Commit` and others)
 * describe. A *finite read* ends there (finite-read.ts). A *tail* continues with new entries, as server-sent
 * events (tail.ts).
 *
 * A new master can truncate entries during any `await`. A `Pin` (`isStillHeld`, `isIntact`) is a function
 * that returns false once that has happened to the entries that it watches. The request then starts again.
 */

import { createHash } from 'node:crypto';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { CLIENT_LIMITS, type ClientLimits } from '#process/node-settings';
import { logIdOf } from '#protocol/identity';
import { parseResumePoint, type ResumePoint, tokenAt, tokenText } from '#protocol/resume-token';
import { reportStalledReader, setCommonHeaders } from '../app';
import { type ConcurrencyLimit, waitingLimit } from '../concurrency-limit';
import { isRestricted, permitEntry, permitRead } from '../grants/permit';
import { invalidRequest, PROBLEM_KINDS, type Problem, ProblemError, sendProblem } from '../problem';
import { parseQuery, queryIn, readsQuery } from '../query';
import { JSON_CONTENT_TYPE } from '../text-response';
import { filterOf } from './filters/filter';
import { Slices } from './filters/slices';
import { isLookup, sendPage, viewOf } from './finite-read';
import { positionHeaders, setFilterCount, setHeaders } from './headers';
import { type Pin, pinHistory } from './history-check';
import { Charge } from './limits/held-bytes';
import { queuedLookups } from './limits/queued-lookups';
import { createReads, type Reads } from './limits/reads';
import { addListRoutes, type ListParts } from './lists/routes';
import { entryAt, type LogReader, type ReaderPosition, windowOf } from './log-reader';
import { trimmed } from './page';
import {
  EVERYTHING,
  parseLogQuery,
  parseReadingQuery,
  type ReadingQuery,
  refusedByTails,
  STREAM_PATH,
  STREAM_QUERY,
} from './query';
import { staleNode } from './staleness';
import { checkedStart, type ReadRequest, withTimeStart, withVersionStart } from './start';
import { type EntryFormat, JSON_ARRAY, JSON_LINES } from './stream';
import { sendStreamPages } from './stream-pages';
import { EntryTails, EVENT_STREAM, foreignLog } from './tail';
import type { TailQuery } from './tail-connection';
import { waitUntilShown } from './wait';

/** Each omitted limit takes its default from `CLIENT_LIMITS`. */
interface ReadingOptions extends Partial<ClientLimits>, Pick<ListParts, 'isActive'> {
  readonly reader: LogReader;
  /** Aborts when the server stops. Waiting clients then get a problem (503). */
  readonly stopping: AbortSignal;
  /** Limits the requests that wait until a seq is visible. If omitted, they get a limit of their own. */
  readonly waits?: ConcurrencyLimit;
  /** Without this function, the node refuses linearizable reads. */
  readonly linearize?: Linearize;
  /** The value of `Rlog-Role` in finite reads of `GET /messages` and in `GET /stream-pages`. */
  readonly role?: 'master' | 'secondary';
}

/**
 * Confirms for a linearizable read that this node leads the log. Resolves with the head that the
 * read has to show, or with the reason why this node cannot serve it.
 */
type Linearize = (ctx: Context) => Promise<{ readonly head: number } | Problem>;

interface Reading extends ClientLimits {
  readonly reader: LogReader;
  readonly linearize: Linearize;
  readonly role?: 'master' | 'secondary';
  readonly stopping: AbortSignal;
  readonly tails: EntryTails;
  readonly reads: Reads;
  readonly slices: Slices;
  readonly waits: ConcurrencyLimit;
}

const FORMATS: readonly EntryFormat[] = [JSON_ARRAY, JSON_LINES];
const CONTENT_TYPES = [...FORMATS.map(({ mediaType }) => mediaType), EVENT_STREAM];
/** The content types without their charset, which is how most clients ask for them. */
const MEDIA_TYPES = CONTENT_TYPES.map((type) => type.replace(/;.*/, ''));

/**
 * Adds the routes. Returns the load limits of the tails, so that the caller can apply them to backups too.
 */
export function addReadingRoutes(router: Router, options: ReadingOptions): Reads {
  const limits = { ...CLIENT_LIMITS, ...options };
  const { waits = waitingLimit(limits.readersMax), linearize = refuseLinearizable } = options;
  const slices = new Slices(options.reader);
  const { finite, following } = createReads(limits, options.reader);
  const tails = new EntryTails({ ...limits, slices, reads: following });
  const reading = { ...limits, waits, linearize, slices, tails, reads: finite };
  router.get(
    '/messages',
    readsQuery((ctx) => sendEntries(ctx, reading)),
  );
  // A request for one entry is refused neither by MAX_READERS nor by MAX_READ_BYTES.
  router.get(
    '/messages/:seq',
    readsQuery((ctx) => sendEntry(ctx, reading, seqParameter(ctx.params.seq))),
  );
  router.get(
    '/streams/:name',
    readsQuery((ctx) => sendStream(ctx, reading)),
  );
  const parts = { ...reading, shown: (ctx: Context, query: ReadingQuery) => positionOnceShown(ctx, query, reading) };
  router.get(
    '/stream-pages',
    readsQuery((ctx) => sendStreamPages(ctx, parts)),
  );
  addListRoutes(router, parts);
  return following;
}

/**
 * Waits until the entries that the query requires are visible, and returns the state of the log (head, commit
 * and so on) at that moment. The wait starts again if a required entry has been truncated meanwhile. Throws a
 * `ProblemError`.
 */
async function positionOnceShown(ctx: Context, asked: ReadingQuery, reading: Reading): Promise<ReaderPosition> {
  checkLog(asked.log, reading.reader);
  const query = asked.linearizable ? await linearized(ctx, asked, reading) : asked;
  const isStillHeld = await waitForRequired(ctx, query, reading);
  return isStillHeld() ? positionFor(ctx, query, reading.reader) : positionOnceShown(ctx, asked, reading);
}

/** Parses the stream name in a path. Throws a `ProblemError` (400) if the name is invalid. */
export function streamParameter(name: string | undefined): string {
  const read = parseQuery(STREAM_PATH, { name });
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.data.name;
}

/** Parses the seq in a path. Throws a `ProblemError` (400) if it is not a whole number. */
export function seqParameter(text: string | undefined): number {
  if (text !== undefined && /^[0-9]+$/.test(text)) return Number(text);
  throw new ProblemError(invalidRequest([{ path: 'seq', message: 'must be a whole number of 1 or more' }]));
}

/** Returns the error for a seq that has no entry here: 410 if the entry was trimmed, and otherwise 404. */
export function noSuchEntry(seq: number, position: ReaderPosition): ProblemError {
  const { first, head } = position;
  if (seq >= 1 && seq < first) return trimmed(seq, position);
  const detail = `there is no entry ${seq} here; the head is ${head}`;
  return new ProblemError({ kind: PROBLEM_KINDS.notFound, detail });
}

/**
 * Checks that the caller's grant covers the entry `seq`, for a route that reports on an entry without sending
 * it. For a restricted caller, throws a `ProblemError` if the entry is missing or not covered.
 */
export async function permitSeq(ctx: Context, reader: LogReader, seq: number): Promise<void> {
  if (!isRestricted(ctx)) return;
  const entry = await entryAt(reader, seq);
  if (entry === undefined) throw noSuchEntry(seq, reader.position());
  permitEntry(ctx, entry);
}

/**
 * Serves `GET /messages`, and starts again if the log changes before the response begins.
 * @param attempt counts the starts, so that a filtered read can give up if trims keep overtaking its scan
 */
async function sendEntries(ctx: Context, reading: Reading, attempt = 1): Promise<void> {
  const { reader } = reading;
  const format = formatFor(ctx);
  const asked = queryOf(ctx);
  const faults = format === 'events' ? refusedByTails(asked) : [];
  if (faults.length > 0) throw new ProblemError(invalidRequest(faults));
  // A *lookup* selects at most one entry, by id or seq. The caller's grant has to cover only that entry, so
  // it is checked later, when the entry has been found.
  if (format === 'events' || !isLookup(asked)) permitRead(ctx, asked);
  checkLog(asked.log, reader);
  const query = asked.linearizable ? await linearized(ctx, asked, reading) : asked;
  const isStillHeld = await waitForRequired(ctx, query, reading);
  const waited = { asked, query, isStillHeld, attempt };
  // A tail that resumes ignores `fromTime`.
  const isTimed = query.fromTime !== null && (format !== 'events' || resumePoint(ctx) === null);
  const request = isTimed
    ? await withTimeStart(waited, format === 'events', queuedLookups(reader, reading.reads.of(ctx)))
    : waited;
  const isSent =
    format === 'events' ? sendTail(ctx, request, reading) : await sendFinite(ctx, request, format, reading);
  if (!isSent) return sendEntries(ctx, reading, attempt + 1);
}

/** Resolves with false when the log has changed under the read, which must then start again. */
async function sendFinite(ctx: Context, request: ReadRequest, format: EntryFormat, reading: Reading): Promise<boolean> {
  const { reader } = reading;
  // `lookUp` may run the callback several times while it loads index blocks, and the log can change in
  // between. The check and the position therefore belong inside the callback.
  const view = await reader.lookUp(() =>
    request.isStillHeld() ? viewOf(request, positionFor(ctx, request.query, reader), reader) : null,
  );
  return view !== null && sendPage(ctx, view, format, reading);
}

/**
 * Returns the state of the log to read, and sets `Rlog-Stale` if needed. Throws a `ProblemError` if this node
 * does not hold the requested log.
 */
function positionFor(ctx: Context, { log }: ReadingQuery, reader: LogReader): ReaderPosition {
  checkLog(log, reader);
  setStaleness(ctx, reader);
  return reader.position();
}

async function sendStream(ctx: Context, reading: Reading): Promise<void> {
  const { reader } = reading;
  const stream = streamParameter(ctx.params.name);
  permitRead(ctx, { stream });
  const read = parseQuery(STREAM_QUERY, ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  const asked = { ...EVERYTHING, ...read.data };
  checkLog(asked.log, reader);
  const query = asked.linearizable ? await linearized(ctx, asked, reading) : asked;
  const isStillHeld = await waitForRequired(ctx, query, reading);
  const summary = await reader.lookUp(() => {
    if (!isStillHeld()) return null;
    const position = positionFor(ctx, query, reader);
    setPosition(ctx, position);
    return reader.streams.summary(stream, windowOf(position, query));
  });
  if (summary === null) return sendStream(ctx, reading);
  ctx.set('Cache-Control', 'no-cache');
  ctx.body = summary;
}

/**
 * Waits for `minSeq` and `holds`, if the query has them. Resolves with a function that tells whether the log
 * still has the entries in `holds`. Throws a `ProblemError`.
 */
async function waitForRequired(ctx: Context, query: ReadingQuery, reading: Reading): Promise<Pin> {
  if (query.minSeq === 0 && query.holds.length === 0) return () => true;
  return reading.waits.within(() => waitUntilShown(ctx, query, reading));
}

async function refuseLinearizable(): Promise<Problem> {
  return { kind: PROBLEM_KINDS.noMaster, detail: 'this node serves no linearizable reads' };
}

/**
 * Confirms that this node leads the log. Returns a query that waits until the confirmed head is committed,
 * and that reads only committed entries. Throws a `ProblemError`.
 */
async function linearized(ctx: Context, query: ReadingQuery, { linearize, waits }: Reading): Promise<ReadingQuery> {
  const confirmed = await waits.within(() => linearize(ctx));
  if ('kind' in confirmed) throw new ProblemError(confirmed);
  return { ...query, committed: true, minSeq: Math.max(query.minSeq, confirmed.head) };
}

/** Starts a tail. Returns false, and sends nothing, if a required entry has been truncated since the wait. */
function sendTail(ctx: Context, request: ReadRequest, reading: Reading): boolean {
  const { reader } = reading;
  if (!request.isStillHeld()) return false;
  const position = positionFor(ctx, request.query, reader);
  const resume = resumePoint(ctx);
  const query = resume === null ? withVersionStart(request.query, position, reader) : request.query;
  // By default, a tail of the log begins with the first retained entry. A tail of a stream asks for the whole
  // stream, so `checkedStart` throws (410) if the stream's start was trimmed.
  const from = query.from ?? (query.stream === null ? position.first : 1);
  if (resume === null) checkedStart({ ...request, query }, position, reader);
  // A client that has no resume token gets one in `Rlog-Position`. If it reconnects before its first event,
  // it can then still notice that the log has another history.
  const seq = seqBeforeTail(resume, from, position.commit);
  const token = seq === null ? null : tokenAt(seq, position, reader.outline);
  if (token !== null) ctx.set('Rlog-Position', tokenText(token));
  setPosition(ctx, position);
  // `early` is set if no committed entry has reached `fromTime`. The tail then has to check the times of the
  // uncommitted entries itself.
  follow(ctx, { ...query, from, early: request.early ?? null }, reading);
  return true;
}

/**
 * Returns the last committed seq before the start of a new tail, or the bare seq with which a client resumes.
 * Returns null if that bare seq is not committed, or if the client resumes with a token.
 *
 * The result is never beyond the commit. If a tail with `fromTime` reconnects before its first event, it can
 * therefore get entries from before that time, namely those that were uncommitted when it began.
 */
function seqBeforeTail(resume: ResumePoint | null, from: number, commit: number): number | null {
  if (resume === null) return Math.min(from - 1, commit);
  return resume.kind === 'seq' && resume.seq <= commit ? resume.seq : null;
}

/**
 * Sends the headers, and hands the raw response over to the tail. It bypasses Koa, which would wait for the
 * end of the stream.
 */
function follow(
  ctx: Context,
  query: ReadingQuery & Pick<TailQuery, 'from' | 'early'>,
  { reader, tails }: Reading,
): void {
  // Without `?log=`, the client wants the master's log, which a removed node no longer receives.
  if (query.log === null && reader.staleness() === 'removed') return sendProblem(ctx, staleNode('removed'));
  const { refusal } = tails;
  if (refusal !== null) return sendProblem(ctx, refusal);
  const resume = resumePoint(ctx);
  ctx.set({ Vary: 'Accept', 'Content-Type': EVENT_STREAM, 'Cache-Control': 'no-cache', 'X-Accel-Buffering': 'no' });
  setCommonHeaders(ctx);
  ctx.status = 200;
  ctx.respond = false;
  ctx.res.flushHeaders();
  if (ctx.method === 'HEAD') ctx.res.end();
  else tails.follow(ctx.res, { ...query, filter: filterOf(query), resume, onStalled: () => reportStalledReader(ctx) });
}

/**
 * Parses `Last-Event-ID`. Returns null if the header is absent, and throws a `ProblemError` (400) if it is
 * invalid.
 */
function resumePoint(ctx: Context): ResumePoint | null {
  const text = ctx.get('Last-Event-ID');
  if (text === '') return null;
  const point = parseResumePoint(text);
  if (point !== null) return point;
  const message = 'must be the id of an event as it was sent ("7-2.5.…"), or the seq of an entry';
  throw new ProblemError(invalidRequest([{ path: 'Last-Event-ID', message }]));
}

/**
 * Throws a `ProblemError` unless this node holds the log that `asked` names by id or identity. Null names the
 * log of this node's master.
 */
export function checkLog(asked: string | null, reader: LogReader): void {
  if (asked === null) {
    const foreign = reader.foreign();
    if (foreign !== null) throw new ProblemError(foreignLog(foreign));
    return;
  }
  const { log } = reader.position();
  if (log !== null && (asked === log || asked === logIdOf(log))) return;
  const detail = `the log ${asked} is not here: this node holds ${log === null ? 'none yet' : log}`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notFound, detail, members: { log } });
}

async function sendEntry(ctx: Context, reading: Reading, seq: number): Promise<void> {
  const { reader } = reading;
  const log = logOf(ctx);
  const read = reading.reads.of(ctx);
  const work = async () => {
    checkLog(log, reader);
    setStaleness(ctx, reader);
    return { isIntact: pinHistory(reader, seq), position: reader.position(), entry: await entryAt(reader, seq) };
  };
  // `step` makes the read wait its turn among the other readers, and `hold` accounts for the entry's memory.
  const { isIntact, position, entry } = await read.hold(
    () => read.step(work, (found) => found.entry?.length ?? 0),
    (found) => new Charge(found.entry?.length ?? 0),
  );
  if (!isIntact()) return sendEntry(ctx, reading, seq);
  setPosition(ctx, position);
  if (entry === undefined) throw noSuchEntry(seq, reader.position());
  permitEntry(ctx, entry);
  ctx.status = 200;
  ctx.set({ ETag: etagOf(entry), 'Cache-Control': 'no-cache', 'Content-Type': JSON_CONTENT_TYPE });
  if (ctx.fresh) ctx.status = 304;
  else ctx.body = Buffer.from(entry.buffer, entry.byteOffset, entry.byteLength);
}

/**
 * The ETag is a hash of the entry's bytes, so it is the same on every node. The seq would not do, because a
 * later master may replace an uncommitted entry with another one at the same seq.
 */
function etagOf(entry: Uint8Array): string {
  return `"${createHash('sha256').update(entry).digest('base64url')}"`;
}

function formatFor(ctx: Context): EntryFormat | 'events' {
  const { accept = JSON_ARRAY.mediaType } = ctx.headers;
  const exactMatch = CONTENT_TYPES[MEDIA_TYPES.indexOf(accept)];
  const accepted = exactMatch ?? ctx.accepts(CONTENT_TYPES);
  if (accepted === EVENT_STREAM) return 'events';
  const format = FORMATS.find(({ mediaType }) => mediaType === accepted);
  if (format !== undefined) return format;
  const detail = `entries are available as ${MEDIA_TYPES.join(' or ')}, not as ${ctx.get('Accept')}`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notAcceptable, detail });
}

function queryOf(ctx: Context): ReadingQuery {
  if (ctx.querystring === '') return EVERYTHING;
  const given = queryIn(ctx);
  setFilterCount(ctx, given);
  const read = parseReadingQuery(given);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.query;
}

function logOf(ctx: Context): string | null {
  if (ctx.querystring === '') return null;
  const read = parseLogQuery(ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.log;
}

/** Sets the headers that say which state of the log is read. */
export function setPosition(ctx: Context, position: ReaderPosition): void {
  setHeaders(ctx, positionHeaders(position));
}

export function setStaleness(ctx: Context, reader: LogReader): void {
  const stale = reader.staleness();
  if (stale !== null) ctx.set('Rlog-Stale', stale);
}
