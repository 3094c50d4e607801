/**
 * Finds the increments among some backups that no restore could reach. The backups may come in any order, and
 * may form several chains. Two increments may continue the same backup.
 */
import { logIdOf } from '#protocol/identity';
import {
  asBackupFault,
  type BackupError,
  type BackupFile,
  checkFollows,
  checkIsFull,
  isFull,
  positionKey,
} from './file';

/** Returns the backups in the order in which a restore needs them. */
export function inChainOrder(backups: readonly BackupFile[]): BackupFile[] {
  return backups.toSorted(
    (a, b) =>
      a.header.after.index - b.header.after.index ||
      +isFull(b) - +isFull(a) ||
      a.end.index - b.end.index ||
      // Increments without records differ only in `first`, which rises as entries expire.
      (a.header.first ?? 1) - (b.header.first ?? 1),
  );
}

/** Returns the refusal of a restore for each increment that continues none of the other backups. */
export function chainFaults(backups: readonly BackupFile[]): Map<BackupFile, BackupError> {
  const faults = new Map<BackupFile, BackupError>();
  const ends = new Set<string>();
  const latestOfLog = new Map<string, BackupFile>();
  for (const backup of inChainOrder(backups)) {
    const log = logIdOf(backup.header.log);
    const before = latestOfLog.get(log);
    try {
      if (before === undefined) checkIsFull(backup);
      else if (!isFull(backup) && !ends.has(positionKey(backup.header.after))) checkFollows(backup, before);
    } catch (error) {
      faults.set(backup, asBackupFault(error));
    }
    ends.add(positionKey(backup.end));
    latestOfLog.set(log, backup);
  }
  return faults;
}
