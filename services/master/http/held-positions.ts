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
 * If a position is missing, or `seq` is above the head, a majority must first confirm that this master leads.
 * A master that has been replaced without noticing lacks the newer entries, and must not report them as lost
 * (409) or absent.
 * @param seq the entry that the caller reports on. The caller itself answers if that entry is absent.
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
