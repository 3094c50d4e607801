/** Makes the data folder of a node from backups, for `rlog restore`. */
import { RlogError } from '#client/errors';
import { Erasure } from '#storage/backup/erasure';
import { type BackupFile, readBackups } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Restored, RestoreRefused, restoreStore } from '#storage/backup/restore';
import type { Until } from '#storage/backup/restore-point';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { Host } from '../host';
import { readEraseList } from './erase-list';

interface Wanted {
  /** A backup of the whole log, and increments in their order. */
  readonly files: readonly string[];
  readonly directory: string;
  readonly node: string;
  /** Null: that of the backup. */
  readonly logName: string | null;
  readonly until: Until | null;
  readonly sameLog: boolean;
  /** The path of a list of entries, and the streams, to erase; null: none. */
  readonly list: string | null;
  readonly streams: readonly string[] | null;
}

/** Resolves when the folder is complete; `source` is the last backup. Rejects with an `RlogError`, or like `restoreStore`. */
export async function restore(
  { files, list, streams, ...wanted }: Wanted,
  host: Host,
): Promise<Restored & { readonly source: BackupHeader }> {
  const listed = list === null ? new Map() : await readEraseList(list, host);
  const erasure = (list ?? streams) === null ? undefined : new Erasure(listed, new Set(streams));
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
