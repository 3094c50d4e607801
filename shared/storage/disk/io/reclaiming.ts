/**
 * Wraps a file system so that an operation that finds no free descriptor is retried once. Before the retry,
 * it closes the segment files that are only kept open for later reads. Under a low `ulimit -n`, those files
 * would otherwise block appends and votes permanently.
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
    // This reclaims first instead of retrying. A retry would find the folder present, and skip the sync that
    // failed.
    makeDirectory: (path) => reclaim().then(() => fileSystem.makeDirectory(path)),
  });
}
