/**
 * Serves `POST /messages`, the route by which a client appends to the log.
 *
 * A request is read as a list of *units*. A unit is appended whole or not at all: it is either a single
 * entry, or an atomic bulk append. A plain JSON request is one unit of one entry. Each request takes four
 * steps:
 *
 * 1. Read the query and the headers (request-head.ts), and then the bytes of the body.
 * 2. Parse the body into units (framings.ts).
 * 3. Submit the units to the master, whose core assigns the seqs and replicates the entries.
 * 4. Wait for the outcome of each unit, and send it to the client (response.ts). A successful append ends
 *    when its write concern is met: `w` nodes hold its entries.
 *
 * Steps 2 and 3 run as a task of the master's scheduler (requests/scheduler.ts), so that large requests
 * cannot block the event loop for long. Errors reach the client as *problems*, the JSON bodies of RFC 9457.
 * Their field `stored` says whether the entry is in the log: true, false or "unknown".
 *
 * Step 4 must not keep the body in memory, because hundreds of clients may wait for an hour, each with a
 * message of 1 MiB. An async function keeps its variables alive while it waits. So only `readAndSubmit` and
 * `appendTask` hold the body, and neither waits for an outcome.
 */
import { finished, Readable } from 'node:stream';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { requestIdOf } from '#http/app';
import { readJsonBytes } from '#http/body/json';
import { PROBLEM_KINDS, type Problem, ProblemError, sendProblem } from '#http/problem';
import { readsQuery } from '#http/query';
import { sendRefusal } from '#http/refusal';
import { HttpWaitingClient } from '#http/wait-signal';
import { BYTES_PER_COST, type Task } from '#master/requests/scheduler';
import { StorageError } from '#storage/log-store';
import { readLines } from './body-size';
import { unitsOfJson, unitsOfNdjson } from './framings';
import { setHeadToken } from './holds-header';
import { type AppendOptions, boundsOf } from './options';
import { type RequestHead, readRequestHead } from './request-head';
import { AppendResponse } from './response';

/**
 * The response that will collect the outcomes of the units, or a problem that refuses the whole request. Only
 * a `Problem` has the field `kind`, by which the code tells the two apart.
 */
type Submitted = AppendResponse | Problem;

export function addAppendRoute(router: Router, options: AppendOptions): void {
  router.post(
    '/messages',
    readsQuery((ctx) => answerAppend(ctx, options)),
  );
}

/** Handles one request, from its headers to its response. */
async function answerAppend(ctx: Context, options: AppendOptions): Promise<void> {
  try {
    const requestHead = readRequestHead(ctx, options);
    const submitted = await readAndSubmit(ctx, requestHead, options);
    // A refused request appends nothing. But if it has an id, an earlier attempt may have stored its entry,
    // and the field `stored` must say so. The problem of a parsed unit may have that field already. Otherwise
    // `sendRefusal` adds it.
    if ('kind' in submitted && submitted.members?.stored !== undefined) return sendProblem(ctx, submitted);
    if ('kind' in submitted) return await sendRefusal(ctx, submitted);
    await submitted.send(ctx);
    // A fail-stop producer (order-header.ts) gets a resume token, with which its next request can detect that
    // the log was replaced.
    const needsToken = requestHead.framing !== 'single' && requestHead.order?.isFailStop === true;
    if (needsToken) setHeadToken(ctx, options.master);
  } catch (cause) {
    throw new ProblemError(cause instanceof StorageError ? storeFailed(cause) : appendFailed(ctx), { cause });
  } finally {
    // If the body was large, it has marked the master as busy (busy-period.ts). A streamed response can begin
    // long before the last lines are appended, so its request stays in progress until the stream ends.
    if (ctx.body instanceof Readable) finished(ctx.body, () => options.busy.leave(ctx.req));
    else options.busy.leave(ctx.req);
  }
}

/**
 * Reads the body, and schedules the task that parses and submits it. Resolves as soon as the body is parsed.
 */
async function readAndSubmit(ctx: Context, requestHead: RequestHead, options: AppendOptions): Promise<Submitted> {
  const { req } = ctx;
  const body = await (requestHead.framing === 'single'
    ? readJsonBytes(req, boundsOf(options))
    : readLines(req, requestHead, options));
  if ('problem' in body) return body.problem;
  // The scheduler runs tasks that share a key one after the other. That keeps the requests of one producer in
  // order, and also the requests that are pipelined on one connection.
  const orderKeys = [requestHead.order?.producer, req.socket];
  return new Promise((resolve, reject) => {
    const task = appendTask({ ctx, requestHead, body: body.bytes, resolve, reject }, options);
    options.master.scheduler.run(task, ...orderKeys);
  });
}

/** A request whose body has arrived but is not parsed yet. */
interface ReceivedRequest {
  readonly ctx: Context;
  readonly requestHead: RequestHead;
  readonly body: Buffer;
  /**
   * Called as soon as the body is parsed, so that the first receipts can be sent while later lines are still
   * being submitted.
   */
  readonly resolve: (submitted: Submitted) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Parses the body into units, and submits them to the master. The task is a generator: wherever it yields,
 * the scheduler can let the event loop do other work.
 */
function* appendTask({ ctx, requestHead, body, resolve, reject }: ReceivedRequest, options: AppendOptions): Task {
  const { master, budget } = options;
  try {
    // Parsing counts against the work that the scheduler allows in one turn of the event loop.
    master.scheduler.spend(body.length / BYTES_PER_COST);
    const units =
      requestHead.framing === 'single'
        ? unitsOfJson(body, requestHead, options)
        : yield* unitsOfNdjson(body, requestHead, options);
    if ('kind' in units) return resolve(units);
    const response = new AppendResponse(units, master);
    resolve(response);
    yield* master.submission(units.takeRuns(), new HttpWaitingClient(ctx.res), response);
  } catch (error) {
    reject(error);
  } finally {
    // The body has counted against the limit on bytes in flight since it was read.
    budget.give(body.length);
  }
}

/**
 * Returns the problem for a failed read of the store. The master was reading the entry for the receipt, or
 * the entry of an earlier attempt. A failed write does not come here, because the core reports it as an
 * outcome.
 */
function storeFailed({ code, message }: StorageError): Problem {
  if (code === 'closed') return STORE_CLOSED;
  return { ...STORE_CLOSED, kind: PROBLEM_KINDS.storage, detail: `${message}; retry with the same id` };
}

/** The problem for a store that a shutdown or a change of role closed before the receipt was read. */
const STORE_CLOSED: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this master stopped before it could answer; retry with the same id',
  members: { stored: 'unknown' },
  headers: { 'Retry-After': '1' },
};

/** Returns the problem for an unexpected error. It may have struck before or after the entry was stored. */
function appendFailed(ctx: Context): Problem {
  const detail = `the master failed during the append; see its process log for request ${requestIdOf(ctx)}`;
  return { kind: PROBLEM_KINDS.internal, detail, members: { stored: 'unknown' } };
}
