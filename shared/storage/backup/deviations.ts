/** Finds out how a restored log differs from the log at the point of the restore. */
import type { Control, TrimControl } from '#protocol/record';
import type { BackupFile } from './file';
import { RestoreRefused } from './filling';
import type { RestorePoint } from './restore-point';

/** What the backups could not give. Without members, the result is exactly the state at the point. */
export interface Deviations {
  /** Entries that the backup lacks, though no trim record before the point covers them. */
  readonly missing?: { readonly first: number; readonly last: number };
  /** A later trim has expired the ids of the entries below this seq. */
  readonly idsFrom?: number;
  /** The result has entries below this seq, which a later trim has purged. */
  readonly undonePurge?: number;
  /** Kinds of control records that were left out, and may precede the time of the point. */
  readonly undated?: readonly Control['control'][];
  /** The backups end before the point: their last entry, and the time of the last one. */
  readonly backupEnd?: { readonly seq: number; readonly madeAt: string };
}

/** The log at the point, by its records. */
interface StateAtPoint {
  /** Its newest trim; null: none. */
  readonly trim: TrimControl | null;
  /** Seq of its last entry. */
  readonly last: number;
  /** Later trims apply all the same. */
  readonly keepsTrims: boolean;
}

/**
 * Call it when `point` has seen every record.
 * @throws RestoreRefused when the backups have none of the entries of that state
 */
export function deviationsAt(point: RestorePoint, backups: readonly BackupFile[], state: StateAtPoint): Deviations {
  const { first = 1, idsFrom = 1, purge = 1 } = state.trim ?? {};
  const dropped = backups[0]?.header.after.seq ?? 0;
  const isMissing = first <= dropped && !point.followsFirstBackup;
  if (!point.followsSnapshot || (isMissing && state.last <= dropped))
    throw new RestoreRefused(
      `the backup no longer has the entries up to ${dropped}, and so cannot give the log at --until: it begins with entry ${dropped + 1}. Use an earlier backup`,
    );
  const { undated, snapshotIdsFrom, newestPurge } = point;
  const hasPurged = !state.keepsTrims && state.last > dropped && newestPurge > Math.max(purge, dropped + 1);
  const newest = backups.at(-1);
  const backupEnd = newest && { seq: newest.end.seq, madeAt: newest.header.madeAt };
  return {
    ...(isMissing && { missing: { first, last: dropped } }),
    ...(snapshotIdsFrom > idsFrom && { idsFrom: snapshotIdsFrom }),
    ...(hasPurged && { undonePurge: newestPurge }),
    ...(undated.length > 0 && { undated }),
    ...(point.isBeyondBackups && backupEnd && { backupEnd }),
  };
}
