/**
 * Decides how much of a set-aside folder exists elsewhere, so that keeper.ts never frees the only copy of a
 * committed record. The folder's records come from the *former log*: the store's log as it was before the
 * repair. In a `FormerLog`, `log` is that log's identity, or null if it is unknown. `lastIndex` and `epoch`
 * describe its last record, and `commit` is the index up to which it was known to be committed.
 *
 * The decision rests on Raft's log matching: if two logs of one identity have a record of the same epoch at
 * an index, they are equal up to that index. A force starts another identity, so the records after a force
 * replace nothing that was set aside.
 */
import { extendsLog } from '#protocol/identity';
import { LogOutline, type OutlineView } from '#protocol/log/outline';
import type { PeerLog } from '#storage/log-store';
import type { FormerLog } from './folder';

/**
 * The state of a folder's records:
 *
 * - `held`: the store has all of them again.
 * - `superseded`: the store has all that were committed, and the log has continued without the others.
 * - `missing`: the folder may have committed records that the store lacks.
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
  // The store does not have the folder's last record among its committed records. The log has continued
  // without that record if it has committed a record of a later epoch, or another record at the same index.
  const hasLaterEpoch = branch.lastEpoch > former.epoch && branch.lastIndex >= former.commit;
  return hasLaterEpoch || branch.lastIndex >= former.lastIndex ? 'superseded' : 'missing';
}

/**
 * Returns the seq up to which the folder's entries are not needed: the store or the peer has each of them, or
 * the log has continued without it.
 *
 * @param peer the end of the log from which this node catches up. It counts only if that log has the former
 * log's identity, and does not end in an older epoch.
 */
export function copiedSeqOf(former: FormerLog, own: OwnLog, peer: PeerLog | null): number {
  const isPeerCurrent = peer !== null && peer.log === former.log && peer.epoch >= former.epoch;
  return Math.max(committedBranch(former, own)?.lastSeq ?? 0, isPeerCurrent ? peer.lastSeq : 0);
}

/**
 * Returns whether a purge up to `seq` must remove the whole folder. That is so if a force has abandoned the
 * folder's records, and the purge reaches an entry that was appended after that force.
 *
 * Seqs cannot select the entries to erase in that case. An operator may have imported the folder's entries
 * into the new branch, where they got other seqs. But all of the folder's entries are older than the purged
 * entry.
 */
export function isOvertaken({ log }: FormerLog, own: OwnLog, seq: number): boolean {
  if (log === null || !extendsLog(own.outline.identity, log)) return false;
  const branch = committedBranch({ log }, own);
  return branch !== null && branch.lastSeq < seq;
}

/**
 * Returns the outline of the store's committed records, up to the force that ended the former log, if there
 * was one. Returns null if those records do not belong to the former log.
 */
function committedBranch({ log }: Pick<FormerLog, 'log'>, { outline, commit }: OwnLog): LogOutline | null {
  const facts = outline.factsUpTo(Math.min(commit, outline.lastIndex));
  const branch = new LogOutline();
  branch.restore(facts);
  // Each force has extended the identity. The forces are undone, newest first, until the identity is that of
  // the former log.
  for (const { index, control } of facts.controls.toReversed())
    if (control.forced === true && branch.identity !== log) branch.truncateAfter(index - 1);
  return log !== null && branch.identity === log ? branch : null;
}
