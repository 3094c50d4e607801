/**
 * Builds a secondary's HTTP application. It serves reads and the node's status, and redirects or forwards the
 * requests that only the master can serve.
 */
import Router from '@koa/router';
import type Koa from 'koa';
import type { Context } from 'koa';
import type { Logger } from 'pino';
import { createHttpApp, type HttpAdapterSettings } from '#http/app';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import { ownLogId } from '#http/expected-log';
import type { Operations } from '#http/openapi/operation';
import { addDocumentRoutes } from '#http/pages/document-routes';
import { addIndexRoute } from '#http/pages/index-route';
import { addProblemRoutes } from '#http/pages/problem-routes';
import { addProbeRoutes } from '#http/probe-routes';
import { invalidRequest, sendProblem } from '#http/problem';
import { addReadingRoutes } from '#http/reading/routes';
import { parseBody, requestFaults } from '#http/request-faults';
import { addBackupRoute } from '#node/backup/route';
import type { MetricsPage } from '#node/metrics/page';
import { addMetricsRoute } from '#node/metrics/route';
import { forwardToMaster } from '#node/peers/master-forwarder';
import { addConsoleRoutes } from '#node/peers/routes';
import { CLIENT_LIMITS } from '#process/node-settings';
import { faultChangeSchema } from '../faults/settings';
import { confirmRead } from './confirm-read';
import { addMasterRoutes, masterOrNone } from './master-routes';
import type { SecondaryPort } from './ports';

interface SecondaryAppOptions {
  readonly secondary: SecondaryPort;
  readonly logger: Logger;
  /** Aborts when this role instance ends: at a shutdown, a repair or a change of role. */
  readonly stopping: AbortSignal;
  /** Without a metrics page, requests are not counted and `/metrics` is not served. */
  readonly metrics?: MetricsPage | undefined;
  readonly settings: {
    readonly faultInjection: boolean;
    readonly http: HttpAdapterSettings;
    readonly controlUrl?: string | null;
    readonly peerUrls?: Readonly<Record<string, string>>;
  };
}

export function createSecondaryApp({ secondary, logger, stopping, metrics, settings }: SecondaryAppOptions): Koa {
  const { http, faultInjection } = settings;
  const router = new Router();
  const { stalledMs } = { ...CLIENT_LIMITS, ...http.limits };
  const { backups, reader } = secondary;
  const forwarder = forwardToMaster({
    ...settings,
    leader: () => secondary.leader(),
    logId: () => ownLogId(secondary),
    stopping,
  });
  const reads = addReadingRoutes(router, {
    role: 'secondary',
    reader,
    stopping,
    linearize: (ctx, kind) => confirmRead(secondary, ctx, kind),
    forward: forwarder?.takeUnconfirmed,
    ...http.limits,
  });
  // Only the master serves a linearizable backup.
  const linearize = async (ctx: Context) => masterOrNone(secondary, ctx);
  // The status `differs` means that this node's log differs from the master's.
  const differs = () => secondary.health().status === 'differs';
  addBackupRoute(router, { backups, reader, reads, linearize, differs, stopping });
  addConsoleRoutes(router, { self: secondary.node, report: () => secondary.report(), stopping, ...settings });
  addIndexRoute(router, 'secondary', operationsOfSecondary);
  addProblemRoutes(router);
  addDocumentRoutes(router, 'secondary', operationsOfSecondary, http.publicUrl);
  addProbeRoutes(router, () => secondary.readiness(), secondary.reader, 'secondary');
  if (metrics !== undefined) addMetricsRoute(router, metrics);
  router.get('/health', (ctx) => {
    ctx.body = secondary.health();
  });
  if (faultInjection) addFaultRoutes(router, secondary, { bytesMax: http.bodyBytesMax, stalledMs });
  addMasterRoutes(router, secondary);
  return createHttpApp({
    logger,
    router,
    stopping,
    http,
    node: secondary,
    forward: forwarder?.take,
    onResponse: (ctx) => metrics?.requests.count(ctx),
  });
}

/** Loads the OpenAPI description on first use, because building its schemas would slow down the start. */
function operationsOfSecondary(): Operations {
  const { SECONDARY_OPERATIONS } = require('./operations') as typeof import('./operations');
  return SECONDARY_OPERATIONS;
}

/**
 * Serves `GET /faults` and `PUT /faults`, which show and change the faults injected into a secondary. An
 * invalid PUT changes nothing.
 */
function addFaultRoutes(router: Router, secondary: SecondaryPort, bounds: BodyBounds): void {
  const readBody = createSmallBodyReader(bounds);
  router.get('/faults', (ctx) => {
    ctx.body = secondary.faults();
  });
  router.put('/faults', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) {
      sendProblem(ctx, body.problem);
      return;
    }
    const change = parseBody(faultChangeSchema, body.value);
    if (!change.success) {
      sendProblem(ctx, invalidRequest(requestFaults(change.error, faultChangeSchema)));
      return;
    }
    secondary.setFaults(change.data);
    ctx.body = secondary.faults();
  });
}
