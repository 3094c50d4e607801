/** Tells a linearizable read what it has to show, or who can serve it instead of this master. */
import type { Context } from 'koa';
import { onlyAtMaster } from '#http/not-master';
import type { Problem } from '#http/problem';
import { refusedProblem } from '../appends/answer';
import type { MasterPort } from '../ports';

/**
 * Resolves with the head that the read has to show, or with a problem: 307 from a standby that knows the
 * leader, else 503.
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
