/**
 * Writes the permission to bootstrap a log (begin-permission.ts) into a node's folder, unless the folder may
 * hold a log already. `rlog begin` and the launcher call this before the node's first start.
 */
import { createBeginPermission } from './begin-permission';
import { nodeFileSystem } from './disk/io/file-system';
import { giveToFolderOwner } from './folder-owner';
import { inspectStore } from './inspect';

/** The folder holds a log, or it cannot be determined whether it does. Nothing was written. */
class PermissionRefused extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'PermissionRefused';
  }
}

/**
 * Permits the node with this folder to bootstrap one log. Creates the folder if it does not exist, and
 * succeeds also if the permission exists already. A running node sees the permission at its next start.
 * Rejects with a `PermissionRefused`, a `StorageError` or a system error.
 */
export async function writeBeginPermission(directory: string): Promise<void> {
  const found = await inspectStore(nodeFileSystem, directory);
  const hasConfiguration = found !== null && found.list !== null;
  if (found !== null && (found.identity !== null || hasConfiguration)) {
    const log = found.identity ?? 'a log whose id is not known';
    throw new PermissionRefused(
      `${directory} already holds a log (${log}), so its node needs no permission. Nothing was written.`,
    );
  }
  const [damage] = found?.damages ?? [];
  const isBeingReplaced = found !== null && found.salvage !== null;
  if (damage !== undefined || isBeingReplaced) {
    const what = damage === undefined ? 'its store is being replaced' : `${damage.file}: ${damage.what}`;
    throw new PermissionRefused(
      `${directory} is damaged and may have held a log (${what}). Nothing was written. Start its node, which rebuilds the store from what ` +
        'is left, or use another folder.',
    );
  }
  await nodeFileSystem.makeDirectory(directory);
  await createBeginPermission({ fileSystem: nodeFileSystem, directory });
  await giveToFolderOwner(directory);
}
