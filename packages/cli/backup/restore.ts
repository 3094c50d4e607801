/**
 * Builds a node's data folder from backups, for `rlog restore`. This file reads the inputs and reports
 * progress, and shared/storage/backup/restore.ts writes the store.
 */
import { RlogError } from '#client/errors';
import { Erasure } from '#storage/backup/erasure';
import { type BackupFile, readBackups } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Restored, RestoreRefused, restoreStore } from '#storage/backup/restore';
import type { Until } from '#storage/backup/restore-point';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { Host } from '../io/host';
import { readEraseList } from './erase-list';

interface Wanted {
  /** The paths of a full backup and of its incremental backups, in order. */
  readonly files: readonly string[];
  readonly directory: string;
  readonly node: string;
  /** The LOG_NAME of the restored log, or null to keep the name in the backup. */
  readonly logName: string | null;
  readonly until: Until | null;
  /** Whether to keep the log id (`--same-log`). The restored log then needs `rlog force`. */
  readonly sameLog: boolean;
  /** Whether the restored log does without its former members (`--alone`). */
  readonly alone: boolean;
  /** The path of the list of entries to erase, or null if there is none. */
  readonly list: string | null;
  /** The streams to erase, or null if there are none. */
  readonly streams: readonly string[] | null;
}

/**
 * Resolves when the folder is complete. `source` is the header of the last backup.
 * @throws RlogError if the list is invalid or the restore is refused. File, backup and storage errors pass
 * through.
 */
export async function restore(
  { files, list, streams, ...wanted }: Wanted,
  host: Host,
): Promise<Restored & { readonly source: BackupHeader }> {
  const listed = list === null ? new Map() : await readEraseList(list, host);
  const isErasing = list !== null || streams !== null;
  const erasure = isErasing ? new Erasure(listed, new Set(streams)) : undefined;
  const backups = await readBackups(nodeFileSystem, files);
  const { header: source, end } = backups.at(-1) as BackupFile;
  const last = end.seq;
  const onProgress = (seq: number) =>
    host.progress(`${seq} of ${last} entries restored, ${Math.floor((100 * seq) / Math.max(last, 1))} %`);
  try {
    return { ...(await restoreStore({ ...wanted, backups, erasure, onProgress })), source };
  } catch (error) {
    if (error instanceof RestoreRefused) throw new RlogError(error.message, false, { cause: error });
    throw error;
  }
}
