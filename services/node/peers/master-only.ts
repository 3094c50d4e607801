/** Lists the requests that only the master serves. Another node redirects or forwards them. */
import Router from '@koa/router';
import type { Context } from 'koa';
import { booleanParameter, queryIn } from '#http/query';

/** The master's routes, by method. */
export const MASTER_ROUTES = {
  get: ['/members', '/members/:id', '/messages/:seq/replication', '/messages/:seq/history', '/log/erase'],
  post: ['/messages', '/members', '/members/force', '/members/transfer', '/log/trim', '/log/erase'],
  put: ['/leases/:name'],
  delete: ['/members/:id', '/leases/:name'],
} as const;

/** Every node serves these reads, unless the request has `linearizable=true`. */
const MASTER_READS = ['/consumers', '/backup'];
/** A secondary serves these reads even with `linearizable=true`, if its master confirms them. */
const READS = ['/messages', '/stream-pages', '/streams', '/streams/:name'];

const always = matcherOf(MASTER_ROUTES);

/** Returns the route pattern of a read that can be linearizable, and null for any other request. */
export const readRouteOf: (ctx: Context) => string | null = matcherOf({ get: [...READS, ...MASTER_READS] });

/**
 * Returns the route pattern of a request that only the master serves, and null for any other request.
 * @param servesReads whether this node serves linearizable reads itself
 */
export function masterRouteOf(ctx: Context, servesReads: boolean): string | null {
  const read = readRouteOf(ctx);
  if (read === null) return always(ctx);
  if (servesReads && READS.includes(read)) return null;
  const { linearizable } = queryIn(ctx);
  return linearizable !== undefined && booleanParameter.safeParse(linearizable).data === true ? read : null;
}

/**
 * Returns a function that finds a request's route among `routes`. It uses a real router, so that paths match
 * exactly as they do in the app.
 */
function matcherOf(routes: Readonly<Record<string, readonly string[]>>): (ctx: Context) => string | null {
  const router = new Router();
  for (const [method, paths] of Object.entries(routes))
    for (const path of paths) router.register(path, [method], () => undefined);
  return ({ path, method }) => router.match(path, method).pathAndMethod[0]?.path.toString() ?? null;
}
