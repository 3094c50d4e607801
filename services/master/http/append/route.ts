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
import { createJsonBodyReader, type JsonBodyReader } from '#http/body/json';
import type { Sliced } from '#http/body/sliced';
import { PROBLEM_KINDS, type Problem, ProblemError, sendProblem } from '#http/problem';
import { readsQuery } from '#http/query';
import { sendRefusal } from '#http/refusal';
import { HttpClient } from '#http/wait-signal';
import { StorageError } from '#storage/log-store';
import { readLines } from './body-size';
import { unitsOfJson, unitsOfNdjson } from './framings';
import { type Head, readHead } from './head';
import { setHeadToken } from './holds-header';
import { type AppendOptions, boundsOf } from './options';
import { AppendResponse } from './response';
import type { Units } from './units';

/** A problem refuses the whole request. */
type Submitted = AppendResponse | Problem;

/** Adds the route to `router`. */
export function addAppendRoute(router: Router, options: AppendOptions): void {
  const readBody = createJsonBodyReader(boundsOf(options));
  router.post(
    '/messages',
    readsQuery((ctx) => answerAppend(ctx, options, readBody)),
  );
}

async function answerAppend(ctx: Context, options: AppendOptions, readBody: JsonBodyReader): Promise<void> {
  try {
    const head = readHead(ctx, options);
    const response = await readAndSubmit(ctx, head, options, readBody);
    // Only the refusal of a parsed unit knows whether that has an id.
    if ('kind' in response && response.members?.stored !== undefined) return sendProblem(ctx, response);
    if ('kind' in response) return await sendRefusal(ctx, response);
    await response.send(ctx);
    if (head.framing !== 'single' && head.order?.isFailStop === true) setHeadToken(ctx, options.master);
  } catch (cause) {
    throw new ProblemError(isStoreClosed(cause) ? ROLE_ENDED : appendFailed(ctx), { cause });
  } finally {
    // The first receipts can be streamed long before the last lines are appended.
    if (ctx.body instanceof Readable) finished(ctx.body, () => options.busy.leave(ctx.req));
    else options.busy.leave(ctx.req);
  }
}

async function readAndSubmit(
  ctx: Context,
  head: Head,
  options: AppendOptions,
  readJson: JsonBodyReader,
): Promise<Submitted> {
  if (head.framing === 'single') {
    const json = await readJson(ctx);
    return 'problem' in json ? json.problem : submit(ctx, unitsOfJson(json.value, head, options), options);
  }
  const body = await readLines(ctx.req, head, options);
  if ('kind' in body) return body;
  return options.budget.sliced.run({
    work: submitParsed(ctx, unitsOfNdjson(body.bytes, head, options), options),
    bytes: body.bytes.length,
    overdraftBytes: body.overdraftBytes,
    key: head.order?.producer,
    handedOver: () => options.master.submitted(),
  });
}

/** Submits within the last slice, so that the producer's next request cannot overtake. */
function* submitParsed(ctx: Context, parsing: Sliced<Units | Problem>, options: AppendOptions): Sliced<Submitted> {
  return submit(ctx, yield* parsing, options);
}

function submit(ctx: Context, units: Units | Problem, { master }: AppendOptions): Submitted {
  if ('kind' in units) return units;
  const response = new AppendResponse(units, master);
  master.append(units.takeRuns(), new HttpClient(ctx.res), response);
  return response;
}

/** A shutdown or a change of role closed the store before the receipt was read. */
function isStoreClosed(error: unknown): boolean {
  return error instanceof StorageError && error.code === 'closed';
}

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
