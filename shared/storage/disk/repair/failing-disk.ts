/**
 * Refuses to open a store whose disk is failing as a whole.
 *
 * If store.json or promise.json is unreadable, a repair follows, and sets aside everything that it cannot
 * read. On a disk that fails every read for a while, that would empty the log although the error is
 * transient. So the open first looks for a second unreadable file. A single unreadable file counts as a bad
 * sector, and is repaired as usual.
 *
 * The search does not wait for both store.json and promise.json to fail, because the page cache may still
 * serve one of them on a failing disk.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { StorageError } from '#storage/log-store';
import { HARD_STATE_FILE, IDS, MANIFEST, MARKER, STREAMS, type StoreLocation } from '../format/files';
import { ifUnreadable } from '../io/bad-sectors';
import { type OpenFile, withFile } from '../io/file-system';
import type { ScanProgress } from '../segments/log-scan';

const CHUNK_BYTES = 4 * 1024 * 1024;
/** The number of bytes that are read between two progress reports. */
const PROGRESS_BYTES = 16 * CHUNK_BYTES;

interface Reading extends StoreLocation {
  readonly onProgress: (progress: ScanProgress) => void;
}

/**
 * Rejects with a `StorageError` `failed` if two files give read errors, and one of them is store.json or
 * promise.json. The check changes nothing. It skips a folder without store.json, so that an operator can
 * rename that file to start the node in spite of the errors.
 *
 * @param reading its file system must pass read errors on, unlike `toleratingBadSectors`
 */
export async function refuseFailingDisk(reading: Reading): Promise<void> {
  const { fileSystem, directory } = reading;
  const first = await firstUnreadable(reading, [MANIFEST, HARD_STATE_FILE]);
  if (first === null || !(await fileSystem.list(directory)).includes(MANIFEST)) return;
  const others = (await filesOf(reading)).filter((name) => name !== first);
  const second = await firstUnreadable(reading, others);
  if (second === null) return;
  const manifest = join(directory, MANIFEST);
  throw new StorageError(
    `${join(directory, first)} and ${join(directory, second)} both give read errors, so the disk may be failing. Nothing was changed. Check the disk, and start again once it can be read. If the errors last and other nodes hold the log, start this node with an empty folder. Otherwise rename ${manifest} to ${MANIFEST}.unreadable and start again: the node then keeps what it can read, sets the rest aside, and needs rlog force (docs/operations/recovery.md)`,
    { code: 'failed', fatal: true },
  );
}

/**
 * Rethrows the error that prevented locking the store. An I/O error is wrapped in advice for the operator.
 */
export function explainUnreadableLock(directory: string, cause: unknown): never {
  return ifUnreadable(cause, () => {
    throw new StorageError(
      `${join(directory, 'lock')} gives an I/O error, so the disk may be failing. Nothing was changed. Check the disk, and start again once it can be read. If the error lasts, make sure that no process uses the folder, delete that file and start again (docs/operations/recovery.md)`,
      { cause, code: 'failed', fatal: true },
    );
  });
}

/** Lists the store's files. The small files come first, because they reveal a failing disk quickly. */
async function filesOf({ fileSystem, directory }: StoreLocation): Promise<string[]> {
  const names = await fileSystem.list(directory);
  const runsIn = async (folder: string): Promise<string[]> =>
    names.includes(folder) ? (await fileSystem.list(join(directory, folder))).map((name) => join(folder, name)) : [];
  return [
    ...names.filter((name) => name === MARKER || name.endsWith('.json')),
    ...names.filter((name) => name.endsWith('.log')),
    ...(await runsIn(IDS)),
    ...(await runsIn(STREAMS)),
  ];
}

async function firstUnreadable(reading: Reading, names: readonly string[]): Promise<string | null> {
  for (const name of names) if (!(await isReadable(reading, name))) return name;
  return null;
}

async function isReadable({ fileSystem, directory, onProgress }: Reading, name: string): Promise<boolean> {
  const readWhole = async (file: OpenFile): Promise<void> => {
    const bytesTotal = await file.size();
    const chunk = Buffer.allocUnsafe(Math.min(bytesTotal, CHUNK_BYTES));
    for (let bytes = 0; bytes < bytesTotal; bytes += chunk.length) {
      await file.read(chunk, bytes);
      if ((bytes + chunk.length) % PROGRESS_BYTES === 0)
        onProgress({ records: 0, bytes: bytes + chunk.length, bytesTotal });
    }
  };
  try {
    await withFile(fileSystem.open(join(directory, name), 'read'), readWhole).catch(nullIfMissing);
    return true;
  } catch (error) {
    return ifUnreadable(error, () => false);
  }
}
