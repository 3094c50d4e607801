/**
 * Provides the security and CORS headers that the app adds to every response. They keep a browser from
 * guessing content types and from showing a response in a frame. They also let web pages of the origins in
 * CORS_ORIGINS read the response (https://fetch.spec.whatwg.org/#http-cors-protocol).
 *
 * The lists are built once for each origin, because building them for each request would slow down appends.
 * Strict-Transport-Security is not sent, because a browser would apply it to every port of the host.
 */
import type { Context } from 'koa';

/** A flat list of headers: name, value, name, value, and so on. */
type Headers = readonly string[];

/** The node's own pages add a second Content-Security-Policy. A browser enforces both policies. */
const SECURITY: Headers = ['X-Content-Type-Options', 'nosniff', 'Content-Security-Policy', "frame-ancestors 'none'"];

/**
 * The response headers that a page of another origin may read, in addition to the CORS-safelisted headers.
 */
const EXPOSED =
  'Rlog-Log, Rlog-Head, Rlog-Commit, Rlog-Epoch, Rlog-First, Rlog-Count, Rlog-Filters, Rlog-Position, Rlog-Next, Rlog-Incomplete, Rlog-Version, Rlog-Stale, Rlog-Role, Rlog-Master, Rlog-Token, Location, Link, Retry-After, X-Request-Id, ETag';
/** The request headers that a page of another origin may send, in addition to the CORS-safelisted headers. */
const ALLOWED =
  'Authorization, Content-Type, Idempotency-Key, If-None-Match, Last-Event-ID, Rlog-Holds, Rlog-Import, Rlog-Log, Rlog-Order, X-Request-Id, traceparent, tracestate';
const METHODS = 'GET, HEAD, POST, PUT, DELETE';
/**
 * The time for which a browser may cache a preflight response, in seconds. Chromium allows no more than this.
 */
const PREFLIGHT_VALID_S = '7200';

/** The value in CORS_ORIGINS that allows every origin. */
export const ANY_ORIGIN = '*';

/** Holds a prepared list of headers for each allowed origin, and one list for all other requests. */
export class ResponseHeaders {
  private readonly byOrigin: ReadonlyMap<string, Headers>;
  private readonly others: Headers;

  /**
   * @param allowedOrigins each is `https://host:port` or `ANY_ORIGIN`. An empty list turns CORS off.
   */
  constructor(allowedOrigins: readonly string[]) {
    const isAny = allowedOrigins.includes(ANY_ORIGIN);
    const origins = isAny ? [ANY_ORIGIN] : allowedOrigins;
    const varies = isAny || allowedOrigins.length === 0 ? [] : ['Vary', 'Origin'];
    const headersFor = (origin: string) => [
      ...SECURITY,
      ...varies,
      'Access-Control-Allow-Origin',
      origin,
      'Access-Control-Expose-Headers',
      EXPOSED,
    ];
    this.byOrigin = new Map(origins.map((origin) => [origin, headersFor(origin)]));
    this.others = this.byOrigin.get(ANY_ORIGIN) ?? [...SECURITY, ...varies];
  }

  /** Returns the headers for the response to a request, according to its `Origin`. */
  for({ req }: Context): Headers {
    const { origin } = req.headers;
    return origin === undefined ? this.others : (this.byOrigin.get(origin) ?? this.others);
  }

  /**
   * Answers a CORS preflight from an allowed origin, and returns whether the request was such a preflight. A
   * preflight carries no token, so the app calls this method before its guard. A preflight from any other
   * origin is left to be handled as an ordinary OPTIONS request.
   */
  answerPreflight(ctx: Context): boolean {
    if (ctx.req.method !== 'OPTIONS') return false;
    const { origin, 'access-control-request-method': method } = ctx.req.headers;
    if (origin === undefined || method === undefined) return false;
    if (!this.byOrigin.has(origin) && !this.byOrigin.has(ANY_ORIGIN)) return false;
    ctx.status = 204;
    ctx.set('Access-Control-Allow-Methods', METHODS);
    ctx.set('Access-Control-Allow-Headers', ALLOWED);
    ctx.set('Access-Control-Max-Age', PREFLIGHT_VALID_S);
    return true;
  }
}
