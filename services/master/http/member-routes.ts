/**
 * Serves `/members`. These routes list, admit and remove members, transfer the leadership, and force a new
 * configuration when a majority of the voters is lost.
 *
 * A force loses the entries that only the lost voters had. It is therefore never automatic, and the request
 * must name the log, or say "new" to begin one.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import type { KindLimits } from '#http/concurrency-limit';
import { invalidRequest, PROBLEM_KINDS, type Problem, type ProblemKind, sendProblem } from '#http/problem';
import { parseBody, requestFaults } from '#http/request-faults';
import { NAME_PATTERN } from '#protocol/topology';
import { refusedProblem } from '../appends/answer';
import type { ForcePlan, ForceRefusal } from '../core/election/force';
import type { MemberChange } from '../core/events';
import type { MasterPort } from '../ports';
import { atLeader } from './at-leader';

const FORCE_REFUSALS: Readonly<Record<ForceRefusal, ProblemKind>> = {
  'not-recovering': PROBLEM_KINDS.notRecovering,
  standby: PROBLEM_KINDS.standby,
  'nothing-to-force': PROBLEM_KINDS.nothingToForce,
  ambiguous: PROBLEM_KINDS.ambiguous,
  'log-exists': PROBLEM_KINDS.logExists,
  'plan-changed': PROBLEM_KINDS.planChanged,
};

/** The `Retry-After`, in seconds, for a force that is still being prepared. */
const FORCE_RETRY_AFTER_S = 1;

interface MemberRoutesOptions {
  readonly master: MasterPort;
  readonly logName: string;
  /** Limits the requests that wait for a change to be committed. */
  readonly waits: KindLimits;
  /** The limits for reading a body. `createSmallBodyReader` lowers the size limit further. */
  readonly bounds: BodyBounds;
}

export function addMemberRoutes(router: Router, options: MemberRoutesOptions): void {
  const { master, waits, bounds } = options;
  router.get(
    '/members',
    atLeader(master, (ctx) => {
      ctx.body = master.members();
    }),
  );
  const sendMember = atLeader(master, (ctx) => {
    const member = master.members().find(({ id }) => id === ctx.params.id);
    if (member === undefined) sendProblem(ctx, noMember(ctx.params.id ?? ''));
    else ctx.body = member;
  });
  // `/members/force` matches this pattern too, but has a route of its own.
  router.get('/members/:id', (ctx, next) => (ctx.params.id === 'force' ? next() : sendMember(ctx)));
  router.delete('/members/:id', async (ctx) => {
    const id = ctx.params.id ?? '';
    const change = await waits.of('removals wait').within(() => master.removeMember(id));
    if (change.outcome === 'done') ctx.status = 204;
    else sendUnchanged(ctx, id, change);
  });
  const readBody = createSmallBodyReader(bounds);
  addAdmitRoute(router, options, readBody);
  addTransferRoute(router, options, readBody);
  addForceRoutes(router, options, readBody);
}

type BodyReader = ReturnType<typeof createSmallBodyReader>;

/** The body of `POST /members`. */
export const ADMIT = z.strictObject(
  { id: z.string({ error: 'must be a string' }).regex(NAME_PATTERN, 'must be 1 to 64 letters, digits, "-" or "_"') },
  { error: 'must be a JSON object with the id of a node' },
);

function addAdmitRoute(router: Router, { master, waits }: MemberRoutesOptions, readBody: BodyReader): void {
  router.post('/members', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(ADMIT, body.value);
    if (!request.success) return sendProblem(ctx, invalidRequest(requestFaults(request.error, ADMIT)));
    const { id } = request.data;
    const change = await waits.of('admissions wait').within(() => master.admitMember(id));
    if (change.outcome !== 'done') return sendUnchanged(ctx, id, change);
    ctx.status = change.isNew ? 201 : 200;
    ctx.set('Location', `/members/${id}`);
    ctx.body = master.members().find((member) => member.id === id) ?? { id };
    return undefined;
  });
}

/** The body of `POST /members/transfer`. */
export const TRANSFER = z.strictObject({ to: ADMIT.shape.id.exactOptional() }, { error: 'must be a JSON object' });

