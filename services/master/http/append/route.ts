/**
 * Serves `POST /messages`: reads the request as a list of units, gives them to the master, and sends
 * their outcomes.
 *
 * Hundreds of clients may wait for an hour, each with a message of 1 MiB. An async function keeps
 * its variables alive while it waits. So the request is read and given to the master in functions
 * that return before the wait begins, and no waiting function has a variable with the message.
 */
import { finished, Readable } from 'node:stream';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { requestIdOf } from '#http/app';
import { readJsonBytes } from '#http/body/json';
import { PROBLEM_KINDS, type Problem, ProblemError, sendProblem } from '#http/problem';
import { readsQuery } from '#http/query';
import { sendRefusal } from '#http/refusal';
import { HttpClient } from '#http/wait-signal';
import { BYTES_PER_COST, type Task } from '#master/requests/scheduler';
import { StorageError } from '#storage/log-store';
import { readLines } from './body-size';
import { unitsOfJson, unitsOfNdjson } from './framings';
import { setHeadToken } from './holds-header';
import { type AppendOptions, boundsOf } from './options';
import { type RequestHead, readRequestHead } from './request-head';
import { AppendResponse } from './response';

/** A problem refuses the whole request. */
type Submitted = AppendResponse | Problem;

/** Adds the route to `router`. */
export function addAppendRoute(router: Router, options: AppendOptions): void {
  router.post(
    '/messages',
    readsQuery((ctx) => answerAppend(ctx, options)),
  );
}

async function answerAppend(ctx: Context, options: AppendOptions): Promise<void> {
  try {
    const requestHead = readRequestHead(ctx, options);
    const response = await readAndSubmit(ctx, requestHead, options);
    // Only the refusal of a parsed unit knows whether that has an id.
    if ('kind' in response && response.members?.stored !== undefined) return sendProblem(ctx, response);
    if ('kind' in response) return await sendRefusal(ctx, response);
    await response.send(ctx);
    if (requestHead.framing !== 'single' && requestHead.order?.isFailStop === true) setHeadToken(ctx, options.master);
  } catch (cause) {
    throw new ProblemError(cause instanceof StorageError ? storeFailed(cause) : appendFailed(ctx), { cause });
  } finally {
    // The first receipts can be streamed long before the last lines are appended.
    if (ctx.body instanceof Readable) finished(ctx.body, () => options.busy.leave(ctx.req));
    else options.busy.leave(ctx.req);
  }
}

async function readAndSubmit(ctx: Context, requestHead: RequestHead, options: AppendOptions): Promise<Submitted> {
  const { req } = ctx;
  const body = await (requestHead.framing === 'single'
    ? readJsonBytes(req, boundsOf(options))
    : readLines(req, requestHead, options));
  if ('problem' in body) return body.problem;
  // Pipelined requests keep their order too.
  const keys = [requestHead.order?.producer, req.socket];
  return new Promise((resolve, reject) =>
    options.master.scheduler.run(appendTask({ ctx, requestHead, body: body.bytes, resolve, reject }, options), ...keys),
  );
}

interface ReadRequest {
  readonly ctx: Context;
  readonly requestHead: RequestHead;
  readonly body: Buffer;
  /** Called once the body is parsed: the first receipts are sent while later lines are submitted. */
  readonly resolve: (submitted: Submitted) => void;
  readonly reject: (error: unknown) => void;
}

function* appendTask({ ctx, requestHead, body, resolve, reject }: ReadRequest, options: AppendOptions): Task {
  const { master, budget } = options;
  try {
    master.scheduler.spend(body.length / BYTES_PER_COST);
    const units =
      requestHead.framing === 'single'
        ? unitsOfJson(body, requestHead, options)
        : yield* unitsOfNdjson(body, requestHead, options);
    if ('kind' in units) return resolve(units);
    const response = new AppendResponse(units, master);
    resolve(response);
    yield* master.submission(units.takeRuns(), new HttpClient(ctx.res), response);
  } catch (error) {
    reject(error);
  } finally {
    budget.give(body.length);
  }
}

/** A read failed, of the receipt or of an earlier attempt's entry. A failed write is an outcome instead. */
function storeFailed({ code, message }: StorageError): Problem {
  if (code === 'closed') return ROLE_ENDED;
  return { ...ROLE_ENDED, kind: PROBLEM_KINDS.storage, detail: `${message}; retry with the same id` };
}

/** A shutdown or a change of role closed the store before the receipt was read. */
const ROLE_ENDED: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this master stopped before it could answer; retry with the same id',
  members: { stored: 'unknown' },
  headers: { 'Retry-After': '1' },
};

/** The append failed at an unknown point, so `stored` is "unknown". */
function appendFailed(ctx: Context): Problem {
  const detail = `the master failed during the append; see its process log for request ${requestIdOf(ctx)}`;
  return { kind: PROBLEM_KINDS.internal, detail, members: { stored: 'unknown' } };
}
