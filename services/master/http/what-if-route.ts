/** Serves `GET /members/what-if`, which predicts whether the log would survive the loss of some nodes. */
import type Router from '@koa/router';
import { z } from 'zod';
import { invalidRequest, type RequestFault, sendProblem } from '#http/problem';
import { parseQuery, readsQuery, singleParameter } from '#http/query';
import { refusedProblem } from '../appends/answer';
import type { MasterPort } from '../ports';
import { atLeader } from './at-leader';

export const WHAT_IF_QUERY = z.strictObject({
  lose: singleParameter
    .transform((text) => text.split(',').map((name) => name.trim()))
    .describe('Names of the nodes, comma-separated; the master may be one.'),
});

/** Must be called before `addMemberRoutes`, whose `/members/:id` would otherwise match this path. */
export function addWhatIfRoute(
  router: Router,
  master: Pick<MasterPort, 'nodes' | 'whatIf' | 'leaderUrl' | 'reader'>,
): void {
  router.get(
    '/members/what-if',
    readsQuery(
      atLeader(master, (ctx) => {
        const query = parseQuery(WHAT_IF_QUERY, ctx.query);
        const faults = 'faults' in query ? query.faults : unknownNodes(query.data.lose, master.nodes());
        if ('faults' in query || faults.length > 0) return sendProblem(ctx, invalidRequest(faults));
        const found = master.whatIf(query.data.lose);
        if ('outcome' in found) return sendProblem(ctx, refusedProblem(found));
        ctx.body = found;
        return undefined;
      }),
    ),
  );
}

function unknownNodes(names: readonly string[], nodes: readonly string[]): readonly RequestFault[] {
  const unknown = names.filter((name) => !nodes.includes(name));
  const known = `its nodes are ${nodes.join(', ')}`;
  return unknown.map((name) => ({ path: 'lose', message: `"${name}" is not a node of this log; ${known}` }));
}
