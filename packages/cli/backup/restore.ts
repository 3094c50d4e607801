/** Makes the data folder of a node from backups, for `rlog restore`. */
import { RlogError } from '#client/errors';
import { readBackups } from '#storage/backup/file';
import { type Restored, RestoreRefused, restoreStore } from '#storage/backup/restore';
import type { Until } from '#storage/backup/restore-point';
import { nodeFileSystem } from '#storage/disk/file-system';
import type { Host } from '../host';

interface Wanted {
  /** A backup of the whole log, and increments in their order. */
  readonly files: readonly string[];
  readonly directory: string;
  readonly node: string;
  /** Null: that of the backup. */
  readonly logName: string | null;
  readonly until: Until | null;
  readonly sameLog: boolean;
}

/** Resolves when the folder is complete. Rejects with an `RlogError`, or like `restoreStore`. */
export async function restore({ files, ...wanted }: Wanted, host: Host): Promise<Restored> {
  const backups = await readBackups(nodeFileSystem, files);
  const last = backups.at(-1)?.end.seq ?? 0;
  const onProgress = (seq: number) =>
    host.progress(`${seq} of ${last} entries restored, ${Math.floor((100 * seq) / Math.max(last, 1))} %`);
  try {
    return await restoreStore({ ...wanted, backups, onProgress });
  } catch (error) {
    if (error instanceof RestoreRefused) throw new RlogError(error.message, false, { cause: error });
    throw error;
  }
}
