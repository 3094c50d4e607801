/**
 * Adds appended records to the indexes, and spreads a large unit (an atomic append) over several turns of the
 * event loop. Hashing 100,000 ids at once would block the loop for some hundred milliseconds.
 *
 * The write of the unit waits for the last slice, so the indexes have a record before it is durable. Until
 * then, the master answers lookups from its own pending ids.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BATCH_RECORDS_MAX } from '#protocol/limits';
import type { LogRecord } from '#protocol/record';
import type { StoreIndexes } from './indexes';

const SLICE_RECORDS = 1_024;

/** An append whose records are not all indexed yet. */
interface Waiting {
  /**
   * The records after this index were truncated while the append waited. Infinite if there was no truncation.
   */
  lastIndex: number;
}

export class IndexBacklog {
  /**
   * The number of slices indexed so far. The store adds it to its `syncCount`, so that it does not look stuck
   * while it indexes a large unit.
   */
  sliceCount = 0;
  private readonly waiting = new Set<Waiting>();
  /** Resolves when the last waiting append is indexed. */
  private last: Promise<void> = Promise.resolve();

  constructor(private readonly indexes: Pick<StoreIndexes, 'add'>) {}

  /**
   * Indexes appended records, after all earlier ones. `kinds` has the `FrameKind` of each record.
   *
   * Normally the records are indexed within the call, which returns null. If they are a large unit, or an
   * earlier append is still waiting, it returns a promise that resolves when they are indexed.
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
      // The write that follows encodes the whole unit at once, so it gets a turn of its own.
      await nextTurn();
    });
    return this.last;
  }

  /** Ensures that the waiting records after `index` are not added to the indexes. */
  truncateAfter(index: number): void {
    for (const waiting of this.waiting) waiting.lastIndex = Math.min(waiting.lastIndex, index);
  }
}
