/** Serves `POST /log/upgrade`, which upgrades a log from format 2 to format 3. */
import type Router from '@koa/router';
import { z } from 'zod';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import type { ConcurrencyLimit } from '#http/concurrency-limit';
import { invalidRequest, PROBLEM_KINDS, type Problem, sendProblem } from '#http/problem';
import { parseBody, requestFaults } from '#http/request-faults';
import { refusedProblem } from '../appends/answer';
import type { Upgrade } from '../core/events';
import type { MasterPort } from '../ports';
import { describeUnableMembers } from './unable-members';

/** The body of `POST /log/upgrade`, and of its response. */
export const UPGRADE = z.strictObject(
  { format: z.literal(3, { error: 'must be 3, the newest format of this release' }).describe('The new format.') },
  { error: 'must be the JSON object {"format": 3}' },
);

export function addUpgradeRoute(
  router: Router,
  {
    master,
    waits,
    bounds,
  }: { readonly master: MasterPort; readonly waits: ConcurrencyLimit; readonly bounds: BodyBounds },
): void {
  const readBody = createSmallBodyReader(bounds);
  router.post('/log/upgrade', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(UPGRADE, body.value);
    if (!request.success) return sendProblem(ctx, invalidRequest(requestFaults(request.error, UPGRADE)));
    const upgrade = await waits.within(() => master.upgrade());
    if (upgrade.outcome === 'done') ctx.body = request.data;
    else sendProblem(ctx, problemOf(upgrade, master));
    return undefined;
  });
}

function problemOf(upgrade: Exclude<Upgrade, { readonly outcome: 'done' }>, master: MasterPort): Problem {
  if (upgrade.outcome === 'refused') return refusedProblem(upgrade);
  const { nodes } = upgrade;
  const params = { feature: 'format 3', requirement: 'Every member must run this release' };
  const detail = `${describeUnableMembers(nodes, master, params)}. The log is unchanged`;
  return { kind: PROBLEM_KINDS.notUpgradable, detail, members: { nodes } };
}
