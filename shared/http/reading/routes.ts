/**
 * Serves the log over HTTP, in the same way on every node: `GET /messages` and `GET
 * /messages/:seq`. A reader gets the log as it was when its request was taken, and the headers
 * (Rlog-Head, Rlog-Commit …) say which state that was. As server-sent events (tail.ts) the answer
 * continues from there.
 */
import { createHash } from 'node:crypto';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { CLIENT_LIMITS, type ClientLimits } from '#process/node-settings';
import { logIdOf } from '#protocol/identity';
import { parseResumePoint, type ResumePoint, type ResumeToken, tokenAt, tokenText } from '#protocol/resume-token';
import { reportStalledReader, setCommonHeaders } from '../app';
import { type Places, waitingPlaces } from '../places';
import { invalidRequest, PROBLEM_KINDS, type Problem, ProblemError, sendProblem } from '../problem';
import { readsQuery } from '../query';
import { highestSeq, type Pin, pinHistory } from './history-check';
import type { LogReader, ReaderPosition } from './log-reader';
import { EVERYTHING, parseLogQuery, parseReadingQuery, type ReadingQuery, refusedByTails } from './query';
import { Reads } from './reads';
import { staleNode } from './staleness';
import { type EntryFormat, entriesBody, JSON_ARRAY, JSON_LINES, type SeqRange } from './stream';
import { EntryTails, EVENT_STREAM, foreignLog } from './tail';
import { waitUntilShown } from './wait';

/** Limits that are left out are the defaults. */
interface ReadingOptions extends Partial<ClientLimits> {
  readonly reader: LogReader;
  /** Aborts when the server stops: waiting clients get a problem. */
  readonly stopping: AbortSignal;
  /** For those who wait until a seq is visible. Left out: places of their own. */
  readonly waits?: Places;
  /** Left out: this node serves no linearizable reads. */
  readonly linearize?: Linearize;
}

/**
 * Confirms for a linearizable read that this node leads the log. Resolves with the head that the
 * read has to show, or with the reason why this node cannot serve it.
 */
type Linearize = (ctx: Context) => Promise<{ readonly head: number } | Problem>;

interface Reading extends ClientLimits {
  readonly reader: LogReader;
  readonly linearize: Linearize;
  readonly stopping: AbortSignal;
  readonly tails: EntryTails;
  readonly reads: Reads;
  readonly waits: Places;
}

const FORMATS: readonly EntryFormat[] = [JSON_ARRAY, JSON_LINES];
const MEDIA_TYPES = [...FORMATS.map(({ mediaType }) => mediaType), EVENT_STREAM];

/** Adds both routes. */
export function addReadingRoutes(router: Router, options: ReadingOptions): void {
  const limits = { ...CLIENT_LIMITS, ...options };
  const { waits = waitingPlaces(limits.readersMax), linearize = notHere } = options;
  const reading = { ...limits, waits, linearize, tails: new EntryTails(limits), reads: new Reads(limits) };
  router.get(
    '/messages',
    readsQuery((ctx) => sendEntries(ctx, reading)),
  );
  router.get(
    '/messages/:seq',
    readsQuery((ctx) => sendEntry(ctx, options.reader, seqParameter(ctx.params.seq))),
  );
}

/** The seq in a path. Throws a `ProblemError` (400) when it is not a number. */
export function seqParameter(text: string | undefined): number {
  if (text !== undefined && /^[0-9]+$/.test(text)) return Number(text);
  throw new ProblemError(invalidRequest([{ path: 'seq', message: 'must be a whole number of 1 or more' }]));
}

/** The error for a seq that has no entry here: 410 when it was trimmed, otherwise 404. */
export function noSuchEntry(seq: number, { first, head }: ReaderPosition): ProblemError {
  if (seq >= 1 && seq < first) return trimmed(seq, first);
  const detail = `there is no entry ${seq} here; the head is ${head}`;
  return new ProblemError({ kind: PROBLEM_KINDS.notFound, detail });
}

