/** Decides whether a log can still continue a chain of backups, and says why it cannot. */
import { copyOf, isRefusal, RlogError } from '#client/errors';
import { logIdOf } from '#protocol/identity';
import type { BackupFile } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';

export const TAKE_A_FULL_BACKUP = 'take a full backup, without --since';

/** No increment can follow a backup. */
export class ChainEnded extends RlogError {
  constructor(
    readonly reason: 'restore' | 'erasure' | 'trim',
    what: string,
    /** The node's refusal that shows the end, if the headers did not. */
    private readonly refusal?: RlogError,
  ) {
    super(`${what}. Nothing was written; ${TAKE_A_FULL_BACKUP}`, false);
  }

  /** Returns the error for `--since`. A refusal keeps its problem, whose type a script may test. */
  forSince(): RlogError {
    return this.refusal === undefined ? this : copyOf(this.refusal, this.message);
  }
}

/**
 * Returns why the log cannot continue the backup, or null if its header shows no reason.
 * @param live a header that names the log's last committed record
 */
export function chainEndOf({ path, header, end }: BackupFile, live: BackupHeader): ChainEnded | null {
  if (logIdOf(header.log) !== logIdOf(live.log))
    return new ChainEnded('restore', `${path} is of the log ${header.log}, but the nodes hold the log ${live.log}`);
  if (end.index > live.last.index)
    return new ChainEnded('restore', `the master does not hold the log up to the end of ${path}, as after a restore`);
  if (end.index < (live.erasure?.index ?? 0))
    return new ChainEnded('erasure', `entries were erased after ${path} was made, and its chain may still have them`);
  return null;
}

/**
 * Returns the end of the chain that a node's refusal of an increment means, or null for any other failure.
 * @param knowsHistory whether the node's word on the history counts. A secondary may differ from its master
 * only in records that it has yet to truncate.
 */
export function chainEndIn(refusal: RlogError, knowsHistory: boolean): ChainEnded | null {
  if (refusal instanceof ChainEnded) return refusal;
  if (isRefusal(refusal, 'trimmed')) return new ChainEnded('trim', refusal.message, refusal);
  if (!isRefusal(refusal, 'other-history') || !knowsHistory) return null;
  return new ChainEnded('restore', refusal.message, refusal);
}
