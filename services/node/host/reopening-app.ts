/** Answers HTTP requests while the store is closed: 200 at `/livez`, and 503 everywhere else. */
import Router from '@koa/router';
import type Koa from 'koa';
import type { Logger } from 'pino';
import { createHttpApp, type HttpAdapterSettings } from '#http/app';
import { addProbeRoutes } from '#http/probe-routes';
import { PROBLEM_KINDS } from '#http/problem';
import { sendRefusal } from '#http/refusal';

const DETAIL = 'This node is reopening its store for a repair or a role change. Retry, or use another node.';

export function createReopeningApp(logger: Logger, http: HttpAdapterSettings, stopping: AbortSignal): Koa {
  const router = new Router();
  addProbeRoutes(router, () => ({ ready: false, reason: DETAIL }));
  const app = createHttpApp({ logger, router, stopping, http });
  app.use((ctx) => sendRefusal(ctx, { kind: PROBLEM_KINDS.notReady, detail: DETAIL }));
  return app;
}
