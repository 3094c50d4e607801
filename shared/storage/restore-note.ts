/**
 * Reads and writes `restore.json`, the note that `rlog restore` leaves in a data folder.
 *
 * A restore first writes the note without a log id, and no node opens a folder with such a note. A killed
 * restore therefore leaves nothing that a node could take for a complete log. When the store is complete, the
 * restore writes the log's id into the note. The launcher then uses that id in place of the log id that it
 * had saved.
 */
import type { FileSystem } from './disk/io/file-system';
import { readSmallFile, replaceSmallFile } from './disk/io/small-file';
import { StorageError } from './log-store';

export const RESTORE_NOTE = 'restore.json';

interface StoreLocation {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

interface RestoreNote {
  /** The id of the restored log, or null if the restore has not finished. */
  readonly log: string | null;
}

/** Writes the note durably. Rejects with a `StorageError`. */
export function writeRestoreNote({ fileSystem, directory }: StoreLocation, note: RestoreNote): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: RESTORE_NOTE }, note);
}

/**
 * Reads the note, and resolves with null if there is none. A damaged note counts as none: the note is written
 * atomically, so damage is no sign of an unfinished restore. Rejects with the system error if the file cannot
 * be read.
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
