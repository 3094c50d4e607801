/** Confirms that this master still leads before it serves a linearizable read (Raft's ReadIndex). */
import type { Context } from 'koa';
import { onlyAtMaster } from '#http/not-master';
import type { Problem } from '#http/problem';
import { refusedProblem } from '../appends/answer';
import type { MasterPort } from '../ports';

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

/** Returns the problem (503) for a confirmed read whose head an outage keeps from being committed, or null. */
export function commitObstacleOf(master: Pick<MasterPort, 'commitObstacle'>): Problem | null {
  const refusal = master.commitObstacle();
  return refusal && refusedProblem(refusal);
}
