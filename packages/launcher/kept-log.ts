/**
 * Decides which log the nodes follow, and whether the master may bootstrap one although the broker knows one.
 *
 * The first start leaves LOG_ID at `auto`, and keeps the id of its log in the file `log-id`. Every later
 * start passes it, so no node that has lost its disk can bootstrap a second log.
 *
 * Under `auto` a log is bootstrapped only on a broker that knows of none. RabbitMQ's data can outlive the
 * data folder: a broker that the user gives, or the volume of a container. The first start of an empty folder
 * therefore permits its master to bootstrap one log; the master then listens for UNHEALTHY_AFTER_MS and
 * bootstraps unless a node that it hears holds a log.
 *
 * A folder that `rlog restore` has made says so once: its log is the one that is meant from then on.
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

const LOG_ID = 'log-id';

/**
 * `folders` are the nodes', the master's first. Returns the id of the log that an earlier start has
 * kept, null for none; `isGone`: no folder has any of it. @throws LaunchError for an unreadable id.
 */
export async function prepareLog(dataDir: string, folders: readonly string[]) {
  const id = (await takeRestoredLogId(dataDir, folders)) ?? (await readKeptLogId(dataDir));
  const isEmpty = !(await Promise.all(folders.map(holdsStore))).includes(true);
  if (id === null && isEmpty && folders[0] !== undefined) await writeBeginPermission(folders[0]);
  return { id, isGone: id !== null && isEmpty };
}

/** The id that `prepareLog` will return; changes nothing. @throws LaunchError for an unreadable id */
export async function findLogId(dataDir: string, folders: readonly string[]): Promise<string | null> {
  return (await findRestored(folders))?.log ?? (await readKeptLogId(dataDir));
}

/** Whether the folders hold the log of an earlier start, rather than none or a restored one. */
export async function hasRunBefore(dataDir: string, folders: readonly string[]): Promise<boolean> {
  if ((await readKeptLogId(dataDir)) === null || (await findRestored(folders)) !== null) return false;
  return (await Promise.all(folders.map(holdsStore))).includes(true);
}

/** The id of the log in a folder that was restored since the last start, which is kept now; null: in none. */
async function takeRestoredLogId(dataDir: string, folders: readonly string[]): Promise<string | null> {
  const restored = await findRestored(folders);
  if (restored === null) return null;
  const { log, directory } = restored;
  await keepLogId(dataDir, log);
  await removeSmallFile(nodeFileSystem, { directory, name: RESTORE_NOTE });
  return log;
}

async function findRestored(folders: readonly string[]) {
  for (const directory of folders) {
    const log = (await readRestoreNote({ fileSystem: nodeFileSystem, directory }))?.log ?? null;
    if (log !== null) return { log, directory };
  }
  return null;
}

async function readKeptLogId(dataDir: string): Promise<string | null> {
  try {
    const kept = await readSmallFile(nodeFileSystem, { directory: dataDir, name: LOG_ID });
    return typeof kept === 'string' ? kept : null;
  } catch (cause) {
    if (!(cause instanceof StorageError)) throw cause;
    throw new LaunchError(
      `${cause.message}. It holds the id of the log in this folder, which "${RLOG} inspect ${join(dataDir, 'master')}" shows too.\n` +
        `Delete ${join(dataDir, LOG_ID)}, and set LOG_ID to that id for one start: the file is then rewritten.`,
      { cause },
    );
  }
}

/** Durable when it resolves. Rejects with a `StorageError`. */
export async function keepLogId(dataDir: string, id: string): Promise<void> {
  await replaceSmallFile(nodeFileSystem, { directory: dataDir, name: LOG_ID }, id);
}

/** By the names of the files alone; a damaged store is one. */
async function holdsStore(directory: string): Promise<boolean> {
  const names = (await readdir(directory).catch(nullIfMissing)) ?? [];
  return names.some((name) => name === MANIFEST || firstIndexOf(name) !== null);
}
