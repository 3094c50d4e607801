/**
 * Changes the owner of the files in a data folder to the owner of the folder itself. An operator may run
 * `rlog begin` or `rlog restore` as root, and the node's own user could then not open the new files.
 */
import { lchown, lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** Does nothing unless the process runs as root. */
export async function giveToFolderOwner(directory: string): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await lstat(directory);
  for (const name of await readdir(directory, { recursive: true })) {
    const path = join(directory, name);
    const stats = await lstat(path);
    if (stats.uid !== uid || stats.gid !== gid) await lchown(path, uid, gid);
  }
}