/** The error (410) for a seq below the first one that is kept. */
function trimmed(seq: number, first: number): ProblemError {
  const detail = `entry ${seq} was trimmed: the log is kept from entry ${first} on`;
  return new ProblemError({ kind: PROBLEM_KINDS.trimmed, detail, members: { first } });
}

async function sendEntries(ctx: Context, reading: Reading): Promise<void> {
  const { reader, reads } = reading;
  const format = formatFor(ctx);
  const asked = queryOf(ctx);
  checkLog(asked.log, reader);
  const query = asked.linearizable && format !== 'events' ? await linearized(ctx, asked, reading) : asked;
  const isStillHeld = await required(ctx, query, reading);
  if (!isStillHeld()) return sendEntries(ctx, reading);
  checkLog(query.log, reader);
  setStaleness(ctx, reader);
  const position = reader.position();
  const { first } = position;
  // Whoever waits for an entry, and does not say where to begin, wants that one, too.
  const lowest = query.from ?? (asked.minSeq === 0 ? first : asked.minSeq);
  if (lowest < first && (format !== 'events' || resumePoint(ctx) === null)) throw trimmed(lowest, first);
  if (format === 'events') {
    setPosition(ctx, position);
    return sendTail(ctx, query, reading);
  }
  const end = query.committed ? position.commit : position.head;
  const isIntact = pinHistory(reader, end);
  const range = await rangeOf(query, { first, end }, reader);
  const body = await entriesBody(reader, range, format, reads.begin(ctx.res));
  const isGone = body === format.empty && range.from <= range.to && range.from < reader.position().first;
  // Trimmed or truncated during the read, before anything was sent.
  if (isGone || !isIntact()) return sendEntries(ctx, reading);
  setPosition(ctx, position);
  const last = range.from <= range.to ? tokenAt(range.to, position, reader.outline) : null;
  if (last !== null) ctx.set('Rlog-Position', tokenText(last));
  if (query.id === null && range.to < end) {
    const anchor = tokenAt(Math.max(range.to, highestSeq(query.holds)), position, reader.outline);
    ctx.set('Link', nextLink(ctx, range.to + 1, anchor));
  }
  ctx.set('Vary', 'Accept');
  ctx.set('Content-Type', format.mediaType);
  ctx.status = 200;
  ctx.body = body;
}

/** Waits for `minSeq` and `holds`, if the query has them. Throws a `ProblemError`. */
async function required(ctx: Context, query: ReadingQuery, reading: Reading): Promise<Pin> {
  if (query.minSeq === 0 && query.holds.length === 0) return () => true;
  return reading.waits.within(() => waitUntilShown(ctx.res, query, reading));
}

async function notHere(): Promise<Problem> {
  return { kind: PROBLEM_KINDS.noMaster, detail: 'this node serves no linearizable reads' };
}

/** The query that shows what a linearizable read has to show. Throws a `ProblemError`. */
async function linearized(ctx: Context, query: ReadingQuery, { linearize, waits }: Reading): Promise<ReadingQuery> {
  const confirmed = await waits.within(() => linearize(ctx));
  if ('kind' in confirmed) throw new ProblemError(confirmed);
  return { ...query, committed: true, minSeq: Math.max(query.minSeq, confirmed.head) };
}

/** Hands the response over to the tail: Koa would wait for the end of the stream. */
function sendTail(ctx: Context, query: ReadingQuery, { reader, tails }: Reading): void {
  const faults = refusedByTails(query);
  if (faults.length > 0) throw new ProblemError(invalidRequest(faults));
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
  else tails.follow(ctx.res, { ...query, from: query.from ?? 1, resume, onStalled: () => reportStalledReader(ctx) });
}

