/** Lists what an erasure needs of its open store, and creates the errors with which it waits. */
import { type LogStore, StorageError } from '#storage/log-store';
import type { Segment } from '../format/segment';
import type { FilterIndex } from '../indexes/filters/filter-index';
import type { DiskSpace } from '../io/disk-space';
import type { Pause } from '../io/pacing';
import type { Holes } from '../repair/holes';
import type { StoreParts } from '../store-parts';

export interface ErasureParts extends StoreParts, Pick<LogStore, 'read' | 'readAt'> {
  readonly holes: Holes;
  readonly filters: FilterIndex;
  readonly space: DiskSpace;
  /** Yields to appends. It rejects once the store is closing or has failed. */
  readonly pause: Pause;
  /** Returns the index up to which postings may be flushed. */
  readonly flushableIndex: () => number;
  /** Runs work while no drop or repair moves or changes a segment. */
  readonly exclusively: <T>(work: () => Promise<T>) => Promise<T>;
  /** Runs a change of segments between two groups of the writer. */
  readonly runBetweenGroups: (work: () => Promise<void>) => Promise<void>;
  /** Runs a change of small files after the earlier changes. `what` begins the error message. */
  readonly changeSmallFiles: (what: string, change: () => Promise<void>) => Promise<void>;
  /** Overwrites a segment's header. The caller must be inside `exclusively`. */
  readonly writeHeader: (segment: Segment, isDetached: boolean) => Promise<void>;
  readonly replaceCheckpoint: () => Promise<void>;
  /** Makes the caches forget the records up to this index, which have changed. */
  readonly onRewritten: (index: number) => void;
}

/** Returns the error for a copy that would take the space of appends and votes. */
export function noRoomFault(file: string): StorageError {
  const why = `a copy of ${file} does not fit on the disk beside DISK_FREE_MIN: free space, or trim the log`;
  return new StorageError(why, { code: 'full', fatal: false });
}

/** Returns the error for anything else that an erasure has to wait for. */
export function obstacleFault(what: string): StorageError {
  return new StorageError(what, { code: 'repairing', fatal: false });
}
