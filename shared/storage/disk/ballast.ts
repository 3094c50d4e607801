/**
 * Keeps the ballast: a file that holds some room back for the day when other programs fill the disk.
 * A trim has to write its record, the hard state, the base and the indexes before it frees anything.
 */
import { randomBytes } from 'node:crypto';
import { open, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { isOutOfSpace, storageFault } from '../storage-fault';

/** Enough for those files, and for the recent places of both indexes. */
const BALLAST_BYTES = 2 * 1024 * 1024;
/** A tiny disk gives up no more than this fraction. */
const DISK_SHARE = 16;

export interface Ballast {
  /** Writes the file, if as much again is free. Resolves with false when the disk has no room; never rejects. */
  hold(): Promise<boolean>;
  /** Removes the file. Never rejects. */
  release(): Promise<void>;
}

/** The ballast of the store in this folder. */
export function ballastIn(directory: string): Ballast {
  const path = join(directory, 'ballast');
  const release = (): Promise<void> => rm(path, { force: true }).catch(() => undefined);
  return {
    release,
    hold: () =>
      write(directory, path).catch(async (error: unknown) => {
        await release();
        return !isOutOfSpace(storageFault('the ballast was not written', error));
      }),
  };
}

async function write(directory: string, path: string): Promise<boolean> {
  const { blocks, bavail, bsize } = await statfs(directory).catch(() => ({ blocks: 0, bavail: 0, bsize: 0 }));
  const bytes = blocks === 0 ? BALLAST_BYTES : Math.min(BALLAST_BYTES, Math.floor((blocks * bsize) / DISK_SHARE));
  if ((await stat(path).catch(() => null))?.size === bytes) return true;
  if (blocks > 0 && bavail * bsize < 2 * bytes) return false;
  const file = await open(path, 'w', 0o640);
  try {
    // Random, so that a compressing file system allocates it. The second half tests a quota, which statfs omits.
    await file.writeFile(randomBytes(2 * bytes));
    await file.truncate(bytes);
    return true;
  } finally {
    await file.close();
  }
}
