/**
 * Reads and atomically replaces a small file that holds one JSON value. A second line with the CRC-32 of the
 * first detects damage (checked-line.ts).
 *
 *     <name>.new is written and synced ─▶ it is renamed over the old file ─▶ the folder is synced
 *
 * A crash leaves either the old or the new content under the name, and perhaps a `<name>.new` that is never
 * read.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { damagedFault, fatalFault, fullFault, isOutOfResources, storageFault } from '#storage/storage-fault';
import { hasFiller } from './bad-sectors';
import { checkedLine, parseCheckedLine } from './checked-line';
import { type FileSystem, type OpenDirectory, type OpenFile, withFile } from './file-system';

const TEMPORARY_SUFFIX = '.new';
/**
 * After the disk has refused a write, a temporary file for more than this many bytes (one block) is removed
 * to free its space. A smaller one stays, and the next attempt overwrites it.
 */
const LEFTOVER_BYTES_MAX = 4096;

/**
 * Durably replaces the content of the file `name` by `value`. Rejects with a `StorageError`. The code `full`
 * means that no space or descriptor was free, and the old content stays. Any other failure is fatal.
 *
 * @param value a JSON value, or a buffer that already holds a checked line
 */
export async function replaceSmallFile(
  fileSystem: FileSystem,
  { directory, name }: { readonly directory: string; readonly name: string },
  value: unknown,
): Promise<void> {
  const temporary = join(directory, name + TEMPORARY_SUFFIX);
  const bytes = Buffer.isBuffer(value) ? value : checkedLine(value);
  // The folder is opened first, so that a lack of descriptors cannot prevent its sync after the rename.
  const folder = await openDirectory(fileSystem, directory, `${name} was not written`);
  try {
    await writeWhole(fileSystem, temporary, bytes);
    await fileSystem.rename(temporary, join(directory, name)).catch(throwRefusal);
    await folder.sync();
  } catch (cause) {
    if (!(cause instanceof OutOfResources)) throw fatalFault(`${name} could not be made durable`, cause);
    if (bytes.length > LEFTOVER_BYTES_MAX) await fileSystem.remove(temporary).catch(() => undefined);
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
 * Opens a folder, so that later changes to its names can be synced. Rejects with a `StorageError` whose
 * message begins with `what`, and whose code is `full` if no descriptor is free.
 */
export async function openDirectory(fileSystem: FileSystem, path: string, what: string): Promise<OpenDirectory> {
  try {
    return await fileSystem.openDirectory(path);
  } catch (cause) {
    throw storageFault(what, cause);
  }
}

/**
 * Returns the value in the file `name`, or null if there is no such file. Rejects with a `StorageError`
 * `damaged` if the file has an unreadable sector or does not match its checksum. Other system errors pass
 * through.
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

/**
 * Signals that no space or descriptor was free for the temporary file or its rename. The old file is
 * unchanged.
 */
class OutOfResources extends Error {}

function throwRefusal(cause: unknown): never {
  throw isOutOfResources(cause) ? new OutOfResources('no room', { cause }) : cause;
}

async function writeWhole(fileSystem: FileSystem, path: string, bytes: Buffer): Promise<void> {
  let file: OpenFile | null = null;
  try {
    file = await fileSystem.open(path, 'create');
    await file.write(bytes, 0);
  } catch (cause) {
    await file?.close();
    throwRefusal(cause);
  }
  // A failed sync is fatal even if its code is ENOSPC, so it must not become an `OutOfResources`.
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
