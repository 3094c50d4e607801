/** Lists the requests that only the master serves. Another node redirects or forwards them. */
import Router from '@koa/router';
import type { Context } from 'koa';
import { isTrue, queryIn } from '#http/query';

/** The master's routes, by method. */
export const MASTER_ROUTES = {
  get: ['/members', '/members/:id', '/messages/:seq/replication', '/messages/:seq/history'],
  post: ['/messages', '/members', '/members/force', '/members/transfer', '/log/trim', '/log/upgrade'],
  put: ['/leases/:name'],
  delete: ['/members/:id', '/leases/:name'],
} as const;

/** Every node serves these, unless they are asked with `linearizable=true`. */
const READS = ['/messages', '/stream-pages', '/streams', '/streams/:name', '/consumers', '/backup'];

const always = matcherOf(MASTER_ROUTES);
const ifLinearizable = matcherOf({ get: READS });

/** The route of a request that only the master serves; null for any other request. */
export function masterRouteOf(ctx: Context): string | null {
  const read = ifLinearizable(ctx);
  if (read === null) return always(ctx);
  const { linearizable } = queryIn(ctx);
  return linearizable !== undefined && isTrue.safeParse(linearizable).data === true ? read : null;
}

/** A router of their own matches paths exactly as that of the app does. */
function matcherOf(routes: Readonly<Record<string, readonly string[]>>): (ctx: Context) => string | null {
  const router = new Router();
  for (const [method, paths] of Object.entries(routes))
    for (const path of paths) router.register(path, [method], () => undefined);
  return ({ path, method }) => router.match(path, method).pathAndMethod[0]?.path.toString() ?? null;
}
