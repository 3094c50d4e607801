/**
 * Serves and receives snapshots for an open store, and prepares their installation. The next open completes
 * an installation. `LogStore` documents the methods in full.
 *
 * A snapshot is installed in one of two ways:
 *
 * - `installSnapshot` replaces the whole log (repair/salvage.ts), on a node that lags behind the retained
 *   log.
 * - `installIndexes` replaces only the base and the indexes (repair/adopt-indexes.ts). A node needs that if
 *   it has lost postings of trimmed records, which its own log cannot rebuild.
 */
import { type SnapshotPiece, type SnapshotProgress, TrimmedError } from '#storage/log-store';
import { closedFault, storageFault } from '#storage/storage-fault';
import type { LogBase } from '../format/base';
import type { DiskSpace } from '../io/disk-space';
import { ADOPTED } from '../repair/adopt-indexes';
import { beginInstallation } from '../repair/salvage';
import { checkSpaceToUnpack } from '../snapshots/snapshot';
import type { Snapshots } from '../snapshots/snapshots';
import type { StoreParts } from '../store-parts';
import type { StoreChanges } from './changes';
import type { Dropping } from './dropping';

interface SnapshottingParts extends StoreParts {
  readonly snapshots: Snapshots;
  readonly dropping: Dropping;
  readonly space: DiskSpace;
  readonly checksumAt: (index: number) => Promise<number>;
  /** Returns whether the base or the id index may still have data that a committed erasure selects. */
  readonly isErasing: () => boolean;
}

export class Snapshotting {
  constructor(
    private readonly parts: SnapshottingParts,
    private readonly changes: StoreChanges,
  ) {}

  async readSnapshot(baseIndex: number, offset: number): Promise<SnapshotPiece | null> {
    this.changes.checkOpen();
    if (this.parts.isErasing()) return null;
    const reading = this.parts.snapshots.read(baseIndex, offset).catch((error: unknown) => {
      if (error instanceof TrimmedError) return null;
      throw this.changes.isClosing ? closedFault() : storageFault('the snapshot could not be read', error);
    });
    return this.changes.reporting(reading);
  }

  /** Stores one piece of a snapshot that another node is sending. */
  async takeSnapshot(piece: SnapshotPiece): Promise<SnapshotProgress> {
    this.changes.checkWritable();
    // At the first piece, the free space must suffice for the whole snapshot. The disk's reserve may be used.
    if (piece.offset === 0) this.parts.space.take(piece.size, true);
    return this.changes.orFault('the snapshot could not be stored', () => this.parts.snapshots.take(piece));
  }

  async installSnapshot(): Promise<void> {
    const { location, setAside } = this.parts;
    // The unpacked snapshot must fit on the disk once the present log is deleted. If it does not, pruning the
    // set-aside folders may make space. Only a running node can prune them, because the next open cannot tell
    // which of their records exist elsewhere. So while such folders exist, the installation is refused until
    // the snapshot fits. Meanwhile the node's driver keeps pruning, and retries this call.
    if (!setAside.isEmpty)
      await this.changes.orFault('the snapshot cannot be unpacked', () =>
        checkSpaceToUnpack(location, this.parts.log.bytes),
      );
    return this.changes.changeSmallFiles('the snapshot could not be installed', () =>
      beginInstallation(location, Date.now()),
    );
  }

  /**
   * Makes the next open take the base and the indexes from the received snapshot. Resolves with false, and
   * changes nothing, unless the snapshot ends in this store's committed log with the same history.
   */
  async installIndexes(): Promise<boolean> {
    this.changes.checkWritable();
    const what = 'the indexes could not be replaced';
    const install = async (): Promise<boolean> => {
      const base = await this.parts.snapshots.takenBase();
      const index = base?.outline.lastIndex ?? -1;
      const endsInCommittedLog = index >= this.parts.log.base.index && index <= this.parts.files.hardState.commit;
      if (!endsInCommittedLog) return false;
      if (base === null || !(await this.hasHistoryOf(base))) return false;
      // The snapshot's last record becomes the base, and a base must be the end of a segment.
      await this.parts.dropping.split(index);
      // The next open looks for the snapshot under the file name `ADOPTED`.
      await this.changes.changeSmallFiles(what, () => this.parts.snapshots.keepAs(ADOPTED));
      return true;
    };
    return this.changes.orFault(what, () => this.parts.dropping.exclusively(install));
  }

  private async hasHistoryOf({ running, outline: { lastIndex: index, epochs } }: LogBase): Promise<boolean> {
    const { outline, checksumAt } = this.parts;
    const { epoch = 0, reign = '' } = epochs.at(-1) ?? {};
    // Checksums before an erase record are private to each node.
    return index < outline.erasureAt() ? outline.has({ index, epoch, reign }) : (await checksumAt(index)) === running;
  }
}
