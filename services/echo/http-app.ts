/**
 * Serves `POST /echo`, which responds with the message that it received. This is the step "Echo" of
 * docs/tutorial.md: the smallest service on the HTTP stack that the log's nodes use.
 */

import Router from '@koa/router';
import type Koa from 'koa';
import bodyParser from 'koa-bodyparser';
import type { Logger } from 'pino';
import { z } from 'zod';
import { createHttpApp, requestIdOf } from '#http/app';
import { parseJsonBody } from '#http/body/json';
import { readRawBody } from '#http/body/raw';
import { isShortAndPlain } from '#http/body/small-json';
import { addProbeRoutes } from '#http/probe-routes';
import { invalidRequest, sendProblem } from '#http/problem';
import { requestFaults } from '#http/request-faults';
import { logEvent } from '#process/logger';

const BODY_BYTES_MAX = 2 ** 20;

const bodySchema = z.strictObject(
  { message: z.string({ error: ({ input }) => (input === undefined ? 'must be given' : 'must be a string') }) },
  { error: 'the body must be a JSON object' },
);

/**
 * Parses long, chunked and compressed bodies itself, so that koa-bodyparser skips them. That library does not
 * limit nesting, and a corrupt compressed body could crash the process (shared/http/body/small-json.ts).
 */
async function parseLong(ctx: Koa.Context, next: Koa.Next): Promise<void> {
  if (!isShortAndPlain(ctx.req)) {
    const raw = await readRawBody(ctx.req, { bytesMax: BODY_BYTES_MAX });
    const body = 'problem' in raw ? raw : parseJsonBody(raw.bytes);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    Object.assign(ctx.request, { body: body.value });
  }
  await next();
}

interface EchoAppOptions {
  readonly logger: Logger;
  /** Aborts when the server stops: `HttpServer.stopping`. */
  readonly stopping: AbortSignal;
}

export function createEchoApp({ logger, stopping }: EchoAppOptions): Koa {
  const router = new Router();
  const parse = bodyParser({ enableTypes: ['json'], jsonLimit: String(BODY_BYTES_MAX), strict: false });
  addProbeRoutes(router, () => ({ ready: true }));
  router.post('/echo', parseLong, parse, (ctx) => {
    const read = bodySchema.safeParse(ctx.request.body);
    if (!read.success) {
      sendProblem(ctx, invalidRequest(requestFaults(read.error, bodySchema)));
      return;
    }
    const { message } = read.data;
    logEvent(logger, 'info', 'echo.answered', { requestId: requestIdOf(ctx), bytes: Buffer.byteLength(message) });
    ctx.body = { message };
  });
  return createHttpApp({ logger, router, stopping });
}
