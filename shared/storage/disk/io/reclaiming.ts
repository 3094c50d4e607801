/**
 * Repeats a file operation that has found no free descriptor, after closing the files that are only
 * kept open for later reads. Under a low `ulimit -n` they would otherwise block appends and votes for good.
 */
import { isOutOfDescriptors } from '#storage/storage-fault';
import { type FileSystem, withOperations } from './file-system';

/** @param reclaim closes the files that nothing uses; never rejects */
export function reclaiming(fileSystem: FileSystem, reclaim: () => Promise<void>): FileSystem {
  const retried = <T>(operation: () => Promise<T>): Promise<T> =>
    operation().catch(async (error: unknown) => {
      if (!isOutOfDescriptors(error)) throw error;
      await reclaim();
      return operation();
    });
  return withOperations(fileSystem, {
    list: (path) => retried(() => fileSystem.list(path)),
    open: (path, mode) => retried(() => fileSystem.open(path, mode)),
    readAll: (path) => retried(() => fileSystem.readAll(path)),
    openDirectory: (path) => retried(() => fileSystem.openDirectory(path)),
    syncDirectory: (path) => retried(() => fileSystem.syncDirectory(path)),
    // A second attempt would find the folder, and skip the sync that has failed.
    makeDirectory: (path) => reclaim().then(() => fileSystem.makeDirectory(path)),
  });
}
