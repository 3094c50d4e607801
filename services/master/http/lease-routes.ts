/**
 * Serves `PUT` and `DELETE /leases/:name`. A running consumer holds an advisory lease, by which its standby
 * instances know that they need not take over.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import { overloaded } from '#http/concurrency-limit';
import { permitLease } from '#http/grants/permit';
import { onlyAtMaster } from '#http/not-master';
import { invalidRequest, ProblemError, type RequestFault, sendProblem } from '#http/problem';
import { parseQuery, queryIn, readsQuery } from '#http/query';
import { parseBody, requestFaults } from '#http/request-faults';
import { streamNameFault } from '#protocol/stream';
import { refusedProblem } from '../appends/answer';
import { LEASE_MODES, LEASES_MAX, type LeaseTable } from '../leases/lease-table';
import type { MasterPort } from '../ports';

type Leasing = Pick<MasterPort, 'leases' | 'leaderUrl'>;

const HOLDER_RULE = 'must have 1 to 64 characters from A-Z a-z 0-9 _ -';
const HOLDER = z
  .string({ error: HOLDER_RULE })
  .regex(/^[\w-]{1,64}$/, HOLDER_RULE)
  .describe('Identifies the instance, for example by a random id.');

/** The body of `PUT /leases/:name`. */
export const LEASE = z.strictObject(
  {
    holder: HOLDER,
    mode: z
      .enum(LEASE_MODES, { error: 'must be claim, renew or take' })
      .describe(
        `\`take\` succeeds whoever has the lease. \`renew\` succeeds unless another holder has the lease. \`claim\` also fails while a new master cannot know that yet. In every mode, a new name is refused as \`overloaded\` while ${LEASES_MAX} leases are in use.`,
      ),
  },
  { error: 'must be a JSON object with holder and mode' },
);

export const RELEASE_QUERY = z.strictObject({ holder: HOLDER });

export function addLeaseRoutes(router: Router, master: Leasing, bounds: BodyBounds): void {
  const readBody = createSmallBodyReader(bounds);
  router.put('/leases/:name', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(LEASE, body.value);
    const { name = '' } = ctx.params;
    const faults = [...nameFaults(name), ...(request.success ? [] : requestFaults(request.error, LEASE))];
    if (!request.success || faults.length > 0) return sendProblem(ctx, invalidRequest(faults));
    permitLease(ctx, name);
    const verdict = tableOf(master, ctx).request(performance.now(), { name, ...request.data });
    if (verdict === 'full') return sendProblem(ctx, overloaded(`${LEASES_MAX} leases are in use already`));
    ctx.body = { granted: verdict === 'granted' };
    return undefined;
  });
  router.delete(
    '/leases/:name',
    readsQuery((ctx) => {
      const query = parseQuery(RELEASE_QUERY, queryIn(ctx));
      const { name = '' } = ctx.params;
      const faults = [...nameFaults(name), ...('faults' in query ? query.faults : [])];
      if ('faults' in query || faults.length > 0) return sendProblem(ctx, invalidRequest(faults));
      permitLease(ctx, name);
      ctx.body = { released: tableOf(master, ctx).release(performance.now(), { name, ...query.data }) };
      return undefined;
    }),
  );
}

/** Returns whether an instance of the consumer holds its lease, or null if this node cannot know. */
export function isConsumerActive(master: Leasing, name: string): boolean | null {
  const tableOrRefusal = master.leases();
  return 'outcome' in tableOrRefusal ? null : tableOrRefusal.isHeld(performance.now(), name);
}

function nameFaults(name: string): readonly RequestFault[] {
  const message = streamNameFault(name);
  return message === null ? [] : [{ path: 'name', message }];
}

/**
 * Returns the leases, which only the leading master has.
 * @throws ProblemError 307 on a standby that knows the leading master, and 503 on any other node that does
 * not lead
 */
function tableOf(master: Leasing, request: Pick<Context, 'url' | 'req'>): LeaseTable {
  const tableOrRefusal = master.leases();
  if (!('outcome' in tableOrRefusal)) return tableOrRefusal;
  const leader = master.leaderUrl();
  throw new ProblemError(leader === null ? refusedProblem(tableOrRefusal) : onlyAtMaster(leader, request));
}
