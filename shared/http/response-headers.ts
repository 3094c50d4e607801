/**
 * The headers that every response has, whatever it answers: they keep a browser from guessing at content
 * types and from showing a response in a frame, and they let the pages of chosen origins read it (CORS,
 * https://fetch.spec.whatwg.org/#http-cors-protocol).
 *
 * They are made once for each origin, because an append has no time for them. There is no
 * Strict-Transport-Security: a browser would apply it to every port of the host.
 */
import type { Context } from 'koa';

/** Names and values in turn. */
type Headers = readonly string[];

/** A page of this node adds its own policy, and the two hold together. */
const SECURITY: Headers = ['X-Content-Type-Options', 'nosniff', 'Content-Security-Policy', "frame-ancestors 'none'"];

/** What a page may read, beside what every page may. */
const EXPOSED =
  'Rlog-Log, Rlog-Head, Rlog-Commit, Rlog-Epoch, Rlog-First, Rlog-Count, Rlog-Filters, Rlog-Position, Rlog-Next, Rlog-Incomplete, Rlog-Version, Rlog-Stale, Rlog-Role, Rlog-Master, Rlog-Token, Location, Link, Retry-After, X-Request-Id, ETag';
/** What a page may send, beside what every page may. */
const ALLOWED =
  'Authorization, Content-Type, Idempotency-Key, If-None-Match, Last-Event-ID, Rlog-Holds, Rlog-Import, Rlog-Order, X-Request-Id, traceparent, tracestate';
const METHODS = 'GET, HEAD, POST, PUT, DELETE';
/** Browsers keep the response to a preflight for two hours at most. */
const PREFLIGHT_VALID_S = '7200';

/** CORS_ORIGINS may name any origin by this. */
export const ANY_ORIGIN = '*';

/** Knows the headers for each origin. */
export class ResponseHeaders {
  private readonly ofPages: ReadonlyMap<string, Headers>;
  private readonly others: Headers;

  /** @param named whose pages may call: `https://host:port`, or `ANY_ORIGIN`; none: no other origin's */
  constructor(named: readonly string[]) {
    const isAny = named.includes(ANY_ORIGIN);
    const origins = isAny ? [ANY_ORIGIN] : named;
    const varies = isAny || named.length === 0 ? [] : ['Vary', 'Origin'];
    const forPage = (origin: string) => [
      ...SECURITY,
      ...varies,
      'Access-Control-Allow-Origin',
      origin,
      'Access-Control-Expose-Headers',
      EXPOSED,
    ];
    this.ofPages = new Map(origins.map((origin) => [origin, forPage(origin)]));
    this.others = this.ofPages.get(ANY_ORIGIN) ?? [...SECURITY, ...varies];
  }

  /** The headers for the response to a request. */
  for({ req }: Context): Headers {
    const { origin } = req.headers;
    return origin === undefined ? this.others : (this.ofPages.get(origin) ?? this.others);
  }

  /**
   * Answers a browser that asks whether a page may send a request, and returns whether it did. The
   * question has no token, so it comes before any guard. For a page that may not call it is an
   * ordinary OPTIONS.
   */
  answerPreflight(ctx: Context): boolean {
    if (ctx.req.method !== 'OPTIONS') return false;
    const { origin, 'access-control-request-method': method } = ctx.req.headers;
    if (origin === undefined || method === undefined) return false;
    if (!this.ofPages.has(origin) && !this.ofPages.has(ANY_ORIGIN)) return false;
    ctx.status = 204;
    ctx.set('Access-Control-Allow-Methods', METHODS);
    ctx.set('Access-Control-Allow-Headers', ALLOWED);
    ctx.set('Access-Control-Max-Age', PREFLIGHT_VALID_S);
    return true;
  }
}