/** The position in Last-Event-ID; null when the client does not resume. */
function resumePoint(ctx: Context): ResumePoint | null {
  const text = ctx.get('Last-Event-ID');
  if (text === '') return null;
  const point = parseResumePoint(text);
  if (point !== null) return point;
  const message = 'must be the id of an event as it was sent ("7-2.5.…"), or the seq of an entry';
  throw new ProblemError(invalidRequest([{ path: 'Last-Event-ID', message }]));
}

/** Throws a `ProblemError` unless this node has the log that was asked for; null: that of its master. */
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

async function sendEntry(ctx: Context, reader: LogReader, seq: number): Promise<void> {
  checkLog(logOf(ctx), reader);
  setStaleness(ctx, reader);
  const isIntact = pinHistory(reader, seq);
  const position = reader.position();
  const isThere = seq >= position.first && seq <= position.head;
  const [entry] = isThere ? await reader.read({ from: seq, to: seq, maxBytes: 1 }) : [];
  if (!isIntact()) return sendEntry(ctx, reader, seq);
  setPosition(ctx, position);
  if (entry === undefined) throw noSuchEntry(seq, reader.position());
  ctx.status = 200;
  ctx.set({ ETag: etagOf(entry), 'Cache-Control': 'no-cache', 'Content-Type': 'application/json' });
  if (ctx.fresh) ctx.status = 304;
  else ctx.body = Buffer.from(entry.buffer, entry.byteOffset, entry.byteLength);
}

/** The same on every node. An entry can change until it is committed: a later master may cut it. */
function etagOf(entry: Uint8Array): string {
  return `"${createHash('sha256').update(entry).digest('base64url')}"`;
}

function formatFor(ctx: Context): EntryFormat | 'events' {
  const accepted = ctx.headers.accept === undefined ? JSON_ARRAY.mediaType : ctx.accepts(MEDIA_TYPES);
  if (accepted === EVENT_STREAM) return 'events';
  const format = FORMATS.find(({ mediaType }) => mediaType === accepted);
  if (format !== undefined) return format;
  const detail = `entries are available as ${MEDIA_TYPES.join(' or ')}, not as ${ctx.get('Accept')}`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notAcceptable, detail });
}

function queryOf(ctx: Context): ReadingQuery {
  if (ctx.querystring === '') return EVERYTHING;
  const read = parseReadingQuery(ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.query;
}

function logOf(ctx: Context): string | null {
  if (ctx.querystring === '') return null;
  const read = parseLogQuery(ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.log;
}

async function rangeOf(
  { from: asked, limit, id }: ReadingQuery,
  { first, end }: { readonly first: number; readonly end: number },
  reader: LogReader,
): Promise<SeqRange> {
  const from = asked ?? first;
  if (id !== null) {
    const seq = await reader.findId(id);
    if (seq !== null && seq < first) throw trimmed(seq, first);
    return seq === null || seq < from || seq > end ? { from, to: from - 1 } : { from: seq, to: seq };
  }
  return { from, to: limit === null ? end : Math.min(end, from + limit - 1) };
}

/** Says in the headers which state of the log is read. */
export function setPosition(ctx: Context, { first, head, commit, epoch, log }: ReaderPosition): void {
  if (log !== null) ctx.set('Rlog-Log', log);
  ctx.set('Rlog-First', String(first));
  ctx.set('Rlog-Head', String(head));
  ctx.set('Rlog-Commit', String(commit));
  ctx.set('Rlog-Epoch', String(epoch));
}

function setStaleness(ctx: Context, reader: LogReader): void {
  const stale = reader.staleness();
  if (stale !== null) ctx.set('Rlog-Stale', stale);
}

/** The Link header (RFC 8288) to the rest: the same query from the next seq, in the history of `anchor`. */
function nextLink(ctx: Context, from: number, anchor: ResumeToken | null): string {
  const query = new URLSearchParams(ctx.querystring);
  if (anchor !== null) query.set('holds', tokenText(anchor));
  query.set('from', String(from));
  return `</messages?${query.toString()}>; rel="next"`;
}
