/**
 * Maintains the *ballast*: files that occupy some disk space, so that the store can free it when other
 * programs have filled the disk. Even a trim needs space, because it writes its record, the hard state, the
 * base and the indexes before it frees anything. disk-space.ts decides when to release the ballast.
 *
 * Another program may take whatever is released. So the ballast has several parts, and a small write such as
 * a vote releases only one. A part is a file with data, such as `3`, plus empty files that occupy inodes,
 * such as `3.1`.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isOutOfSpace, storageFault } from '#storage/storage-fault';
import { blockBytesOf } from './block-size';
import { PRIVATE_FOLDER_MODE } from './file-system';

/**
 * The total size, which is enough for the files that a trim writes, including the recent postings of both
 * indexes.
 */
const BALLAST_BYTES = 2 * 1024 * 1024;
export const BALLAST_PARTS = 8;
/**
 * The number of files in each part. All parts together occupy 40 inodes. A purge may need about 25 at once,
 * for the pieces of a split segment, index runs and small files.
 */
const PART_FILES = 5;
const NAMES = Array.from({ length: BALLAST_PARTS }, (_, part) =>
  Array.from({ length: PART_FILES }, (_, file) => (file === 0 ? `${part}` : `${part}.${file}`)),
).flat();
/** On a tiny disk, the ballast shrinks to the disk's size divided by this number. */
const DISK_SHARE = 16;
const PROBE = 'probe';

export interface Ballast {
  /**
   * Creates the missing files of the ballast, but only if a margin stays free afterwards. The margin is as
   * many bytes as the whole ballast has, and one inode for each part. Resolves with false if the disk lacks
   * the space. Other errors are ignored, so it never rejects.
   *
   * @param mustProveMargin checks the margin even if no file is missing, and tests its bytes by writing them
   */
  hold(mustProveMargin: boolean): Promise<boolean>;
  /** Removes up to this many parts. Resolves with false if nothing was removed, and never rejects. */
  release(parts: number): Promise<boolean>;
}

/** Returns the ballast of the store in this folder. */
export function ballastIn(directory: string): Ballast {
  const folder = join(directory, 'ballast');
  return {
    hold: (mustProveMargin) =>
      complete(directory, folder, mustProveMargin).catch(
        (error: unknown) => !isOutOfSpace(storageFault('the ballast was not written', error)),
      ),
    async release(parts) {
      const held = await readdir(folder).catch((): string[] => []);
      const released = [...new Set(held.map(partOf))].slice(0, parts);
      const names = held.filter((name) => released.includes(partOf(name)));
      const removals = await Promise.allSettled(names.map((name) => rm(join(folder, name))));
      return removals.some(({ status }) => status === 'fulfilled');
    },
  };
}

async function complete(directory: string, folder: string, mustProveMargin: boolean): Promise<boolean> {
  const held = await readdir(folder).catch(() => null);
  const missing = NAMES.filter((name) => !held?.includes(name));
  if (missing.length === 0 && !mustProveMargin) return true;
  const stats = await statfs(directory).catch(() => UNKNOWN);
  const { blocks, bavail, files, ffree } = stats;
  const blockBytes = blockBytesOf(stats);
  const total = blocks === 0 ? BALLAST_BYTES : Math.min(BALLAST_BYTES, Math.floor((blocks * blockBytes) / DISK_SHARE));
  const isDataFile = (name: string): boolean => name === partOf(name);
  const bytesOf = (name: string): number => (isDataFile(name) ? Math.floor(total / BALLAST_PARTS) : 0);
  const marginBytes = total;
  const neededBytes = marginBytes + missing.reduce((sum, name) => sum + bytesOf(name), 0);
  if (blocks > 0 && bavail * blockBytes < neededBytes) return false;
  if (files > 0 && ffree < BALLAST_PARTS + missing.length) return false;
  if (held === null) await mkdir(folder, PRIVATE_FOLDER_MODE);
  for (const name of missing) await write(join(folder, name), bytesOf(name));
  // statfs does not show a quota, so only a write proves that the space is available.
  if (mustProveMargin) await write(join(folder, PROBE), marginBytes);
  await rm(join(folder, PROBE), { force: true });
  return true;
}

function partOf(name: string): string {
  return name.split('.', 1)[0] as string;
}

/** The stand-in for a failed statfs. Its zeros turn off the checks for free bytes and inodes. */
const UNKNOWN = { blocks: 0, bavail: 0, bsize: 0, files: 0, ffree: 0 };

/**
 * Writes a file of random bytes, which a compressing file system cannot shrink. A failed write leaves no
 * file.
 */
async function write(path: string, bytes: number): Promise<void> {
  try {
    await writeFile(path, randomBytes(bytes), { mode: 0o640 });
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}
