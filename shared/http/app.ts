/**
 * Creates the Koa app on which every service is built. The service supplies a router, and the app adds what
 * all requests have in common:
 *
 * - A guard checks the bearer token, or else `Host` and `Origin`, before any handler runs.
 * - A request that is meant for another log is refused (expected-log.ts).
 * - Every response has a request id, and has `Connection: close` while the server stops.
 * - Errors are answered with problem details (RFC 9457).
 * - Each request is logged at debug level. At info level that line would cost a fifth of the request rate.
 *
 * A request that no route answers gets 404. If its path has routes for other methods, it gets 405 with
 * `Allow`, or 204 if the method is OPTIONS.
 */

import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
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
import { originGuard } from './cross-origin';
import { enterLogPrefix, type LogHolder, wrongLog } from './expected-log';
import { GrantGuard } from './grants/guard';
import { grantOf } from './grants/permit';
import { RefusalLog } from './grants/refusal-log';
import { type Address, hostGuard } from './known-host';
import { onClose } from './on-close';
import { PROBLEM_EVENT, PROBLEM_KINDS, type Problem, problemOf, sendProblem } from './problem';
import { isQueryReader, refuseQueries } from './query';
import { sendRefusal } from './refusal';
import { ResponseHeaders } from './response-headers';
import { writeSlices } from './sliced-response';
import { cutOffStalled, READER_CUT_OFF } from './stalled-reader';
import { textResponseOf, writeText } from './text-response';
import { unreadHeaders } from './unread-headers';

/** The settings of a node that its HTTP adapter needs. Without `host`, the `Host` header is not checked. */
export interface HttpAdapterSettings extends Partial<Address> {
  readonly bodyBytesMax: number;
  /** The accepted bearer tokens (see bearer-token.ts). If there are none, requests need no token. */
  readonly tokens?: readonly AccessToken[];
  /** The named callers of GRANTS_FILE, whose tokens are accepted in addition to `tokens`. */
  readonly grants?: GrantsFile;
  /** The origins whose web pages may call this node (CORS). By default no other origin may. */
  readonly corsOrigins?: readonly string[];
  /** The certificate of this node's server. Without a certificate, the server speaks plain HTTP. */
  readonly certificate?: ServerCertificateFiles | null;
  /** The limits on clients. The default is `CLIENT_LIMITS`. */
  readonly limits?: ClientLimits;
  /** The setting FORWARD_TO_MASTER. The default is false. */
  readonly forwardsToMaster?: boolean;
}

/**
 * Forwards a request to another node, or returns null if the app's own routes serve the request. It is called
 * only after the guard has accepted the request. `route` is the template of the request's route, and
 * `answered` settles when the forwarding is done.
 */
export type Forward = (ctx: Context) => { readonly route: string; readonly answered: Promise<void> } | null;

/** The service-specific parts of an app. */
interface HttpAppOptions {
  readonly logger: Logger;
  readonly router: Router;
  /** Aborts when the server stops taking requests. */
  readonly stopping: AbortSignal;
  /** Without these settings, the app needs no token, accepts any `Host` and uses the default limits. */
  readonly http?: HttpAdapterSettings;
  /** The node whose log the app serves. Without it, requests are not checked for the log that they name. */
  readonly node?: LogHolder;
  /** Without this function, no request is forwarded. */
  readonly forward?: Forward | undefined;
  /** Called for each request after its handler has finished, and before the app writes the response. */
  readonly onResponse?: (ctx: Context) => void;
}

/**
 * The app adopts a client's X-Request-Id only if it matches this pattern. With other characters, a client
 * could forge a line in a log that shows the id.
 */
const REQUEST_ID_PATTERN = /^[A-Za-z0-9._:/+=@~-]{1,128}$/;
/**
 * The number of listeners on one response above which Node warns of a leak. Node's default of ten is too low:
 * Koa takes most of those, and routes add their own.
 */
const LISTENERS_MAX = 32;

/**
 * Creates the app, which `HttpServer.listen` then serves. An unexpected error in a handler is logged and
 * answered with 500.
 */
