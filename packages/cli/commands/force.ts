/**
 * `rlog members force LOG`: the last resort when a majority of the voters is lost for good. The master
 * first listens and fetches, so both its plan and the force itself are asked for until they are ready.
 */
import { RefusedError } from '#client/errors';
import { pause } from '#client/retries';
import { type Context, confirm } from '../command';

const ASK_EVERY_MS = 1_000;
/**
 * Where any node may lead and none can be elected, the nodes take turns with pauses between them. One of
 * them tries to lead, and can be asked, within this time.
 */
const TURN_MS = 30_000;

export interface Plan {
  readonly log: string;
  /** `refused`: there is nothing to force. `listening`: not known yet. */
  readonly state?: 'refused' | 'listening' | 'fetching' | 'ready';
  /** A sentence: what would be given up, or why there is nothing to force. */
  readonly detail: string;
}

interface Plans extends Plan {
  /** Of a new log, where the beginning of one is stuck. */
  readonly new: Plan;
}

/** @param name of the log, or `new`. Resolves once it begins. @throws RlogError */
export async function force(name: string, context: Context, isSure: boolean): Promise<Plan> {
  if (!isSure) {
    const { state, detail } = await planFor(name, context);
    // A refusal needs no question: the master gives the reason.
    if (state !== 'refused') await confirm(`${detail}\nThis cannot be undone.`, name, context);
  }
  const tell = teller(context);
  for (;;) {
    try {
      return await atMaster(context, tell, () => context.log.call<Plan>('POST', '/members/force', { log: name }));
    } catch (error) {
      const { signal } = context.host;
      if (!(error instanceof RefusedError) || error.kind !== 'not-yet' || signal.aborted) throw error;
      tell(error.problem.detail ?? '');
      await pause(error.retryAfterMs ?? ASK_EVERY_MS, signal);
    }
  }
}

/** Asks again while no node tries to lead. */
async function atMaster<T>({ host }: Context, tell: (detail: string) => void, ask: () => Promise<T>): Promise<T> {
  const since = performance.now();
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      const isBetweenTurns = error instanceof RefusedError && error.kind === 'no-master' && !host.signal.aborted;
      if (!isBetweenTurns || performance.now() - since > TURN_MS) throw error;
      tell(error.problem.detail ?? '');
      await pause(error.retryAfterMs ?? ASK_EVERY_MS, host.signal);
    }
  }
}

/** What it would do, once the master knows. */
async function planFor(name: string, context: Context): Promise<Plan> {
  const tell = teller(context);
  for (;;) {
    const plans = await atMaster(context, tell, () => context.log.call<Plans>('GET', '/members/force'));
    const plan = name === 'new' ? plans.new : plans;
    if (plan.state !== 'listening' || context.host.signal.aborted) return plan;
    tell(plan.detail);
    await pause(ASK_EVERY_MS, context.host.signal);
  }
}

/** Says each sentence when it changes. */
function teller({ host }: Context): (detail: string) => void {
  let said = '';
  return (detail) => {
    if (detail !== said) host.complain(detail);
    said = detail;
  };
}
