/**
 * Indexes a large unit one slice per turn of the event loop: hashing 100,000 ids takes some hundred
 * milliseconds. Its write waits for the last slice, so every durable record is in the indexes. Until
 * then the master answers lookups from its own pending ids.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BATCH_RECORDS_MAX } from '#protocol/limits';
import type { LogRecord } from '#protocol/record';
import type { StoreIndexes } from './indexes';

const SLICE_RECORDS = 1_024;

/** The records of one append. */
interface Waiting {
  /** The last index that no truncation has removed. */
  lastIndex: number;
}

export class IndexBacklog {
  /** Slices so far. A write that waits for them is making progress, though the disk syncs nothing. */
  sliceCount = 0;
  private readonly waiting = new Set<Waiting>();
  /** Resolves when the last waiting append is indexed. */
  private last: Promise<void> = Promise.resolve();

  constructor(private readonly indexes: Pick<StoreIndexes, 'add'>) {}

  /**
   * Indexes appended records, after all earlier ones. `kinds` has the `FrameKind` of each.
   * @returns null when that was done within the call, as it is for any group without a large unit
   */
  add(records: readonly LogRecord[], kinds: readonly number[]): Promise<void> | null {
    if (this.waiting.size === 0 && records.length <= BATCH_RECORDS_MAX) {
      this.indexes.add(records, kinds);
      return null;
    }
    const waiting = { lastIndex: Number.POSITIVE_INFINITY };
    this.waiting.add(waiting);
    this.last = this.last.then(async () => {
      for (let start = 0; start < records.length; start += SLICE_RECORDS) {
        await nextTurn();
        const end = start + SLICE_RECORDS;
        const kept = records.slice(start, end).filter(({ index }) => index <= waiting.lastIndex);
        this.indexes.add(kept, kinds.slice(start, end));
        this.sliceCount += 1;
      }
      this.waiting.delete(waiting);
      // The write encodes the whole unit.
      await nextTurn();
    });
    return this.last;
  }

  /** The waiting records after `index` are not indexed any more. */
  truncateAfter(index: number): void {
    for (const waiting of this.waiting) waiting.lastIndex = Math.min(waiting.lastIndex, index);
  }
}
