/** Counts the completed syncs of a store. While the count moves, its disk is slow at worst, not stopped. */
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
