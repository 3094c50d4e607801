/**
 * Replaces a file by a copy of itself, read from an open descriptor. There are two uses:
 *
 * - A segment or an index run was deleted, replaced or damaged on the disk, but still reads intact through
 *   the descriptor that this process has open. The scrub then restores the file.
 * - A write or truncation would destroy unreadable bytes of a segment, which may be intact and become
 *   readable again. So the *original* file moves into a set-aside folder, and the log continues on a copy
 *   that has filler (io/bad-sectors.ts) in place of those bytes.
 *
 * In the second case, the steps are:
 *
 *     <segment>.new is synced ─▶ the original moves to the folder ─▶ the copy takes its name
 *
 * A crash before the move leaves both files, and the next open deletes the copy. A crash after the move
 * leaves only the complete copy, and the next open renames it (`finishRewrite`).
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { changeFault, fatalFault } from '#storage/storage-fault';
import type { StoreLocation } from '../format/files';
import { type OpenFile, readRange, withFile } from '../io/file-system';
import { setAsideAmong } from '../set-aside/folder';

const COPY_BYTES = 1024 * 1024;
const SEGMENT_COPY = /^([0-9]{16}\.log)\.new$/;

export interface Rewrite {
  readonly name: string;
  /**
   * The name under which the copy is written. The default is `<name>.new`, which `finishRewrite` handles for
   * segments. A crash can leave the copy behind, so other code at open must remove a copy with any other
   * name.
   */
  readonly temporary?: string;
  /** The number of bytes to copy. The default is the size of the source. */
  readonly size?: number | undefined;
  /** A header that replaces the first bytes in the copy. */
  readonly header?: Buffer;
  /**
   * Creates the folder into which the original moves. Without this callback the original is not kept, so
   * every copied byte must be readable.
   */
  readonly keepIn?: () => Promise<StoreLocation>;
}

/**
 * Replaces the file durably by a copy of `source`. Rejects with a `StorageError`; after `full` nothing has
 * changed.
 */
export async function rewriteFile(location: StoreLocation, source: OpenFile, rewrite: Rewrite): Promise<void> {
  const { fileSystem, directory } = location;
  const { name, temporary = `${name}.new`, size = await source.size(), header, keepIn } = rewrite;
  const copyPath = join(directory, temporary);
  const path = join(directory, name);
  const what = `${path} could not be written again`;
  let folder: StoreLocation | undefined;
  try {
    await fileSystem.makeDirectory(directory);
    await withFile(fileSystem.open(copyPath, 'create'), async (copy) => {
      for (let at = 0; at < size; at += COPY_BYTES) {
        const bytes = await readRange(source, at, Math.min(COPY_BYTES, size - at), keepIn ? undefined : 'strict');
        if (at === 0) header?.copy(bytes);
        await copy.write(bytes, at);
        await copy.sync();
      }
    });
    folder = await keepIn?.();
  } catch (cause) {
    await fileSystem.remove(copyPath).catch(nullIfMissing);
    throw changeFault(what, cause);
  }
  let hasRenamed = false;
  try {
    // A resumed repair may have kept the original already.
    if (folder !== undefined && !(await fileSystem.list(folder.directory)).includes(name)) {
      // The copy's name must be durable first. Otherwise a power loss could leave the store with neither
      // file.
      await fileSystem.syncDirectory(directory);
      await fileSystem.rename(path, join(folder.directory, name)).catch(nullIfMissing);
      hasRenamed = true;
      await fileSystem.syncDirectory(folder.directory);
    }
    await fileSystem.rename(copyPath, path);
    hasRenamed = true;
    await fileSystem.syncDirectory(directory);
  } catch (cause) {
    // After the first rename, only the next open can complete the rewrite, and it needs the copy.
    const fault = (hasRenamed ? fatalFault : changeFault)(what, cause);
    if (!fault.fatal) await fileSystem.remove(copyPath);
    throw fault;
  }
}

/** Completes or discards the interrupted rewrite of a segment. Rejects with the system error. */
export async function finishRewrite({ fileSystem, directory }: StoreLocation): Promise<void> {
  const names = await fileSystem.list(directory);
  for (const [copy, name] of names.map((each) => SEGMENT_COPY.exec(each) ?? [])) {
    if (copy === undefined || name === undefined) continue;
    // After a kill, the original's name in the set-aside folder may not be durable yet. A power loss after
    // the rename below could then lose the original.
    for (const folder of setAsideAmong(names)) await fileSystem.syncDirectory(join(directory, folder));
    if (names.includes(name)) await fileSystem.remove(join(directory, copy));
    else await fileSystem.rename(join(directory, copy), join(directory, name));
    await fileSystem.syncDirectory(directory);
  }
}
