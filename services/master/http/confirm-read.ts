/** Confirms that this master still leads before it serves a linearizable read (Raft's ReadIndex). */
import { setTimeout as delay } from 'node:timers/promises';
import type { Context } from 'koa';
import { onlyAtMaster } from '#http/not-master';
import type { Problem } from '#http/problem';
import { type Confirmation, DEFAULT_WAIT_MS } from '#http/reading/confirmation';
import { refusedProblem } from '../appends/answer';
import type { MasterPort } from '../ports';

/** The interval at which a default query asks whether this master has been elected. */
const ELECTION_POLL_MS = 50;

/**
 * Resolves with the head that the read must include. If the leadership is not confirmed, it resolves with a
 * problem: a redirect (307) on a standby that knows the leading master, and 503 otherwise.
 */
export async function confirmRead(
  master: Pick<MasterPort, 'confirmRead' | 'leaderUrl'>,
  request: Pick<Context, 'url' | 'req'>,
): Promise<{ readonly head: number } | Problem> {
  const answer = await master.confirmRead();
  if (answer.outcome === 'confirmed') return { head: answer.head };
  const leader = master.leaderUrl();
  return leader !== null ? onlyAtMaster(leader, request) : refusedProblem(answer);
}

/**
 * Confirms a default query. If no node leads yet, it first waits a few seconds for the election, because a
 * plain HTTP client may not retry.
 * @param stopping ends that wait
 */
export async function confirmQuery(master: MasterPort, ctx: Context, stopping: AbortSignal): Promise<Confirmation> {
  const deadline = performance.now() + DEFAULT_WAIT_MS;
  // Only a master that leads knows the head of the log.
  const hasLeader = (): boolean => master.reader.position().logHead !== null || master.leaderUrl() !== null;
  const confirm = async (): Promise<Confirmation> =>
    master.leadingElsewhere()?.isFormerRelease ? null : confirmRead(master, ctx);
  if (hasLeader()) return confirm();
  const first = await confirm();
  if (first === null || !('kind' in first)) return first;
  while (!hasLeader() && !stopping.aborted && performance.now() < deadline) await delay(ELECTION_POLL_MS);
  // A promotable node that is not elected ends its role. It would then only say that it is shutting down.
  return stopping.aborted ? first : confirm();
}

/** Returns the problem (503) for a confirmed read whose head an outage keeps from being committed, or null. */
export function commitObstacleOf(master: Pick<MasterPort, 'commitObstacle'>): Problem | null {
  const refusal = master.commitObstacle();
  return refusal && refusedProblem(refusal);
}
