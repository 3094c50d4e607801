/** Checks `holds` for the routes at which the master reports on one entry. */
import type { Context } from 'koa';
import { ProblemError } from '#http/problem';
import { checkPositions, otherHistory, type Pin } from '#http/reading/history-check';
import type { Position } from '#protocol/position';
import type { MasterPort } from '../ports';
import { confirmRead } from './confirm-read';

/**
 * Resolves with a pin of the positions, or throws a `ProblemError`. A replaced master also lacks
 * entries, so a position is reported as lost (409), or `seq` as absent, only after a majority has confirmed
 * this one.
 */
export async function requireHeld(
  ctx: Context,
  master: Pick<MasterPort, 'reader' | 'confirmRead' | 'leaderUrl'>,
  positions: readonly Position[],
  seq: number,
): Promise<Pin> {
  const before = await checkPositions(master.reader, positions);
  if (before.presence === 'held' && seq <= master.reader.position().head) return before.isStillHeld;
  const confirmed = await confirmRead(master, ctx);
  if ('kind' in confirmed) throw new ProblemError(confirmed);
  const after = await checkPositions(master.reader, positions);
  if (after.presence === 'held') return after.isStillHeld;
  throw new ProblemError(otherHistory(after.seq));
}
