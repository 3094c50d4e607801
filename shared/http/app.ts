/**
 * Creates the Koa app that every service is built on, with what is the same for every request: a request id
 * on every response, problem details (RFC 9457) for every error, `Connection: close` while the server stops,
 * and a log line per request at debug level (at info it costs a fifth of the request rate).
 *
 * Paths and methods are the router's. A request that it leaves unanswered gets 404, or 405 with
 * `Allow` when the path exists.
 */

import { randomUUID } from 'node:crypto';
import type Router from '@koa/router';
import type { Layer } from '@koa/router';
import Koa, { type Context, type Middleware, type Next } from 'koa';
import type { Logger } from 'pino';
import type { AccessToken } from '#process/access-tokens';
import type { ServerCertificateFiles } from '#process/certificate-files';
import type { GrantsFile } from '#process/grants/file';
import { logEvent } from '#process/logger';
import { CLIENT_LIMITS, type ClientLimits } from '#process/node-settings';
import { systemErrorCode } from '#process/system-error';
import { basePathIn, enterBasePath, prefixLinkHeaders } from './base-path';
import { tokenGuard } from './bearer-token';
import { restOfBody } from './body/rest';
import { GrantGuard } from './grants/guard';
import { grantOf } from './grants/permit';
import { RefusalLog } from './grants/refusal-log';
import { type Address, hostGuard, isLoopback } from './known-host';
import { onClose } from './on-close';
import { PROBLEM_EVENT, PROBLEM_KINDS, type Problem, problemOf, sendProblem } from './problem';
import { isQueryReader, refuseQueries } from './query';
import { sendRefusal } from './refusal';
import { ResponseHeaders } from './response-headers';
import { textResponseOf, writeText } from './text-response';

/** The settings of a node that its HTTP adapter needs. Without `host` any `Host` is served. */
export interface HttpAdapterSettings extends Partial<Address> {
  readonly bodyBytesMax: number;
  /** Bearer tokens, of which every request except the probes must carry one. Left out: none. */
  readonly tokens?: readonly AccessToken[];
  /** Named callers, beside `tokens`. Left out: none. */
  readonly grants?: GrantsFile;
  /** Origins whose pages may call. Left out: none. */
  readonly corsOrigins?: readonly string[];
  /** Of this node's server; left out or null: it speaks plain HTTP. */
  readonly certificate?: ServerCertificateFiles | null;
  /** Left out: the defaults. */
  readonly limits?: ClientLimits;
  /** FORWARD_TO_MASTER. Left out: false. */
  readonly forwardsToMaster?: boolean;
}

/** Has another node answer a request that has passed the guard. Null: the app's own routes serve it. */
export type Forward = (ctx: Context) => { readonly route: string; readonly answered: Promise<void> } | null;

/** The service-specific parts of an app. */
interface HttpAppOptions {
  readonly logger: Logger;
  readonly router: Router;
  /** Aborts when the server stops taking requests. */
  readonly stopping: AbortSignal;
  /** Left out: no token, any `Host`, default limits. */
  readonly http?: HttpAdapterSettings;
  /** Left out: no request is forwarded. */
  readonly forward?: Forward | undefined;
  /** Called for each request when its response is decided, and before it is written. */
  readonly onResponse?: (ctx: Context) => void;
}

/**
 * Request ids that are adopted from the client. Other characters could forge a line in a log that
 * shows them.
 */
const REQUEST_ID_PATTERN = /^[A-Za-z0-9._:/+=@~-]{1,128}$/;
/** Per response. Koa adds most of the ten at which Node warns of a leak, and routes add theirs. */
const LISTENERS_MAX = 32;

/**
 * The app; `HttpServer.listen` serves it. An error that no handler caught is answered with 500 and
 * logged.
 */
export function createHttpApp(options: HttpAppOptions): Koa {
  const app = new Koa();
  const { logger, router, http } = options;
  app.on('error', (error: unknown, ctx?: Context) => logStreamError(logger, error, ctx));
  app.on(READER_STALLED, (ctx: Context) => logStalledReader(logger, ctx));
  const refusals = http?.grants && new RefusalLog(logger, GrantGuard.of(http.grants));
  if (refusals) app.on(PROBLEM_EVENT, (ctx: Context, problem: Problem) => refusals.record(ctx, problem));
  const { stalledMs } = http?.limits ?? CLIENT_LIMITS;
  const headers = new ResponseHeaders(http?.corsOrigins ?? []);
  const basePath = basePathIn(http?.publicUrl ?? null);
  const adapter: HttpAdapter = {
    ...options,
    basePath,
    headers,
    guard: guardOf(options),
    direct: { POST: directHandler(router, 'POST'), GET: directHandler(router, 'GET') },
    stalledMs,
  };
  app.use((ctx, next) => answer(adapter, ctx, next));
  app.use(refuseQueries(router));
  app.use(router.routes());
  return app;
}

