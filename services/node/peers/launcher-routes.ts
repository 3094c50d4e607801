/**
 * Serves `POST /nodes/<id>/stop`, `/start`, `/pause` and `/resume`, which work if a launcher runs the nodes
 * (launcher.ts). Their body is always `{}`.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import type { JsonBodyReader } from '#http/body/json';
import { createSmallBodyReader } from '#http/body/small-json';
import { invalidRequest, PROBLEM_KINDS, type Problem, sendProblem } from '#http/problem';
import { requestFaults } from '#http/request-faults';
import { NODE_ACTIONS, type NodeAction } from '#process/launcher-api';
import type { Launcher } from './launcher';

const NOTHING = z.strictObject({}, { error: 'must be {}' });

const NO_LAUNCHER: Problem = {
  kind: PROBLEM_KINDS.notFound,
  detail: 'nodes cannot be stopped or started from here: CONTROL_URL is not set; npm start sets it',
};

interface LauncherParts {
  /** The launcher, or null if CONTROL_URL is not set. */
  readonly launcher: Launcher | null;
  /** The id of this node. */
  readonly self: string;
  readonly stalledMs: number;
}

export function addLauncherRoutes(router: Router, parts: LauncherParts): void {
  const readBody = createSmallBodyReader({ stalledMs: parts.stalledMs });
  for (const action of NODE_ACTIONS)
    router.post(`/nodes/:node/${action}`, (ctx) => performAction(ctx, action, { ...parts, readBody }));
}

async function performAction(
  ctx: Context,
  action: NodeAction,
  { launcher, self, readBody }: LauncherParts & { readonly readBody: JsonBodyReader },
): Promise<void> {
  const body = await readBody(ctx);
  if ('problem' in body) return sendProblem(ctx, body.problem);
  const nothing = NOTHING.safeParse(body.value);
  if (!nothing.success) return sendProblem(ctx, invalidRequest(requestFaults(nothing.error, NOTHING)));
  const { node = '' } = ctx.params;
  if (launcher === null) return sendProblem(ctx, NO_LAUNCHER);
  if (node === self && (action === 'stop' || action === 'pause')) {
    const message = `a node cannot ${action} itself: send the request to another node`;
    return sendProblem(ctx, invalidRequest([{ path: 'node', message }]));
  }
  const answer = await launcher.perform(node, action);
  if ('problem' in answer) return sendProblem(ctx, answer.problem);
  ctx.body = answer.node;
  return undefined;
}