function addTransferRoute(router: Router, { master, waits }: MemberRoutesOptions, readBody: BodyReader): void {
  router.post('/members/transfer', async (ctx) => {
    // Without a body, the most up-to-date node takes over. A chunked body has no `Content-Length`, so
    // `Transfer-Encoding` is checked too.
    const hasBody = Number(ctx.get('Content-Length')) > 0 || ctx.get('Transfer-Encoding') !== '';
    const body = hasBody ? await readBody(ctx) : { value: {} };
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(TRANSFER, body.value);
    if (!request.success) return sendProblem(ctx, invalidRequest(requestFaults(request.error, TRANSFER)));
    const change = await waits.of('transfers wait').within(() => master.transfer(request.data.to ?? null));
    if (change.outcome === 'refused') return sendProblem(ctx, refusedProblem(change));
    const leader = change.outcome === 'done' ? change : master.report().leader;
    // A transfer to the master itself changes nothing, and counts as a success.
    const leadsAlready = request.data.to === master.node && leader?.node === master.node;
    if (change.outcome === 'impossible' && !leadsAlready)
      return sendProblem(ctx, { kind: PROBLEM_KINDS.noSuccessor, detail: change.detail });
    ctx.body = { master: leader?.node, url: leader?.httpUrl };
    return undefined;
  });
}

/** Sends the problem for a member change that was not made. */
function sendUnchanged(ctx: Context, id: string, change: Exclude<MemberChange, { readonly outcome: 'done' }>): void {
  if (change.outcome === 'refused') sendProblem(ctx, refusedProblem(change));
  else if (change.outcome === 'unknown') sendProblem(ctx, noMember(id));
  else if (change.outcome === 'superseded')
    sendProblem(ctx, {
      kind: PROBLEM_KINDS.superseded,
      detail: `a concurrent request asked for the opposite change for ${id}`,
    });
  else sendProblem(ctx, { kind: PROBLEM_KINDS.ownNode, detail: `${id} leads this log: transfer the leadership first` });
}

function noMember(id: string): Problem {
  return { kind: PROBLEM_KINDS.notFound, detail: `"${id}" is not a member of this log` };
}

/** Returns the schema of the body of `POST /members/force`, which must name this log or "new". */
export function forceBody(logName: string) {
  const error = `must be the name of this log, ${logName}, or "new" where there is no log`;
  const plan = z
    .string({ error: 'must be a string' })
    .exactOptional()
    .describe('The `plan` of `GET /members/force`. Nothing is forced if the plan has changed since.');
  const dryRun = z
    .boolean({ error: 'must be true or false' })
    .exactOptional()
    .describe('Change nothing, and answer as `GET /members/force` does.');
  return z.strictObject(
    { log: z.literal([logName, 'new'], { error }), plan, dryRun },
    { error: 'must be a JSON object' },
  );
}

function addForceRoutes(router: Router, { master, logName, waits }: MemberRoutesOptions, readBody: BodyReader): void {
  const schema = forceBody(logName);
  const sendPlans = async (ctx: Context): Promise<void> => {
    const [bestLogPlan, newLogPlan] = await Promise.all([master.forcePlan('best'), master.forcePlan('new')]);
    ctx.body = { log: logName, ...bestLogPlan, new: newLogPlan };
  };
  router.get('/members/force', sendPlans);
  router.post('/members/force', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(schema, body.value);
    if (!request.success) return sendProblem(ctx, invalidRequest(requestFaults(request.error, schema)));
    const { log, plan, dryRun } = request.data;
    if (dryRun === true) return sendPlans(ctx);
    sendForced(
      ctx,
      await waits.of('forces wait').within(() => master.force(log === logName ? 'best' : 'new', plan)),
      log,
    );
    return undefined;
  });
}

function sendForced(ctx: Context, plan: ForcePlan, log: string): void {
  if (plan.state === 'ready') {
    ctx.status = 202;
    ctx.body = { forced: true, log, from: plan.from, lastSeq: plan.lastSeq, detail: plan.detail };
  } else if (plan.state === 'refused') {
    sendProblem(ctx, { kind: FORCE_REFUSALS[plan.problem], detail: plan.detail });
  } else {
    const { state, detail, from } = plan;
    const headers = { 'Retry-After': String(FORCE_RETRY_AFTER_S) };
    const advice = `${detail} Nothing is forced yet: retry.`;
    sendProblem(ctx, { kind: PROBLEM_KINDS.notYet, detail: advice, members: { state, from }, headers });
  }
}
