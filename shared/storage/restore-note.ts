/**
 * Reads and writes `restore.json` in a data folder, which `rlog restore` makes. While a restore is
 * under way the file says so, and no node opens the folder; so a restore that was killed leaves
 * nothing that could be taken for a log. Afterwards it has the id of the log, by which a launcher
 * knows that this folder is meant, whatever log its nodes had before.
 */
import type { FileSystem } from './disk/io/file-system';
import { readSmallFile, replaceSmallFile } from './disk/io/small-file';
import { StorageError } from './log-store';

export const RESTORE_NOTE = 'restore.json';

interface StoreLocation {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

/** `log`: id of the log that the folder was restored with; null: the restore has not finished. */
interface RestoreNote {
  readonly log: string | null;
}

/** Durable when it resolves. Rejects with a `StorageError`. */
export function writeRestoreNote({ fileSystem, directory }: StoreLocation, note: RestoreNote): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: RESTORE_NOTE }, note);
}

/**
 * Null when the folder was not restored, or the file is damaged: it is written as a whole, so a
 * damaged one is old. Rejects with the system error when the file cannot be read.
 */
export async function readRestoreNote({ fileSystem, directory }: StoreLocation): Promise<RestoreNote | null> {
  try {
    return (await readSmallFile(fileSystem, { directory, name: RESTORE_NOTE })) as RestoreNote | null;
  } catch (error) {
    if (error instanceof StorageError) return null;
    throw error;
  }
}

/** Throws a `StorageError` `unfinished` when a restore into the folder has not finished. */
export async function checkRestored(location: StoreLocation): Promise<void> {
  const note = await readRestoreNote(location);
  if (note === null || note.log !== null) return;
  const what = `a restore into ${location.directory} has not finished: empty the folder, and restore again`;
  throw new StorageError(what, { code: 'unfinished', fatal: true });
}
