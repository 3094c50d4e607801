/**
 * Decides how much of a set-aside folder exists elsewhere. Two logs of one identity that have a
 * record of the same epoch at an index are equal up to it (Raft's log matching). A force starts
 * another identity, so its records replace nothing that was set aside.
 */
import { extendsLog } from '#protocol/identity';
import { LogOutline, type OutlineView } from '#protocol/log/outline';
import type { PeerLog } from '#storage/log-store';
import type { FormerLog } from './folder';

/**
 * `held`: the store has all its records again. `superseded`: the store has all that were committed,
 * and the log continued without the others. `missing`: it may have committed records that the store lacks.
 */
export type SetAsideStatus = 'held' | 'superseded' | 'missing';

/** The store's log, and its commit index. */
export interface OwnLog {
  readonly outline: OutlineView;
  readonly commit: number;
}

export function statusOf(former: FormerLog, own: OwnLog): SetAsideStatus {
  const branch = committedBranch(former, own);
  if (branch === null) return 'missing';
  if (branch.epochAt(former.lastIndex) === former.epoch) return 'held';
  const hasPassed = branch.lastEpoch > former.epoch && branch.lastIndex >= former.commit;
  return hasPassed || branch.lastIndex >= former.lastIndex ? 'superseded' : 'missing';
}

/** Seq up to which the store or the peer has every entry of the folder that the log has kept. */
export function copiedSeqOf(former: FormerLog, own: OwnLog, peer: PeerLog | null): number {
  const isAbreast = peer !== null && peer.log === former.log && peer.epoch >= former.epoch;
  return Math.max(committedBranch(former, own)?.lastSeq ?? 0, isAbreast ? peer.lastSeq : 0);
}

/**
 * Does a purge up to `seq` reach an entry that was appended after a force abandoned the folder's records?
 * All of them are older than that entry, whatever their seqs, and may have been imported under others.
 */
export function isOvertaken({ log }: FormerLog, own: OwnLog, seq: number): boolean {
  if (log === null || !extendsLog(own.outline.identity, log)) return false;
  const branch = committedBranch({ log }, own);
  return branch !== null && branch.lastSeq < seq;
}

/** The committed records before any later force; null when they are not of the former log. */
function committedBranch({ log }: Pick<FormerLog, 'log'>, { outline, commit }: OwnLog): LogOutline | null {
  const facts = outline.factsUpTo(Math.min(commit, outline.lastIndex));
  const branch = new LogOutline();
  branch.restore(facts);
  for (const { index, control } of facts.controls.toReversed())
    if (control.forced === true && branch.identity !== log) branch.truncateAfter(index - 1);
  return log !== null && branch.identity === log ? branch : null;
}
