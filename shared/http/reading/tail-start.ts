/** Decides where a tail begins, sends its headers, and hands the response to tail.ts. */
import type { Context } from 'koa';
import { parseResumePoint, type ResumePoint, tokenAt, tokenText } from '#protocol/resume-token';
import { setCommonHeaders } from '../app';
import { invalidRequest, ProblemError, sendProblem } from '../problem';
import { filterOf } from './filters/filter';
import { setPosition } from './headers';
import type { ReadingQuery } from './query';
import { positionFor, type Reading } from './shown';
import { staleNode } from './staleness';
import { checkedStart, type ReadRequest, withVersionStart } from './start';
import { EVENT_STREAM } from './tail';
import type { TailQuery } from './tail-connection';

/** Starts a tail. Returns false, and sends nothing, if a required entry has been truncated since the wait. */
export function sendTail(ctx: Context, request: ReadRequest, reading: Reading): boolean {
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
  else tails.follow(ctx, { ...query, filter: filterOf(query), resume });
}

/**
 * Parses `Last-Event-ID`. Returns null if the header is absent, and throws a `ProblemError` (400) if it is
 * invalid.
 */
export function resumePoint(ctx: Context): ResumePoint | null {
  const text = String(ctx.get('Last-Event-ID'));
  if (text === '') return null;
  const point = parseResumePoint(text);
  if (point !== null) return point;
  const message = 'must be the id of an event as it was sent ("7-2.5.…"), or the seq of an entry';
  throw new ProblemError(invalidRequest([{ path: 'Last-Event-ID', message }]));
}
