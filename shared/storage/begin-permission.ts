/**
 * Creates, reads and removes the one-time permission to bootstrap a log: a file `begin` in a node's data
 * folder. A node with the permission may bootstrap one log, after it has listened and heard of no node that
 * holds one, and it removes the file before it bootstraps.
 *
 * The permission lies on the disk that the log will be on. A node that loses the disk has lost the permission
 * too, so no restart with an empty folder can bootstrap a second log.
 */
import { join } from 'node:path';
import type { FileSystem } from './disk/io/file-system';
import { removeSmallFile, replaceSmallFile } from './disk/io/small-file';

const BEGIN = 'begin';

interface StoreLocation {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

/**
 * Resolves with whether the folder holds the permission. Looks at the file's name only: the file is
 * written as a whole or not at all. Rejects with the system error when the file cannot be read.
 */
export async function hasBeginPermission({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  return (await fileSystem.readAll(join(directory, BEGIN))) !== null;
}

/**
 * Writes the permission durably; one that exists is replaced. Rejects with a `StorageError`
 * (`full`, `failed`).
 */
export function createBeginPermission({ fileSystem, directory }: StoreLocation): Promise<void> {
  // The stored key for "may bootstrap" is `mayBegin`.
  return replaceSmallFile(fileSystem, { directory, name: BEGIN }, { mayBegin: 'one log' });
}

/**
 * Removes the permission durably. Without one it only syncs the folder, so that an earlier removal
 * survives a power loss. Rejects with a `StorageError` `full` when no descriptor is free, otherwise
 * with the system error of the file operation.
 */
export function removeBeginPermission({ fileSystem, directory }: StoreLocation): Promise<void> {
  return removeSmallFile(fileSystem, { directory, name: BEGIN });
}
