/**
 * Decides which log the nodes follow, and whether the master may bootstrap a new log.
 *
 * The first start leaves LOG_ID at `auto`, and the launcher saves the id of the new log in the file `log-id`.
 * Every later start passes that *kept* id as LOG_ID, so a node that has lost its disk cannot bootstrap a
 * second log.
 *
 * Under `auto`, a log is bootstrapped only if the broker knows of no log. But RabbitMQ's data can outlive the
 * data folder, in a broker that the user supplies or in a container's volume. The first start in an empty
 * folder therefore gives the master permission to bootstrap one log. The master then listens for
 * UNHEALTHY_AFTER_MS, and bootstraps unless it hears from a node that holds a log.
 *
 * `rlog restore` leaves a note in the folder that it creates. The next start makes the restored log's id the
 * kept id, and deletes the note.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { MANIFEST } from '#storage/disk/format/files';
import { firstIndexOf } from '#storage/disk/format/segment';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '#storage/disk/io/small-file';
import { StorageError } from '#storage/log-store';
import { RESTORE_NOTE, readRestoreNote } from '#storage/restore-note';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { LaunchError } from './broker/launch-error';
import { RLOG } from './commands';

export const LOG_ID_FILE = 'log-id';

/**
 * Prepares the folders for a start: adopts a restored log, or permits the master to bootstrap if there is no
 * log.
 *
 * @param folders the nodes' folders, the master's first
 * @returns `id`, the kept log id or null if there is none, and `isGone`, which is true if an id is kept but
 * no folder holds a store
 * @throws LaunchError if the file `log-id` is unreadable
 */
export async function prepareLog(dataDir: string, folders: readonly string[]) {
  const id = (await takeRestoredLogId(dataDir, folders)) ?? (await readKeptLogId(dataDir));
  const isEmpty = !(await Promise.all(folders.map(holdsStore))).includes(true);
  if (id === null && isEmpty && folders[0] !== undefined) await writeBeginPermission(folders[0]);
  return { id, isGone: id !== null && isEmpty };
}

/**
 * Returns the id that `prepareLog` will return, without changing any file.
 *
 * @throws LaunchError if the file `log-id` is unreadable
 */
export async function findLogId(dataDir: string, folders: readonly string[]): Promise<string | null> {
  return (await findRestored(folders))?.log ?? (await readKeptLogId(dataDir));
}

/**
 * Returns true if the folders hold the log of an earlier start, and false if they hold no log or a newly
 * restored one.
 */
export async function hasRunBefore(dataDir: string, folders: readonly string[]): Promise<boolean> {
  if ((await readKeptLogId(dataDir)) === null || (await findRestored(folders)) !== null) return false;
  return (await Promise.all(folders.map(holdsStore))).includes(true);
}

/**
 * If a folder was restored since the last start, saves its log id as the kept id and deletes the restore
 * note. Returns that id, or null if no folder was restored.
 */
async function takeRestoredLogId(dataDir: string, folders: readonly string[]): Promise<string | null> {
  const restored = await findRestored(folders);
  if (restored === null) return null;
  const { log, directory } = restored;
  await keepLogId(dataDir, log);
  await removeSmallFile(nodeFileSystem, { directory, name: RESTORE_NOTE });
  return log;
}

/** Returns the folder that was restored since the last start, and its log id, or null if there is none. */
export async function findRestored(folders: readonly string[]) {
  for (const directory of folders) {
    const log = (await readRestoreNote({ fileSystem: nodeFileSystem, directory }))?.log ?? null;
    if (log !== null) return { log, directory };
  }
  return null;
}

async function readKeptLogId(dataDir: string): Promise<string | null> {
  try {
    const kept = await readSmallFile(nodeFileSystem, { directory: dataDir, name: LOG_ID_FILE });
    return typeof kept === 'string' ? kept : null;
  } catch (cause) {
    if (!(cause instanceof StorageError)) throw cause;
    throw new LaunchError(
      `${cause.message}. It holds the id of the log in this folder, which "${RLOG} inspect ${join(dataDir, 'master')}" shows too.\n` +
        `Delete ${join(dataDir, LOG_ID_FILE)}, and set LOG_ID to that id for one start: the file is then rewritten.`,
      { cause },
    );
  }
}

/** Saves the log id durably for later starts. Rejects with a `StorageError`. */
export async function keepLogId(dataDir: string, id: string): Promise<void> {
  await replaceSmallFile(nodeFileSystem, { directory: dataDir, name: LOG_ID_FILE }, id);
}

/**
 * Returns whether the folder holds a store. Only the file names are checked, so a damaged store counts too.
 */
export async function holdsStore(directory: string): Promise<boolean> {
  const names = (await readdir(directory).catch(nullIfMissing)) ?? [];
  return names.some((name) => name === MANIFEST || firstIndexOf(name) !== null);
}
