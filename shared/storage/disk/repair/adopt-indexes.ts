/**
 * Replaces the base and the indexes of a store with those of another node's snapshot. A node does that when
 * it has lost postings of trimmed records, which its own log cannot rebuild. The store keeps its id, its hard
 * state and the records after the snapshot's base.
 *
 * The running store only prepares the adoption (operations/snapshotting.ts). It makes a segment begin right
 * after the snapshot's base, and renames the snapshot to `snapshot-indexes`. The next open does the rest
 * here, and then indexes the retained records from the log. `snapshot-indexes` is removed last, so after a
 * crash at any step the next open starts again.
 */
import { join } from 'node:path';
import { unlessDamaged } from '#storage/storage-fault';
import { readBase } from '../format/base';
import { CHECKPOINT, ERASED, IDS, readManifest, STREAMS, type StoreLocation } from '../format/files';
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES, segmentName } from '../format/segment';
import { readRange, withFile } from '../io/file-system';
import { removeSmallFile } from '../io/small-file';
import type { RepairReport } from '../segments/patch';
import { locationOf, removeFolder } from '../set-aside/folder';
import { beginWithSnapshot, openSnapshot, verifySnapshot, withSnapshot } from '../snapshots/snapshot';

/** The file name of a snapshot that waits for its adoption. */
export const ADOPTED = 'snapshot-indexes';

/**
 * Adopts the snapshot in `snapshot-indexes`, if that file exists. The snapshot is discarded if it is damaged
 * or no longer fits the store. Rejects with the system error.
 */
export async function finishAdoption(location: StoreLocation, report: RepairReport): Promise<void> {
  const { fileSystem, directory } = location;
  const names = await fileSystem.list(directory);
  if (!names.includes(ADOPTED)) return;
  // After a kill, the file's name may not be durable yet. A power loss below could then lose both the old
  // indexes and the snapshot that replaces them.
  await fileSystem.syncDirectory(directory);
  await withSnapshot(location, ADOPTED, async (snapshot) => {
    const manifest = await unlessDamaged(readManifest(location));
    const ownBaseIndex = (await unlessDamaged(readBase(location)))?.outline.lastIndex ?? 0;
    const newBaseIndex = (await unlessDamaged(verifySnapshot(snapshot)))?.outline.lastIndex;
    if (manifest === null || newBaseIndex === undefined) return;
    const fitsStore = newBaseIndex >= ownBaseIndex && names.includes(segmentName(newBaseIndex + 1));
    if (!fitsStore) return;
    await removeSmallFile(fileSystem, { directory, name: CHECKPOINT });
    // The other node may not have applied every erasure to its index yet.
    if (names.includes(ERASED)) await removeSmallFile(fileSystem, { directory, name: ERASED });
    for (const name of [IDS, STREAMS]) await removeFolder(locationOf(location, name));
    const opened = await openSnapshot(snapshot);
    const running = (await runningBefore(location, newBaseIndex + 1)) ?? opened.base.running;
    await beginWithSnapshot(location, manifest.storeId, { ...opened, base: { ...opened.base, running } });
    report('store.repaired', { what: `the indexes of the records up to ${newBaseIndex}` });
  });
  await removeSmallFile(fileSystem, { directory, name: ADOPTED });
}

/**
 * Reads the running CRC in a segment's header, or resolves with undefined if the header is damaged. Before an
 * erase record, this store's CRC may differ from the snapshot's.
 */
async function runningBefore(
  { fileSystem, directory }: StoreLocation,
  firstIndex: number,
): Promise<number | undefined> {
  const opening = fileSystem.open(join(directory, segmentName(firstIndex)), 'read');
  return decodeSegmentHeader(await withFile(opening, (file) => readRange(file, 0, SEGMENT_HEADER_BYTES)))?.running;
}
