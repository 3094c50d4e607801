/**
 * Reads and replaces a small file with one JSON value. A replacement is written under another name,
 * synced, renamed over the old file, and the folder is synced: after a crash the file is the old or
 * the new one. A second line with the CRC-32 of the first detects damage.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { damagedFault, fatalFault, fullFault, isOutOfResources, storageFault } from '#storage/storage-fault';
import { hasFiller } from './bad-sectors';
import { checkedLine, parseCheckedLine } from './checked-line';
import { type FileSystem, type OpenDirectory, type OpenFile, withFile } from './file-system';

const BESIDE = '.new';
/** A refused write of up to one block keeps its file for the next attempt. A larger one frees the space. */
const LEFTOVER_BYTES_MAX = 4096;

/**
 * Makes `value` the content of `name` in `directory`, durably. Rejects with a `StorageError`:
 * `full` when the disk is full, or no descriptor is free, and the old content stays, otherwise
 * `failed`.
 * @param value a buffer is a checked line already
 */
export async function replaceSmallFile(
  fileSystem: FileSystem,
  { directory, name }: { readonly directory: string; readonly name: string },
  value: unknown,
): Promise<void> {
  const beside = join(directory, name + BESIDE);
  const bytes = Buffer.isBuffer(value) ? value : checkedLine(value);
  const folder = await openDirectory(fileSystem, directory, `${name} was not written`);
  try {
    await writeWhole(fileSystem, beside, bytes);
    await fileSystem.rename(beside, join(directory, name));
    await folder.sync();
  } catch (cause) {
    if (!(cause instanceof OutOfResources)) throw fatalFault(`${name} could not be made durable`, cause);
    if (bytes.length > LEFTOVER_BYTES_MAX) await fileSystem.remove(beside).catch(() => undefined);
    throw fullFault(`${name} was not written`, cause.cause);
  } finally {
    await folder.close();
  }
}

/**
 * Removes `name` durably. Without such a file it only syncs the folder, so that an earlier removal
 * survives a power loss. Rejects with a `StorageError` `full` when no descriptor is free, otherwise
 * with the system error of the file operation.
 */
export async function removeSmallFile(
  fileSystem: FileSystem,
  { directory, name }: { readonly directory: string; readonly name: string },
): Promise<void> {
  await withFile(openDirectory(fileSystem, directory, `${name} was not removed`), async (folder) => {
    await fileSystem.remove(join(directory, name)).catch(nullIfMissing);
    await folder.sync();
  });
}

/**
 * Opens a folder before names in it are changed. Rejects with a `StorageError`, `full` when no
 * descriptor is free; `what` begins its message.
 */
export async function openDirectory(fileSystem: FileSystem, path: string, what: string): Promise<OpenDirectory> {
  try {
    return await fileSystem.openDirectory(path);
  } catch (cause) {
    throw storageFault(what, cause);
  }
}

/**
 * The value in `name`; null when there is no such file. Rejects with a `StorageError` `damaged`
 * when it cannot be read, or does not match its checksum.
 */
export async function readSmallFile(
  fileSystem: FileSystem,
  { directory, name }: { readonly directory: string; readonly name: string },
): Promise<unknown> {
  const bytes = await fileSystem.readAll(join(directory, name));
  if (bytes === null) return null;
  const read = parseCheckedLine(bytes);
  if (read !== null) return read.value;
  throw damagedFault(
    `${join(directory, name)} ${hasFiller(bytes) ? 'gives a read error' : 'does not match its checksum'}`,
  );
}

/** The old file is unchanged. */
class OutOfResources extends Error {}

async function writeWhole(fileSystem: FileSystem, path: string, bytes: Buffer): Promise<void> {
  let file: OpenFile | null = null;
  try {
    file = await fileSystem.open(path, 'create');
    await file.write(bytes, 0);
  } catch (cause) {
    await file?.close();
    if (isOutOfResources(cause)) throw new OutOfResources('no room', { cause });
    throw cause;
  }
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