/** What an app knows when it answers a request. */
interface HttpAdapter extends HttpAppOptions {
  readonly headers: ResponseHeaders;
  readonly basePath: string;
  readonly guard: Guard;
  /** The handlers of `/messages`, by method. */
  readonly direct: Readonly<Record<string, Middleware | undefined>>;
  readonly stalledMs: number;
}

/** Looks at a request before its handler does; null: let it pass. */
type Guard = (ctx: Context) => Problem | null;

/** What refuses a request before it is looked at: the token; without one, on loopback, the host. */
function guardOf(options: HttpAppOptions): Guard {
  const { http } = options;
  if (http?.tokens?.length) return tokenGuard(http.tokens, options, http.grants);
  if (http?.host !== undefined && isLoopback(http.host)) return hostGuard({ publicUrl: http.publicUrl ?? null });
  return () => null;
}

const APPEND_PATH = '/messages';
const APPEND_URL = /^\/messages(?:\?|$)/;

/**
 * A handler of `/messages`, the only path that bypasses the router, which tries every route and
 * composes a chain per request. Undefined: there is none, or middleware applies to it.
 */
function directHandler(router: Router, method: 'GET' | 'POST'): Middleware | undefined {
  const { route, pathAndMethod } = router.match(APPEND_PATH, method);
  const chain = pathAndMethod.flatMap(({ stack }) => stack);
  return route && chain.length === 1 && isQueryReader(chain[0] as Middleware) ? (chain[0] as Middleware) : undefined;
}

/** The id of this request, which its response carries as X-Request-Id. */
export function requestIdOf(ctx: Context): string {
  return ctx.state.requestId as string;
}

/** Sets the headers that every response has, for a response that Koa writes or that is a stream. */
export function setCommonHeaders(ctx: Context): void {
  const common = ctx.state.common as readonly string[];
  for (let at = 0; at < common.length; at += 2) ctx.append(common[at] ?? '', common[at + 1] ?? '');
  ctx.set('X-Request-Id', requestIdOf(ctx));
}

async function answer(adapter: HttpAdapter, ctx: Context, next: Next): Promise<void> {
  const { logger, basePath } = adapter;
  if (basePath !== '') enterBasePath(ctx, basePath, adapter.router);
  ctx.res.setMaxListeners(LISTENERS_MAX);
  ctx.state.requestId = requestIdFor(ctx);
  ctx.state.common = adapter.headers.for(ctx);
  if (logger.isLevelEnabled('debug')) logWhenDone(logger, ctx);
  try {
    await handle(adapter, ctx, next);
    if (textResponseOf(ctx) === undefined && ctx.body === undefined && ctx.status === 404) answerUnrouted(adapter, ctx);
  } catch (error) {
    answerError(logger, ctx, error);
  }
  adapter.onResponse?.(ctx);
  const rest = restOfBody(ctx.req);
  if (rest !== null) await rest;
  send(adapter, ctx);
}

function handle({ headers, guard, direct, forward }: HttpAdapter, ctx: Context, next: Next): unknown {
  if (headers.answerPreflight(ctx)) return undefined;
  const refusal = guard(ctx);
  if (refusal !== null) return sendRefusal(ctx, refusal);
  const forwarded = forward?.(ctx);
  if (forwarded) {
    nameRoute(ctx, forwarded.route);
    return forwarded.answered;
  }
  const handler = direct[ctx.method];
  if (handler === undefined || !APPEND_URL.test(ctx.url)) return next();
  nameRoute(ctx, APPEND_PATH);
  return handler(ctx, next);
}

/** As the router names the route that it found. */
function nameRoute(ctx: Context, route: string): void {
  (ctx as { _matchedRoute?: string | undefined })._matchedRoute = route;
}

/** Writes a text, or sets the headers of the body that Koa writes. A tail has sent its own. */
function send({ stopping, stalledMs, basePath }: HttpAdapter, ctx: Context): void {
  if (ctx.headerSent) return;
  if (basePath !== '') prefixLinkHeaders(ctx, basePath);
  if (stopping.aborted) ctx.set('Connection', 'close');
  const text = textResponseOf(ctx);
  if (text === undefined) setCommonHeaders(ctx);
  else writeText(ctx, text, requestIdOf(ctx), ctx.state.common as readonly string[]);
  if (text === undefined || ctx.res.writableLength > 0) cutOffStalled(ctx, stalledMs);
}

/**
 * Ends the connection of a client that takes nothing of what waits to be sent. Silence while nothing waits is
 * this node's own, which reads the log. The limit is the response's and not the connection's: the next
 * request on it may wait for long.
 */
