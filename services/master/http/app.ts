/**
 * Builds the master's HTTP application from its routes. A route parses the request and formats the response,
 * and leaves the decisions to the `MasterPort`.
 */
import Router from '@koa/router';
import type Koa from 'koa';
import type { Logger } from 'pino';
import { createHttpApp, type HttpAdapterSettings } from '#http/app';
import { BodyBudget } from '#http/body/raw';
import { KindLimits } from '#http/concurrency-limit';
import { ownLogId } from '#http/expected-log';
import type { Operations } from '#http/openapi/operation';
import { addDocumentRoutes } from '#http/pages/document-routes';
import { addIndexRoute } from '#http/pages/index-route';
import { addProblemRoutes } from '#http/pages/problem-routes';
import { addProbeRoutes } from '#http/probe-routes';
import { addReadingRoutes } from '#http/reading/routes';
import { addBackupRoute } from '#node/backup/route';
import type { MetricsPage } from '#node/metrics/page';
import { addMetricsRoute } from '#node/metrics/route';
import { forwardToMaster } from '#node/peers/master-forwarder';
import { addConsoleRoutes } from '#node/peers/routes';
import { CLIENT_LIMITS } from '#process/node-settings';
import type { WriteConcern } from '#protocol/write-concern';
import type { MasterPort } from '../ports';
import { BusyPeriod } from './append/busy-period';
import { addAppendRoute } from './append/route';
import { commitObstacleOf, confirmQuery, confirmRead } from './confirm-read';
import { addEraseRoutes } from './erase-routes';
import { addHistoryRoute } from './history-route';
import { addLeaseRoutes, isConsumerActive } from './lease-routes';
import { addMemberRoutes } from './member-routes';
import { addReplicationRoute } from './replication-route';
import { addTrimRoute } from './trim-route';
import { addWhatIfRoute } from './what-if-route';

interface MasterAppOptions {
  readonly master: MasterPort;
  readonly logger: Logger;
  /** Aborts when this role instance ends: at a shutdown, a repair or a change of role. */
  readonly stopping: AbortSignal;
  /** Without a metrics page, requests are not counted and `/metrics` is not served. */
  readonly metrics?: MetricsPage | undefined;
  readonly settings: {
    readonly defaultWriteConcern: WriteConcern;
    /** The size limit of a message, in UTF-8 bytes. */
    readonly messageBytesMax: number;
    /**
     * The limit on the total size of the append bodies in flight. It defaults to four times the largest body,
     * and is never less than one such body.
     */
    readonly inFlightBytesMax?: number;
    readonly logName: string;
    readonly http: HttpAdapterSettings;
    readonly controlUrl?: string | null;
    readonly peerUrls?: Readonly<Record<string, string>>;
  };
}

export function createMasterApp({ master, logger, stopping, metrics, settings }: MasterAppOptions): Koa {
  const { http, defaultWriteConcern, messageBytesMax, logName } = settings;
  const router = new Router();
  const { bodyBytesMax } = http;
  const budget = new BodyBudget(Math.max(bodyBytesMax, settings.inFlightBytesMax ?? 4 * bodyBytesMax));
  const { readersMax, waitMsMax, stalledMs } = { ...CLIENT_LIMITS, ...http.limits };
  const waits = new KindLimits(readersMax);
  const busy = new BusyPeriod(master);
  const limits = { messageBytesMax, bodyBytesMax, budget, stalledMs };
  addAppendRoute(router, { master, defaultWriteConcern, ...limits, hasGrants: http.grants !== undefined, busy });
  const isActive = (name: string): boolean | null => isConsumerActive(master, name);
  const forwarder = forwardToMaster({
    ...settings,
    leader: () => master.leadingElsewhere(),
    logId: () => ownLogId(master),
    stopping,
  });
  const reads = addReadingRoutes(router, {
    role: 'master',
    reader: master.reader,
    stopping,
    linearize: (ctx, kind) => (kind === 'default' ? confirmQuery(master, ctx, stopping) : confirmRead(master, ctx)),
    commitObstacle: () => commitObstacleOf(master),
    forward: forwarder?.takeUnconfirmed,
    isActive,
    ...http.limits,
  });
  addBackupRoute(router, {
    backups: master.backups,
    reader: master.reader,
    reads,
    linearize: (ctx) => waits.of('backups wait for a confirmation').within(() => confirmRead(master, ctx)),
    stopping,
  });
  addReplicationRoute(router, { master, defaultWriteConcern, waits, waitMsMax });
  addHistoryRoute(router, master);
  addWhatIfRoute(router, master);
  addLeaseRoutes(router, master, { bytesMax: bodyBytesMax, stalledMs });
  addTrimRoute(router, { master, waits, bounds: { bytesMax: bodyBytesMax, stalledMs } });
  addEraseRoutes(router, { master, waits, waitMsMax, stopping, bounds: { bytesMax: bodyBytesMax, stalledMs } });
  addMemberRoutes(router, { master, logName, waits, bounds: { bytesMax: bodyBytesMax, stalledMs } });
  const operations = () => operationsOf(logName);
  addConsoleRoutes(router, { self: master.node, report: () => master.report(), stopping, ...settings });
  addIndexRoute(router, 'master', operations);
  addProblemRoutes(router);
  addDocumentRoutes(router, 'master', operations, http.publicUrl);
  addProbeRoutes(router, () => master.readiness(), master.reader, 'master');
  if (metrics !== undefined) addMetricsRoute(router, metrics);
  router.get('/health', async (ctx) => {
    const exposure = await master.exposure();
    ctx.body = exposure === null ? master.health() : { ...master.health(), exposure };
  });
  return createHttpApp({
    logger,
    router,
    stopping,
    http,
    node: master,
    forward: forwarder?.take,
    onResponse: (ctx) => metrics?.requests.count(ctx),
  });
}

/** Loads the OpenAPI description on first use, because building its schemas would slow down the start. */
function operationsOf(logName: string): Operations {
  const { masterOperations } = require('./openapi/operations') as typeof import('./openapi/operations');
  return masterOperations(logName);
}
