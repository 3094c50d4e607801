/**
 * Counts the HTTP requests of a node by method, by the pattern of their route and by status. Paths
 * are never labels, so clients cannot make new series without a bound.
 */
import type { Layer } from '@koa/router';
import type { Context } from 'koa';
import { textResponseOf } from '#http/text-response';
import type { Series } from './catalogue';

/** The `route` label for a request whose path does not exist, or that was refused before it was routed. */
const NO_ROUTE = 'none';
/** The status for a request whose client left before the response. nginx uses the same code. */
const CLIENT_LEFT = 499;

type ByStatus = Map<number, number>;

/** The requests of one process. */
export class RequestCounts {
  /**
   * The counts by route, then by method. The methods are bounded too, because Node's parser accepts only a
   * few dozen.
   */
  private readonly routes = new Map<string, Map<string, ByStatus>>();

  /** Called for each request when its response is decided, and before the response is written. */
  count(ctx: Context): void {
    const counts = this.countsOf(routeOf(ctx), ctx.method);
    const status = statusOf(ctx);
    counts.set(status, (counts.get(status) ?? 0) + 1);
  }

  get series(): readonly Series<'rlog_http_requests_total'>[] {
    const all: Series<'rlog_http_requests_total'>[] = [];
    for (const [route, methods] of this.routes)
      for (const [method, counts] of methods)
        for (const [code, value] of counts) all.push({ labels: { method, route, code: String(code) }, value });
    return all;
  }

  private countsOf(route: string, method: string): ByStatus {
    const methods = this.routes.get(route) ?? new Map<string, ByStatus>();
    const counts = methods.get(method) ?? new Map<number, number>();
    if (counts.size > 0) return counts;
    this.routes.set(route, methods);
    methods.set(method, counts);
    return counts;
  }
}

/**
 * Returns the pattern of the request's route. The router sets `_matchedRoute` only if a route accepts the
 * method. `matched` lists the routes at the path for any method.
 */
function routeOf(ctx: Context): string {
  const { _matchedRoute: route, matched } = ctx as { _matchedRoute?: string | RegExp; matched?: readonly Layer[] };
  return String(route ?? matched?.[0]?.path ?? NO_ROUTE);
}

function statusOf(ctx: Context): number {
  if (!ctx.headerSent && ctx.res.closed) return CLIENT_LEFT;
  // A response from `respondWithText` bypasses Koa, so its status is not in `ctx.status`.
  return textResponseOf(ctx)?.status ?? ctx.status;
}
