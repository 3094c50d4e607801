/** Opens the folder of a backup set (shared/storage/backup/set/files.ts) for the commands that use one. */
import { existsSync } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { join, sep } from 'node:path';
import type { Context, Local } from '#cli/command-line/command';
import { notify, notifyOfWait } from '#cli/io/output';
import { RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { systemErrorCode } from '#process/system-error';
import { type Chain, listSet } from '#storage/backup/set/files';
import { MANIFEST } from '#storage/disk/format/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { type StoreLock, takeStoreLock } from '#storage/disk/io/lock/lock';
import { StorageError } from '#storage/log-store';

/** The beginning of the names of the lock and of an unfinished file. */
export const WORK = 'rlog-backup';
const UNFINISHED = new RegExp(`^${WORK}\\.[0-9a-f]{8}\\.part$`);
const LOCK_POLL_MS = 100;
/** The most names of stray files that a notice lists. */
const STRAYS_NAMED = 3;

export async function isFolder(path: string): Promise<boolean> {
  return (await stat(path).catch(() => null))?.isDirectory() === true;
}

/** Whether `rlog backup` takes the path for a set. A final slash names a folder that need not exist yet. */
export async function namesFolder(path: string): Promise<boolean> {
  return path.endsWith('/') || path.endsWith(sep) || isFolder(path);
}

/** Lists the chains of a set for a restore or a check, and names the backups that those leave out. */
export async function chainsIn(directory: string, local: Local): Promise<readonly Chain[]> {
  const { chains, strays } = await listSet(nodeFileSystem, directory);
  const more = strays.length > STRAYS_NAMED ? ` and ${strays.length - STRAYS_NAMED} more` : '';
  const names = `${strays.slice(0, STRAYS_NAMED).join(', ')}${more}`;
  if (strays.length > 0) notify(local, `not part of a backup set in ${directory}, and not read unless named: ${names}`);
  return chains;
}

/**
 * Creates the folder if it is missing, and runs `use` while no other `rlog backup` works in it. It waits for
 * such a command for `bulkRetryMs`.
 * @throws RlogError, a storage or system error, or the error of `use`
 */
export async function withLockedSet<Result>(
  directory: string,
  context: Context,
  use: (lock: StoreLock) => Promise<Result>,
): Promise<Result> {
  if (existsSync(join(directory, MANIFEST)))
    throw new RlogError(`${directory} is the data folder of a node: name another folder for the backups`, false);
  await nodeFileSystem.makeDirectory(directory);
  const lock = await awaitLock(directory, context).catch(async (error: unknown) => {
    // Only a command that has found the lock free or abandoned tries to write it, so no other is running.
    if (!isDiskFull(error)) throw error;
    await removeUnfinished(directory);
    return awaitLock(directory, context);
  });
  try {
    await removeUnfinished(directory);
    return await use(lock);
  } finally {
    await lock.release();
  }
}

export function isDiskFull(error: unknown): boolean {
  return [error, Object(error).cause].some((each) => ['ENOSPC', 'EDQUOT'].includes(systemErrorCode(each) ?? ''));
}

/** Removes the remains of killed commands. Only the holder of the lock writes such a file. */
async function removeUnfinished(directory: string): Promise<void> {
  for (const name of await nodeFileSystem.list(directory))
    if (UNFINISHED.test(name)) await rm(join(directory, name), { force: true });
}

async function awaitLock(directory: string, context: Context): Promise<StoreLock> {
  for (let deadline: number | undefined; ; await pause(LOCK_POLL_MS)) {
    try {
      return await takeStoreLock(directory, { name: `${WORK}.lock` });
    } catch (cause) {
      if (!(cause instanceof StorageError) || cause.code !== 'locked') throw cause;
      if (deadline === undefined && context.bulkRetryMs > 0) notifyOfWait(context, cause.message);
      deadline ??= performance.now() + context.bulkRetryMs;
      const advice = 'Nothing was written; --retry lets this command wait longer';
      if (performance.now() >= deadline)
        throw new RlogError(`another backup is running: ${cause.message}. ${advice}`, false, { cause });
    }
  }
}
