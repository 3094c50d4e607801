/**
 * Answers the requests that only the master can serve. A secondary redirects them to the same path at the
 * master (307), so a client that follows redirects can use any node. While it hears no master, it answers 503
 * and the client should retry. In both cases the request has had no effect.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import { onlyAtMaster } from '#http/not-master';
import type { Operations } from '#http/openapi/operation';
import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { readsQuery } from '#http/query';
import { sendRefusal } from '#http/refusal';
import { MASTER_ROUTES } from '#node/peers/master-only';
import { nodeLabel } from '#protocol/node-label';
import type { SecondaryHealth } from '../health-schema';
import type { SecondaryPort } from './ports';

/** The `Retry-After` while no master is heard, in seconds. An election takes about that long. */
const RETRY_AFTER_S = 1;

type Follower = Pick<SecondaryPort, 'masterUrl' | 'health'>;

const PATH_PARAMS = {
  id: z.string().describe('Node id.'),
  name: z.string().describe('The name of the lease.'),
  seq: z.string().describe('Seq of the entry.'),
};

const HOLDER = z.object({ holder: z.string().describe('The holder of the lease.') });

/** Describes the routes for `GET /openapi.json`. */
export const REDIRECTED_OPERATIONS: Operations = Object.fromEntries(
  Object.entries(MASTER_ROUTES).flatMap(([method, paths]) =>
    paths.map((path) => {
      const param = /:(id|name|seq)/.exec(path)?.[1] as keyof typeof PATH_PARAMS | undefined;
      const releasesLease = method === 'delete' && param === 'name';
      const operation = {
        summary: 'Served by the master only',
        description: 'Redirects to the master.',
        ...(param === undefined ? {} : { path: z.object({ [param]: PATH_PARAMS[param] }) }),
        ...(releasesLease && { query: HOLDER }),
        ...((method === 'post' || method === 'put') && { body: { 'application/json': z.looseObject({}) } }),
        responses: {},
        problems: [PROBLEM_KINDS.notMaster, PROBLEM_KINDS.noMaster],
      };
      return [`${method.toUpperCase()} ${path}`, operation];
    }),
  ),
);

export function addMasterRoutes(router: Router, secondary: Follower): void {
  // `readsQuery` exempts these routes from the refusal of unknown query parameters, which the master checks.
  const redirect = readsQuery((ctx: Context) => sendRefusal(ctx, masterOrNone(secondary, ctx)));
  for (const path of MASTER_ROUTES.get) router.get(path, redirect);
  for (const path of MASTER_ROUTES.post) router.post(path, redirect);
  for (const path of MASTER_ROUTES.put) router.put(path, redirect);
  for (const path of MASTER_ROUTES.delete) router.delete(path, redirect);
}

/** Returns the problem for a request that only the master can serve: a redirect, or 503. */
export function masterOrNone(secondary: Follower, request: Pick<Context, 'url' | 'req'>): Problem {
  const master = secondary.masterUrl();
  if (master !== null) return onlyAtMaster(master, request);
  const detail = `this node is a secondary and has no contact with a master: ${causeAndAdvice(secondary.health())}`;
  const headers = { 'Retry-After': String(RETRY_AFTER_S) };
  return { kind: PROBLEM_KINDS.noMaster, detail, members: { stored: false }, headers };
}

/** A fault of the broker silences the master too, so it is named first. */
function causeAndAdvice({ broker, lastMaster }: SecondaryHealth): string {
  if (broker.blocked) return "the broker's memory or disk alarm is on. Retry once it has ended";
  if (!broker.connected)
    return `it has no connection to the broker${broker.trouble === undefined ? '' : ` (${broker.trouble})`}. Retry, or ask another node`;
  const advice = 'once one is back or elected, which needs a majority of the voters';
  return lastMaster === undefined
    ? `retry ${advice}`
    : `${nodeLabel(lastMaster)} has led last, and is silent. Retry ${advice}`;
}
