/**
 * Changes the owner of the files in a folder to the owner of the folder itself. An operator may run
 * `rlog begin`, `rlog restore` or `rlog backup DIR` as root, and the user of the node or of the backup timer
 * could then not open the new files.
 */
import { lchown, lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Does nothing unless the process runs as root.
 * @param names the files to change. By default, those are all files in the folder and below it.
 */
export async function giveToFolderOwner(directory: string, names?: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await lstat(directory);
  for (const name of names ?? (await readdir(directory, { recursive: true }))) {
    const path = join(directory, name);
    const stats = await lstat(path);
    if (stats.uid !== uid || stats.gid !== gid) await lchown(path, uid, gid);
  }
}
