/**
 * Replaces the base and the indexes of a store by those of another node's snapshot, and keeps the records
 * after it, the store id and the hard state. The running store makes a segment begin at the snapshot's
 * base and renames the snapshot to `snapshot-indexes`. The next open does the rest, and removes that file
 * last; it then indexes the retained records from the log.
 */
import { unlessDamaged } from '#storage/storage-fault';
import { readBase } from '../format/base';
import { CHECKPOINT, IDS, readManifest, STREAMS, type StoreLocation } from '../format/files';
import { segmentName } from '../format/segment';
import { removeSmallFile } from '../io/small-file';
import type { RepairReport } from '../segments/patch';
import { locationOf, removeFolder } from '../set-aside/folder';
import { beginWithSnapshot, openSnapshot, verifySnapshot, withSnapshot } from '../snapshots/snapshot';

/** Older releases ignore it. */
export const ADOPTED = 'snapshot-indexes';

/** Does nothing without that file, and discards one that no longer fits. Rejects with the system error. */
export async function finishAdoption(location: StoreLocation, report: RepairReport): Promise<void> {
  const { fileSystem, directory } = location;
  const names = await fileSystem.list(directory);
  if (!names.includes(ADOPTED)) return;
  // After a kill the name may not be durable yet.
  await fileSystem.syncDirectory(directory);
  await withSnapshot(location, ADOPTED, async (taken) => {
    const manifest = await unlessDamaged(readManifest(location));
    const ownIndex = (await unlessDamaged(readBase(location)))?.outline.lastIndex ?? 0;
    const index = (await unlessDamaged(verifySnapshot(taken)))?.outline.lastIndex ?? -1;
    if (manifest === null || index < ownIndex || !names.includes(segmentName(index + 1))) return;
    await removeSmallFile(fileSystem, { directory, name: CHECKPOINT });
    for (const name of [IDS, STREAMS]) await removeFolder(locationOf(location, name));
    await beginWithSnapshot(location, manifest.storeId, await openSnapshot(taken));
    report('store.repaired', { what: `the indexes of the records up to ${index}` });
  });
  await removeSmallFile(fileSystem, { directory, name: ADOPTED });
}
