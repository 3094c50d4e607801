/**
 * Gives a complete file its final name, unless that name is taken. The name never refers to anything else,
 * such as an empty placeholder, so a kill at any moment leaves either the whole file or a free name.
 */
import { link, lstat, rm } from 'node:fs/promises';
import { nullIfMissing } from '#process/system-error';
import { errorCode, nodeFileSystem } from '#storage/disk/io/file-system';

/**
 * Moves the file `temporary` to `path`. Resolves with false if `path` exists. Rejects with a system error.
 */
export async function moveIfFree(temporary: string, path: string): Promise<boolean> {
  try {
    await link(temporary, path);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false;
    // FAT and some network mounts have no hard links, and refuse them with various codes. There, a file that
    // appears between these two calls is replaced. A lock would prevent that, but outlive a killed command.
    if ((await lstat(path).catch(nullIfMissing)) !== null) return false;
    await nodeFileSystem.rename(temporary, path);
  }
  await rm(temporary, { force: true });
  return true;
}
