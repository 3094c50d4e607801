/**
 * Checks the parameter `holds` for the routes that report on one entry. A failover can give a seq to another
 * entry, so a client names the entry that it means by its position.
 */
import type { Context } from 'koa';
import { ProblemError } from '#http/problem';
import { checkPositions, otherHistory, type Pin } from '#http/reading/history-check';
import type { Position } from '#protocol/position';
import type { MasterPort } from '../ports';
import { confirmRead } from './confirm-read';

/**
 * Checks that the log holds all `positions`, or throws a `ProblemError`. Resolves with a function that tells
 * whether the log still holds them, which the caller checks after each `await`.
 *
 * A master that has been replaced without noticing also lacks entries. So if a position or `seq` is missing,
 * a majority must first confirm that this master leads. Only then is the position reported as lost (409), or
 * may the caller report `seq` as absent.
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
