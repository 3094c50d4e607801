/**
 * Protects a node against cross-site request forgery, by refusing (403) a POST that a web page of another
 * origin can send without a CORS preflight.
 *
 * A browser asks the node before it sends a page's PUT, DELETE or JSON, and the node agrees only for
 * CORS_ORIGINS (response-headers.ts). But it sends a form, a beacon or an empty POST at once, together with
 * the user's client certificate. The page cannot read the response, but `POST /members/transfer`, for
 * example, would have had its effect. The guard covers all routes, so that a new route is safe too.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Context } from 'koa';
import { PROBLEM_KINDS, type Problem } from './problem';
import { ANY_ORIGIN } from './response-headers';

/**
 * Matches the JSON and NDJSON types, which always need a preflight. Such a request passes whatever its
 * origin, because a proxy that rewrites `Host` makes the node's own console look foreign.
 */
const NEEDS_PREFLIGHT = /^application\/[\w.+-]*json/i;

interface Origins {
  readonly publicUrl?: string | null;
  readonly corsOrigins?: readonly string[];
}

/** Creates the guard. It accepts the node's own pages, CORS_ORIGINS, and every client that is no browser. */
export function originGuard({ publicUrl, corsOrigins = [] }: Origins): (ctx: Context) => Problem | null {
  if (corsOrigins.includes(ANY_ORIGIN)) return () => null;
  const trusted = new Set(publicUrl ? [...corsOrigins, new URL(publicUrl).origin] : corsOrigins);
  return ({ req: { method, headers } }) => {
    if (method !== 'POST' || !isFromOtherOrigin(headers)) return null;
    const { origin = 'null', 'content-type': contentType = '' } = headers;
    if (trusted.has(origin) || NEEDS_PREFLIGHT.test(contentType)) return null;
    const detail = `a web page of the origin ${origin} may not change this node; to allow that, add the origin to CORS_ORIGINS`;
    return { kind: PROBLEM_KINDS.crossOrigin, detail };
  };
}

/**
 * Returns whether a browser has sent the request for a page of another origin. Browsers send `Sec-Fetch-Site`
 * only to HTTPS and loopback addresses, but they add `Origin` to every POST.
 */
function isFromOtherOrigin({ 'sec-fetch-site': site, origin, host }: IncomingHttpHeaders): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  return origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`;
}