function cutOffStalled(ctx: Context, stalledMs: number): void {
  const response = ctx.res;
  response.setTimeout(stalledMs, () => {
    if (response.writableLength > 0) {
      reportStalledReader(ctx);
      response.destroy();
    } else response.setTimeout(stalledMs);
  });
  response.prependOnceListener('finish', () => response.socket?.setTimeout(0));
}

const READER_STALLED = 'reader-stalled';

/** Logs that the client of this request is about to be cut off for taking nothing of its response. */
export function reportStalledReader(ctx: Context): void {
  ctx.app.emit(READER_STALLED, ctx);
}

function logStalledReader(logger: Logger, ctx: Context): void {
  const { remoteAddress: address, remotePort: port } = ctx.req.socket;
  logEvent(logger, 'warn', 'http.reader-cut-off', { address, port, ...factsOf(ctx) });
}

/** What every line about a request has. */
function factsOf(ctx: Context): object {
  return { method: ctx.method, path: ctx.path, requestId: requestIdOf(ctx), grant: grantOf(ctx)?.name ?? undefined };
}

function requestIdFor(ctx: Context): string {
  const theirs = ctx.req.headers['x-request-id'];
  return typeof theirs === 'string' && REQUEST_ID_PATTERN.test(theirs) ? theirs : randomUUID();
}

/** What people try for `/messages`, also below a prefix such as `/api`. */
const GUESSED_PATH = /\/(?:appends?|messages?|msgs?|entry|entries|events?|logs?|list|add|send|publish|write)\/?$/i;

/** What a request without a route may have meant; '' if nothing is likely, or this app serves no log. */
function hintFor(router: Router, path: string): string {
  if (!router.match(APPEND_PATH, 'GET').route) return '';
  if (/^\/faults\/?$/.test(path)) return '; GET and PUT /faults need a secondary with FAULT_INJECTION=true';
  return path === '/' || GUESSED_PATH.test(path) ? '; append with POST /messages, and read with GET /messages' : '';
}

function answerUnrouted({ router }: HttpAdapter, ctx: Context): void {
  const allowed = methodsAt(ctx);
  const hint = hintFor(router, ctx.path);
  if (allowed.length === 0) {
    sendProblem(ctx, { kind: PROBLEM_KINDS.notFound, detail: `there is nothing at ${ctx.path}${hint}` });
    return;
  }
  const allow = [...allowed, 'OPTIONS'].join(', ');
  if (ctx.method === 'OPTIONS') {
    ctx.set('Allow', allow);
    ctx.status = 204;
    return;
  }
  const detail = `${ctx.path} takes ${allow}, not ${ctx.method}${hint}`;
  sendProblem(ctx, { kind: PROBLEM_KINDS.methodNotAllowed, detail, headers: { Allow: allow } });
}

/** Methods of the routes at the request's path; empty when there is no such path. */
function methodsAt(ctx: Context): readonly string[] {
  const layers = (ctx as { matched?: readonly Layer[] }).matched ?? [];
  return [...new Set(layers.flatMap(({ methods }) => methods))].sort();
}

function answerError(logger: Logger, ctx: Context, error: unknown): void {
  const problem = problemOf(error);
  if (problem === null || problem.kind === PROBLEM_KINDS.internal) {
    logEvent(logger, 'error', 'http.request-failed', { err: error, ...factsOf(ctx) });
  }
  sendProblem(ctx, problem ?? INTERNAL);
}

const INTERNAL: Problem = {
  kind: PROBLEM_KINDS.internal,
  detail: 'internal error; see the process log of this node for the X-Request-Id of this response',
};

/**
 * Koa reports here errors after the response has begun. A client that left is logged at debug; any other
 * error has cut the response short. The body and the socket can both report the same error.
 */
function logStreamError(logger: Logger, error: unknown, ctx?: Context): void {
  if (ctx !== undefined) {
    if (ctx.state.loggedError === error) return;
    ctx.state.loggedError = error;
  }
  const facts = ctx === undefined ? {} : factsOf(ctx);
  const code = systemErrorCode(error);
  if (code !== undefined && CLIENT_LEFT.has(code)) logEvent(logger, 'debug', 'http.client-left', { ...facts, code });
  else logEvent(logger, 'error', 'http.answer-cut', { ...facts, err: error });
}

const CLIENT_LEFT = new Set(['ECONNRESET', 'EPIPE', 'ECONNABORTED', 'ERR_STREAM_PREMATURE_CLOSE']);

function logWhenDone(logger: Logger, ctx: Context): void {
  const startedAt = performance.now();
  const { path, res } = ctx;
  onClose(res, () => {
    const elapsedMs = Math.round((performance.now() - startedAt) * 10) / 10;
    logEvent(logger, 'debug', 'http.request-done', {
      ...factsOf(ctx),
      path,
      status: res.statusCode,
      elapsedMs,
      complete: res.writableFinished,
    });
  });
}
