/**
 * Keeps the ballast: files that hold back some room for the day when other programs fill the disk. A
 * trim has to write its record, the hard state, the base and the indexes before it frees anything.
 *
 * It has several files, so that it also holds inodes, and so that a vote spends only a part. Whatever
 * is released may be taken by another program.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isOutOfSpace, storageFault } from '../storage-fault';

/** Enough for those files, and for the recent places of both indexes. */
const BALLAST_BYTES = 2 * 1024 * 1024;
export const BALLAST_FILES = 8;
/** A tiny disk gives up no more than this fraction. */
const DISK_SHARE = 16;
const PROBE = 'probe';

export interface Ballast {
  /**
   * Completes the ballast. Resolves with false when the disk has no room; never rejects.
   * @param mustSpare as much again has to be free
   */
  hold(mustSpare: boolean): Promise<boolean>;
  /** Removes so many of its files. Resolves with false when none was left; never rejects. */
  release(files: number): Promise<boolean>;
}

/** The ballast of the store in this folder. */
export function ballastIn(directory: string): Ballast {
  const folder = join(directory, 'ballast');
  return {
    hold: (mustSpare) =>
      complete(directory, folder, mustSpare).catch(
        (error: unknown) => !isOutOfSpace(storageFault('the ballast was not written', error)),
      ),
    async release(files) {
      const names = (await readdir(folder).catch(() => [])).slice(0, files);
      const removals = await Promise.allSettled(names.map((name) => rm(join(folder, name))));
      return removals.some(({ status }) => status === 'fulfilled');
    },
  };
}

async function complete(directory: string, folder: string, mustSpare: boolean): Promise<boolean> {
  const held = await readdir(folder).catch(() => null);
  const missing = Array.from({ length: BALLAST_FILES }, (_, at) => `${at}`).filter((name) => !held?.includes(name));
  if (missing.length === 0 && !mustSpare) return true;
  const { blocks, bavail, bsize, files, ffree } = await statfs(directory).catch(() => UNKNOWN);
  const total = blocks === 0 ? BALLAST_BYTES : Math.min(BALLAST_BYTES, Math.floor((blocks * bsize) / DISK_SHARE));
  const bytes = Math.floor(total / BALLAST_FILES);
  if (blocks > 0 && bavail * bsize < total + missing.length * bytes) return false;
  if (files > 0 && ffree < BALLAST_FILES + missing.length) return false;
  if (held === null) await mkdir(folder);
  for (const name of missing) await write(join(folder, name), bytes);
  // Only a write shows a quota.
  if (mustSpare) await write(join(folder, PROBE), total);
  await rm(join(folder, PROBE), { force: true });
  return true;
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
