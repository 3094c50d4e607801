/**
 * Replaces a file by a copy. That is also the only way to change a segment around unreadable bytes, which may
 * be intact: the *original* is renamed into a set-aside folder, and the copy has filler in their place.
 *
 *     <segment>.new is synced ─▶ the original moves to the folder ─▶ the copy takes its name
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { fatalFault, isFailedSync, storageFault } from '#storage/storage-fault';
import type { StoreLocation } from '../format/files';
import { type OpenFile, readRange, withFile } from '../io/file-system';
import { setAsideAmong } from '../set-aside/folder';

const COPY_BYTES = 1024 * 1024;
const SEGMENT_COPY = /^([0-9]{16}\.log)\.new$/;

export interface Rewrite {
  readonly name: string;
  /** Every open removes it. */
  readonly temporary?: string;
  /** Left out: the source's. */
  readonly size?: number | undefined;
  /** Replaces the first bytes. */
  readonly header?: Buffer;
  /** Creates the folder for the original. Left out: it is not kept, so all of the source must be readable. */
  readonly keepIn?: () => Promise<StoreLocation>;
}

/** Durably. Rejects with a `StorageError`; after `full` nothing has changed. */
export async function rewriteFile(location: StoreLocation, source: OpenFile, rewrite: Rewrite): Promise<void> {
  const { fileSystem, directory } = location;
  const { name, temporary = `${name}.new`, size = await source.size(), header, keepIn } = rewrite;
  const [copyPath, path] = [join(directory, temporary), join(directory, name)];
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
    throw (isFailedSync(cause) ? fatalFault : storageFault)(what, cause);
  }
  try {
    // A resumed repair may have kept the original already.
    if (folder !== undefined && !(await fileSystem.list(folder.directory)).includes(name)) {
      await fileSystem.syncDirectory(directory);
      await fileSystem.rename(path, join(folder.directory, name)).catch(nullIfMissing);
      await fileSystem.syncDirectory(folder.directory);
    }
    await fileSystem.rename(copyPath, path);
    await fileSystem.syncDirectory(directory);
  } catch (cause) {
    throw fatalFault(what, cause);
  }
}

/** Completes or discards the interrupted rewrite of a segment. Rejects with the system error. */
export async function finishRewrite({ fileSystem, directory }: StoreLocation): Promise<void> {
  const names = await fileSystem.list(directory);
  for (const [copy, name] of names.map((each) => SEGMENT_COPY.exec(each) ?? [])) {
    if (copy === undefined || name === undefined) continue;
    // After a kill the original's new name may not be durable yet.
    for (const folder of setAsideAmong(names)) await fileSystem.syncDirectory(join(directory, folder));
    if (names.includes(name)) await fileSystem.remove(join(directory, copy));
    else await fileSystem.rename(join(directory, copy), join(directory, name));
    await fileSystem.syncDirectory(directory);
  }
}
