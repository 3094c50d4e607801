/**
 * Checks the parameter `holds` for the routes that report on one entry. A failover can give a seq to another
 * entry, so a client names the entry that it means by its position.
 */
import type { Context } from 'koa';
import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { checkPositions, otherHistory, type Pin } from '#http/reading/history-check';
import type { LogReader } from '#http/reading/log-reader';
import { waitSignal } from '#http/wait-signal';
import type { Position } from '#protocol/position';
import type { MasterPort } from '../ports';
import { confirmRead } from './confirm-read';

/**
 * The longest wait for this master's sync of an entry. A slower disk is stalled, and the client may retry.
 */
const SYNC_WAIT_MS_MAX = 5_000;

/**
 * Checks that the log holds all `positions`, or throws a `ProblemError`. Resolves with a function that tells
 * whether the log still holds them, which the caller checks after each `await`.
 *
 * If a position is missing, or `seq` is above the head, a majority must first confirm that this master leads.
 * A master that has been replaced without noticing lacks the newer entries, and must not report them as lost
 * (409) or absent.
 * @param seq the entry that the caller reports on. The caller itself answers if that entry is absent.
 * @param timeoutMs the client's limit for a wait, if it has one
 */
export async function requireHeld(
  ctx: Context,
  master: Pick<MasterPort, 'reader' | 'confirmRead' | 'leaderUrl'>,
  positions: readonly Position[],
  seq: number,
  timeoutMs: number = SYNC_WAIT_MS_MAX,
): Promise<Pin> {
  await untilSynced(ctx, master.reader, [seq, ...positions.map((each) => each.seq)], timeoutMs);
  const before = await checkPositions(master.reader, positions);
  if (before.presence === 'held' && seq <= master.reader.position().head) return before.isStillHeld;
  const confirmed = await confirmRead(master, ctx);
  if ('kind' in confirmed) throw new ProblemError(confirmed);
  const after = await checkPositions(master.reader, positions);
  if (after.presence === 'held') return after.isStillHeld;
  throw new ProblemError(otherHistory(after.seq));
}

/**
 * Waits for those of the entries that this master has published and is still syncing, because the client may
 * have read them at a secondary. Throws a `ProblemError` (504) if the sync does not end in time.
 */
async function untilSynced(ctx: Context, reader: LogReader, seqs: readonly number[], timeoutMs: number): Promise<void> {
  const { head, logHead } = reader.position();
  const minSeq = Math.max(0, ...seqs.filter((seq) => seq <= (logHead ?? head)));
  if (minSeq <= head) return;
  const bounds = { timeoutMs: Math.min(timeoutMs, SYNC_WAIT_MS_MAX), signal: waitSignal(ctx.res) };
  if (await reader.whenVisible(minSeq, bounds)) return;
  const detail = `entry ${minSeq} is not visible here yet: this master is still syncing it`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notYetVisible, detail, members: { minSeq, head } });
}
