/**
 * Keeps the ballast: files that hold back some space for the day when other programs fill the disk. A trim
 * has to write its record, the hard state, the base and the indexes before it frees anything.
 *
 * It has several parts, so that a vote spends only one. Whatever is released may be taken by another
 * program. A part is a file with bytes, such as `3`, and empty files that hold inodes, such as `3.1`.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isOutOfSpace, storageFault } from '#storage/storage-fault';

/** Enough for those files, and for the recent postings of both indexes. */
const BALLAST_BYTES = 2 * 1024 * 1024;
export const BALLAST_PARTS = 8;
/** 40 in all. A purge may need some 25 at once: for the pieces of a split segment, runs and small files. */
const PART_FILES = 5;
const NAMES = Array.from({ length: BALLAST_PARTS }, (_, part) =>
  Array.from({ length: PART_FILES }, (_, file) => (file === 0 ? `${part}` : `${part}.${file}`)),
).flat();
/** A tiny disk gives up no more than this fraction. */
const DISK_SHARE = 16;
const PROBE = 'probe';

export interface Ballast {
  /**
   * Completes the ballast. Resolves with false when the disk has no space; never rejects.
   * @param mustSpare as many bytes again have to be free, and one inode for each part
   */
  hold(mustSpare: boolean): Promise<boolean>;
  /** Removes so many of its parts. Resolves with false when none was left; never rejects. */
  release(parts: number): Promise<boolean>;
}

/** The ballast of the store in this folder. */
export function ballastIn(directory: string): Ballast {
  const folder = join(directory, 'ballast');
  return {
    hold: (mustSpare) =>
      complete(directory, folder, mustSpare).catch(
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

async function complete(directory: string, folder: string, mustSpare: boolean): Promise<boolean> {
  const held = await readdir(folder).catch(() => null);
  const missing = NAMES.filter((name) => !held?.includes(name));
  if (missing.length === 0 && !mustSpare) return true;
  const { blocks, bavail, bsize, files, ffree } = await statfs(directory).catch(() => UNKNOWN);
  const total = blocks === 0 ? BALLAST_BYTES : Math.min(BALLAST_BYTES, Math.floor((blocks * bsize) / DISK_SHARE));
  const bytesOf = (name: string): number => (name === partOf(name) ? Math.floor(total / BALLAST_PARTS) : 0);
  if (blocks > 0 && bavail * bsize < missing.reduce((sum, name) => sum + bytesOf(name), total)) return false;
  if (files > 0 && ffree < BALLAST_PARTS + missing.length) return false;
  if (held === null) await mkdir(folder);
  for (const name of missing) await write(join(folder, name), bytesOf(name));
  // Only a write shows a quota.
  if (mustSpare) await write(join(folder, PROBE), total);
  await rm(join(folder, PROBE), { force: true });
  return true;
}

function partOf(name: string): string {
  return name.split('.', 1)[0] as string;
}

const UNKNOWN = { blocks: 0, bavail: 0, bsize: 0, files: 0, ffree: 0 };

/** Random bytes, so that a compressing file system allocates them. */
async function write(path: string, bytes: number): Promise<void> {
  try {
    await writeFile(path, randomBytes(bytes), { mode: 0o640 });
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}
