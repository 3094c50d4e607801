/**
 * Creates, reads and removes the one-time permission to bootstrap a log, which is the file `begin` in a
 * node's data folder. A node with the permission first listens for other nodes, and bootstraps a log only if
 * it hears of none that holds a log. The node removes the file before it bootstraps, so a crash in between
 * leaves neither a log nor a permission.
 *
 * The permission is on the same disk as the future log. A node that loses the disk loses the permission too,
 * so a restart with an empty folder cannot bootstrap a second log.
 */
import { join } from 'node:path';
import type { FileSystem } from './disk/io/file-system';
import { removeSmallFile, replaceSmallFile } from './disk/io/small-file';

export const BEGIN = 'begin';

interface StoreLocation {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

/**
 * Resolves with whether the folder holds the permission. The file's content is not checked, because the file
 * is written atomically. Rejects with the system error if the file cannot be read.
 */
export async function hasBeginPermission({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  return (await fileSystem.readAll(join(directory, BEGIN))) !== null;
}

/**
 * Writes the permission durably, and replaces an existing one. Rejects with a `StorageError` (`full`,
 * `failed`).
 */
export function createBeginPermission({ fileSystem, directory }: StoreLocation): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: BEGIN }, { mayBegin: 'one log' });
}

/**
 * Removes the permission durably. If the file is already gone, the folder is still synced, so that an earlier
 * removal survives a power loss. Rejects with a `StorageError` `full` if no file descriptor is free, and
 * otherwise with the system error.
 */
export function removeBeginPermission({ fileSystem, directory }: StoreLocation): Promise<void> {
  return removeSmallFile(fileSystem, { directory, name: BEGIN });
}
