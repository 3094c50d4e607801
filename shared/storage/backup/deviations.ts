/**
 * Determines how the result of a point-in-time restore differs from the log as it was at that point, so that
 * `rlog restore --until` can warn the operator. For example, a trim between the point and the backup may have
 * removed entries.
 */
import type { TrimControl } from '#protocol/record';
import type { BackupFile } from './file';
import { RestoreRefused } from './filling';
import type { RestorePoint } from './restore-point';

/**
 * The differences between the restored log and the log at the point. An empty object means that there are
 * none.
 */
export interface Deviations {
  /** The seqs of the entries that the backup lacks, although no trim record before the point covers them. */
  readonly missing?: { readonly first: number; readonly last: number };
  /** A trim after the point has expired the ids of the entries below this seq. */
  readonly idsFrom?: number;
  /**
   * A trim after the point has purged the entries below this seq, but the restored log has some of them
   * again.
   */
  readonly undonePurge?: number;
  /**
   * The kinds of control records that were left out, although they may precede the point (restore-point.ts).
   */
  readonly undated?: readonly ('trim' | 'members')[];
  /**
   * Set if the backups end before the point. It has the seq of their last entry, and the time of the newest
   * backup.
   */
  readonly backupEnd?: { readonly seq: number; readonly madeAt: string };
  /** The time of a restore after the point, which may have dropped entries that the log had at the point. */
  readonly laterRestore?: string;
}

/** The state of the log at the point, according to the restored records. */
interface StateAtPoint {
  /** The newest trim before the point, or null if there is none. */
  readonly trim: TrimControl | null;
  /** The seq of the last restored entry. */
  readonly last: number;
  /**
   * True if the entries that were trimmed after the point stay trimmed, as in a restore that erases entries.
   */
  readonly keepsTrims: boolean;
}

/**
 * Returns the deviations of a restore. Call it only after every record of the backups has passed through
 * `point.route`.
 *
 * @throws RestoreRefused if the backups have none of the entries that the log had at the point
 */
export function deviationsAt(point: RestorePoint, backups: readonly BackupFile[], state: StateAtPoint): Deviations {
  const { first = 1, idsFrom = 1, purge = 1 } = state.trim ?? {};
  // The node had dropped the entries up to this seq before the first backup, which has a snapshot in their
  // place.
  const lastDropped = backups[0]?.header.after.seq ?? 0;
  // If the point is later than the first backup, the dropped entries were already trimmed at the point, and
  // so are not missing.
  const lacksEntries = first <= lastDropped && !point.followsFirstBackup;
  const restoresEntries = state.last > lastDropped;
  // The snapshot cannot be restored in part, so the point must be known to lie after the records that it
  // replaces. The restore is also refused if every entry that the log had at the point is missing.
  if (!point.followsSnapshot || (lacksEntries && !restoresEntries))
    throw new RestoreRefused(
      `the backup no longer has the entries up to ${lastDropped}, and so cannot give the log at --until: it begins with entry ${lastDropped + 1}. Use an earlier backup`,
    );
  const { undated, snapshotIdsFrom, newestPurge, laterRestore } = point;
  const firstUnpurged = Math.max(purge, lastDropped + 1, state.keepsTrims ? point.newestFirst : 1);
  const undoesPurge = restoresEntries && newestPurge > firstUnpurged;
  const newest = backups.at(-1);
  const backupEnd = newest && { seq: newest.end.seq, madeAt: newest.header.madeAt };
  return {
    ...(lacksEntries && { missing: { first, last: lastDropped } }),
    ...(snapshotIdsFrom > idsFrom && { idsFrom: snapshotIdsFrom }),
    ...(undoesPurge && { undonePurge: newestPurge }),
    ...(undated.length > 0 && { undated }),
    ...(point.isBeyondBackups && backupEnd && { backupEnd }),
    ...(laterRestore !== null && { laterRestore }),
  };
}
