/**
 * Wraps a file system to count the completed syncs of a store. A rising count shows that the disk is at worst
 * slow, and has not stalled.
 */
import type { FileSystem } from './file-system';

export interface SyncCount {
  count: number;
}

export function countingSyncs(fileSystem: FileSystem, syncs: SyncCount): FileSystem {
  const count = (): void => {
    syncs.count += 1;
  };
  const counted = <T extends { sync(): Promise<void> }>(opened: T): T => {
    const sync = opened.sync.bind(opened);
    opened.sync = () => sync().then(count);
    return opened;
  };
  return {
    ...fileSystem,
    open: (path, mode) => fileSystem.open(path, mode).then(counted),
    openDirectory: (path) => fileSystem.openDirectory(path).then(counted),
    syncDirectory: (path) => fileSystem.syncDirectory(path).then(count),
  };
}