export function createHttpApp(options: HttpAppOptions): Koa {
  const app = new Koa();
  const { logger, router, http } = options;
  app.on('error', (error: unknown, ctx?: Context) => {
    logStreamError(logger, error, ctx);
    // If a streamed body fails before its first byte, Koa would answer with a bare 500, which is no problem
    // document and which no client retries.
    if (ctx?.body instanceof Readable) ctx.res.destroy();
  });
  app.on(READER_CUT_OFF, (ctx: Context) => logCutOff(logger, ctx));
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

/** The options of an app, and the parts that `createHttpApp` derives from them once for all requests. */
interface HttpAdapter extends HttpAppOptions {
  readonly headers: ResponseHeaders;
  readonly basePath: string;
  readonly guard: Guard;
  /** The handlers of `/messages` that are called without the router, by method (see `directHandler`). */
  readonly direct: Readonly<Record<string, Middleware | undefined>>;
  readonly stalledMs: number;
}

/**
 * Checks a request before its handler runs. Returns the problem with which to refuse the request, or null.
 */
type Guard = (ctx: Context) => Problem | null;

/**
 * Chooses the app's guard. A node with tokens checks only the bearer token, which a browser never adds by
 * itself. Any other node must keep out the web pages of other sites, so it checks `Origin` and `Host`. Mutual
 * TLS makes the second check needless, because the node's certificate does not fit a rebound name.
 */
function guardOf(options: HttpAppOptions): Guard {
  const { http } = options;
  if (http === undefined) return () => null;
  if (http.tokens?.length) return tokenGuard(http.tokens, options, http.grants);
  const { host, publicUrl = null, allowedHosts, certificate } = http;
  const checkOrigin = originGuard(http);
  if (host === undefined || certificate?.clientCa) return checkOrigin;
  const checkHost = hostGuard({ host, publicUrl, allowedHosts });
  return (ctx) => checkHost(ctx) ?? checkOrigin(ctx);
}

const MESSAGES_PATH = '/messages';
const MESSAGES_URL = /^\/messages(?:\?|$)/;

/**
 * Returns the handler of `/messages` for `method`, so that the app can call it directly. Only this hot path
 * bypasses the router, which tries every route and composes a middleware chain for each request.
 *
 * Returns undefined if there is no such route, or if the route has middleware that the bypass would skip. The
 * bypass also skips `refuseQueries`, so the handler must be marked as validating its own query.
 */
function directHandler(router: Router, method: 'GET' | 'POST'): Middleware | undefined {
  const { route, pathAndMethod } = router.match(MESSAGES_PATH, method);
  const chain = pathAndMethod.flatMap(({ stack }) => stack);
  return route && chain.length === 1 && isQueryReader(chain[0] as Middleware) ? (chain[0] as Middleware) : undefined;
}

/** Returns the id of the request, which its response carries as X-Request-Id. */
export function requestIdOf(ctx: Context): string {
  return ctx.state.requestId as string;
}

/**
 * Sets the headers that every response has. A response that Koa writes needs this call, and so does an event
 * stream that writes its own headers. A text response (text-response.ts) gets the same headers from
 * `writeText`.
 */
export function setCommonHeaders(ctx: Context): void {
  const common = ctx.state.commonHeaders as readonly string[];
  for (let at = 0; at < common.length; at += 2) ctx.append(common[at] ?? '', common[at + 1] ?? '');
  ctx.set('X-Request-Id', requestIdOf(ctx));
}

/** Runs a request from start to end, as the outermost middleware. `next` leads to the router. */
async function answer(adapter: HttpAdapter, ctx: Context, next: Next): Promise<void> {
  const { logger, basePath } = adapter;
  if (basePath !== '') enterBasePath(ctx, basePath, adapter.router);
  enterLogPrefix(ctx);
  ctx.res.setMaxListeners(LISTENERS_MAX);
  ctx.state.requestId = chooseRequestId(ctx);
  ctx.state.commonHeaders = adapter.headers.for(ctx);
  if (logger.isLevelEnabled('debug')) logWhenDone(logger, ctx);
  try {
    await handle(adapter, ctx, next);
    const isUnanswered = textResponseOf(ctx) === undefined && ctx.body === undefined && ctx.status === 404;
    if (isUnanswered) answerUnrouted(adapter, ctx);
  } catch (error) {
    answerError(logger, ctx, error);
  }
  adapter.onResponse?.(ctx);
  // If the connection closed while the client is still sending its body, the client could miss the response.
  const rest = restOfBody(ctx.req);
  if (rest !== null) await rest;
  send(adapter, ctx);
}

/** Answers a CORS preflight, or else refuses, forwards or routes the request. The result may be a promise. */
function handle({ headers, guard, direct, forward, node }: HttpAdapter, ctx: Context, next: Next): unknown {
  if (headers.answerPreflight(ctx)) return undefined;
  const refusal = guard(ctx) ?? (node === undefined ? null : wrongLog(ctx, node)) ?? unreadHeaders(ctx);
  if (refusal !== null) return sendRefusal(ctx, refusal);
  const forwarded = forward?.(ctx);
  if (forwarded) {
    nameRoute(ctx, forwarded.route);
    return forwarded.answered;
  }
  const handler = direct[ctx.method];
  if (handler === undefined || !MESSAGES_URL.test(ctx.url)) return next();
  nameRoute(ctx, MESSAGES_PATH);
  return handler(ctx, next);
}

/**
 * Records the route of a request that bypasses the router, in the field that the router would set. The
 * request metrics read that field.
 */
function nameRoute(ctx: Context, route: string): void {
  (ctx as { _matchedRoute?: string | undefined })._matchedRoute = route;
}

/**
 * Writes a text response or a sliced one, or else sets the headers for the body that Koa is about to write.
 * Does nothing if the handler has already sent the headers, as a tail does.
 */
function send({ stopping, stalledMs, basePath }: HttpAdapter, ctx: Context): void {
  if (ctx.headerSent) return;
  if (basePath !== '') prefixLinkHeaders(ctx, basePath);
  if (stopping.aborted) ctx.set('Connection', 'close');
  const text = textResponseOf(ctx);
  if (text === undefined) setCommonHeaders(ctx);
  else writeText(ctx, text, requestIdOf(ctx), ctx.state.commonHeaders as readonly string[]);
  // A text response needs no stall timer if none of its bytes are still buffered.
  if (text === undefined || ctx.res.writableLength > 0) cutOffStalled(ctx, stalledMs);
  writeSlices(ctx);
}

function logCutOff(logger: Logger, ctx: Context): void {
  const { remoteAddress: address, remotePort: port } = ctx.req.socket;
  logEvent(logger, 'warn', 'http.reader-cut-off', { cause: 'stalled', address, port, ...logFieldsOf(ctx) });
}

/** Returns the fields that identify a request in a log line. */
function logFieldsOf(ctx: Context): object {
  return { method: ctx.method, path: ctx.path, requestId: requestIdOf(ctx), grant: grantOf(ctx)?.name ?? undefined };
}

/**
 * Chooses the id of a new request: the client's X-Request-Id if it is acceptable, and otherwise a random id.
 */
function chooseRequestId(ctx: Context): string {
  const givenId = ctx.req.headers['x-request-id'];
  return typeof givenId === 'string' && REQUEST_ID_PATTERN.test(givenId) ? givenId : randomUUID();
}

/** Matches the paths that people guess instead of `/messages`, also below a prefix such as `/api`. */
const GUESSED_PATH = /\/(?:appends?|messages?|msgs?|entry|entries|events?|logs?|list|add|send|publish|write)\/?$/i;

/**
 * Returns a hint at the route that the client may have meant, to be appended to the problem's `detail`.
 * Returns '' if no route is likely, or if this app serves no log.
 */
function hintFor(router: Router, path: string): string {
  if (!router.match(MESSAGES_PATH, 'GET').route) return '';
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

/** Returns the methods of the routes at the request's path, or an empty list if no route has that path. */
function methodsAt(ctx: Context): readonly string[] {
  const layers = (ctx as { matched?: readonly Layer[] }).matched ?? [];
  return [...new Set(layers.flatMap(({ methods }) => methods))].sort();
}

function answerError(logger: Logger, ctx: Context, error: unknown): void {
  const problem = problemOf(error);
  if (problem === null || problem.kind === PROBLEM_KINDS.internal) {
    logEvent(logger, 'error', 'http.request-failed', { err: error, ...logFieldsOf(ctx) });
  }
  sendProblem(ctx, problem ?? INTERNAL);
}

const INTERNAL: Problem = {
  kind: PROBLEM_KINDS.internal,
  detail: 'internal error; see the process log of this node for the X-Request-Id of this response',
};

/**
 * Logs an error that Koa reports after the response has begun. A client that has left is logged at debug
 * level. Any other error has cut the response short, and is logged as an error.
 */
function logStreamError(logger: Logger, error: unknown, ctx?: Context): void {
  if (ctx !== undefined) {
    // The body stream and the socket can both report the same error.
    if (ctx.state.loggedError === error) return;
    ctx.state.loggedError = error;
  }
  const facts = ctx === undefined ? {} : logFieldsOf(ctx);
  const code = systemErrorCode(error);
  if (code !== undefined && CLIENT_LEFT_CODES.has(code))
    logEvent(logger, 'debug', 'http.client-left', { ...facts, code });
  else logEvent(logger, 'error', 'http.answer-cut', { ...facts, err: error });
}

const CLIENT_LEFT_CODES = new Set(['ECONNRESET', 'EPIPE', 'ECONNABORTED', 'ERR_STREAM_PREMATURE_CLOSE']);

function logWhenDone(logger: Logger, ctx: Context): void {
  const startedAt = performance.now();
  const { path, res } = ctx;
  onClose(res, () => {
    const elapsedMs = Math.round((performance.now() - startedAt) * 10) / 10;
    logEvent(logger, 'debug', 'http.request-done', {
      ...logFieldsOf(ctx),
      path,
      status: res.statusCode,
      elapsedMs,
      complete: res.writableFinished,
    });
  });
}
