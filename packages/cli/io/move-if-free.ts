/**
 * Gives a complete file its final name, unless that name is taken. The name never refers to anything else,
 * such as an empty placeholder, so a kill at any moment leaves either the whole file or a free name.
 *
 * A hard link does that in one step. FAT and some network mounts have no hard links, and `rename` replaces an
 * existing file. A lock file would outlive a killed command, and block the name. So racing commands take these
 * steps there:
 *
 * 1. *Claim* the name, by renaming the temporary file to `<temporary>~`.
 * 2. Revoke all other claims to the name, by renaming their files back.
 * 3. If the name is free, rename the claim to it. That fails if the claim was revoked: start again.
 *
 * Of two commands, the one that claims later finds either the other's claim in step 2, or its finished file in
 * step 3. A program that makes no claim is overwritten only if it creates the file in the middle of step 3.
 */
import { randomInt } from 'node:crypto';
import { link, lstat, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { nullIfMissing } from '#process/system-error';
import { errorCode, nodeFileSystem } from '#storage/disk/io/file-system';
import { removedAfter } from './temporary';

const CLAIM = /^(.*)\.[0-9a-f]{8}\.part~$/s;
/** Two commands can revoke each other's claims. A random backoff of up to `BACKOFF_MS_MAX` separates them. */
const CLAIMS_MAX = 20;
const BACKOFF_MS_MAX = 200;

/**
 * Moves the file `temporary` to `path`. Resolves with false if `path` exists. Rejects with a system error.
 * @param temporary a path of the form `<path>.<8 hex digits>.part`
 */
export async function moveIfFree(temporary: string, path: string): Promise<boolean> {
  try {
    await link(temporary, path);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false;
    // File systems refuse a link with various codes. Any other fault makes the renames fail too.
    return removedAfter(`${temporary}~`, () => moveByClaim(temporary, path));
  }
  await rm(temporary, { force: true });
  return true;
}

async function moveByClaim(temporary: string, path: string): Promise<boolean> {
  const claim = `${temporary}~`;
  for (let claims = 1; ; claims += 1) {
    await nodeFileSystem.rename(temporary, claim);
    await revokeOthers(claim, path);
    if ((await lstat(path).catch(nullIfMissing)) !== null) return false;
    try {
      await nodeFileSystem.rename(claim, path);
      return true;
    } catch (error) {
      if (errorCode(error) !== 'ENOENT' || claims === CLAIMS_MAX) throw error;
    }
    await pause(randomInt(BACKOFF_MS_MAX));
  }
}

async function revokeOthers(claim: string, path: string): Promise<void> {
  const folder = dirname(path);
  // FAT and SMB ignore the case of names.
  const isRival = (name: string): boolean =>
    name !== basename(claim) && CLAIM.exec(name)?.[1]?.toLowerCase() === basename(path).toLowerCase();
  for (const name of (await nodeFileSystem.list(folder)).filter(isRival))
    await nodeFileSystem.rename(join(folder, name), join(folder, name.slice(0, -1))).catch(nullIfMissing);
}
