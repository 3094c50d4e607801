/**
 * Appends records to an open store, and truncates its log.
 *
 * The *appended view* (the outline, the tail cache and the indexes) changes within the call. The segments
 * follow later, through the writer's queue. Invariants 1 and 2 in store.ts state the details.
 */
import { type LogRecord, restartsChecksum } from '#protocol/record';
import { takeRecords } from '#storage/record-kind';
import type { Checkpoint } from '../indexes/checkpoint';
import type { FilterIndex } from '../indexes/filters/filter-index';
import { IndexBacklog } from '../indexes/index-backlog';
import type { TailCache } from '../segments/reading/tail-cache';
import type { GroupWriter } from '../segments/writer';
import type { StoreParts } from '../store-parts';
import type { StoreChanges } from './changes';

interface AppendingParts extends StoreParts {
  readonly writer: GroupWriter;
  readonly cache: TailCache;
  readonly filters: FilterIndex;
  readonly invalidateReads: () => void;
}

export class Appending {
  /**
   * Adds the appended records to the indexes. It spreads a large append over several turns of the event loop,
   * and the write of those records waits for it.
   */
  readonly backlog: IndexBacklog;

  constructor(
    private readonly parts: AppendingParts,
    private readonly changes: StoreChanges,
  ) {
    this.backlog = new IndexBacklog(parts.indexes);
  }

  /**
   * Appends the records, and resolves when they are durable.
   * @param mayUseReserve whether the entries may use the free space that the store otherwise keeps in reserve
   * @param onWritten as in `LogStore.append`
   */
  async append(records: readonly LogRecord[], mayUseReserve = false, onWritten?: () => void): Promise<void> {
    this.changes.checkWritable();
    // This adds the records to the outline, and throws if one of them does not follow its predecessor.
    const kinds = takeRecords(this.parts.outline, records);
    this.parts.cache.add(records);
    const indexing = this.backlog.add(records, kinds);
    const indexed = records.some(restartsChecksum) ? this.raiseFormat(indexing) : indexing;
    return this.parts.writer.append(records, kinds, { indexed, mayUseReserve, onWritten });
  }

  /** Prepares the store for an erase record, and also waits for `indexing`. */
  private raiseFormat(indexing: Promise<void> | null): Promise<void> {
    const raising = this.changes.changeSmallFiles('the format could not be raised', (files) => files.allowErasures());
    const done = raising.then(() => indexing ?? undefined);
    // The writer does not wait for this if it refuses an earlier group.
    done.catch(() => undefined);
    return done;
  }

  async truncateAfter(index: number): Promise<void> {
    this.changes.checkWritable();
    if (index < this.parts.outline.lastIndex) this.takeBack(index);
    return this.parts.writer.truncateAfter(index);
  }

  /** Makes the appended view end at `index`, for a truncation or after the writer has refused a group. */
  takeBack(index: number): void {
    this.parts.invalidateReads();
    this.parts.outline.truncateAfter(index);
    this.parts.cache.truncateAfter(index);
    this.backlog.truncateAfter(index);
    this.parts.indexes.truncateAfter(index);
    this.parts.filters.truncateAfter(this.parts.outline.lastSeq);
  }

  /**
   * Starts the work that is due after the durable log has changed: a checkpoint, cache eviction and index
   * flushes.
   */
  becomeDurable(): void {
    const { indexes, checkpoints } = this.parts;
    checkpoints.saveIfDue(() => this.makeCheckpoint());
    this.parts.cache.evict(this.parts.writer.stableIndex);
    indexes
      .flushIfLarge(this.flushableIndex)
      .catch((cause) => this.changes.failInBackground('an index could not be written', cause));
  }

  /**
   * Returns a checkpoint of the durable log. Returns null if the log has no segment, a queued truncation will
   * shorten it, or the indexes lack one of its records.
   */
  makeCheckpoint(): Checkpoint | null {
    const { log, indexes } = this.parts;
    const { covered, lastIndex } = log;
    // `covered` describes the segments. `stableIndex` is the last durable index that no queued truncation
    // will remove.
    if (covered === null || Math.min(this.parts.writer.stableIndex, indexes.completeTo) < lastIndex) return null;
    const { files, outline } = this.parts;
    return {
      storeId: files.storeId,
      log: covered,
      outline: outline.factsUpTo(lastIndex, log.base.index),
      after: log.base.index,
      ...indexes.memtableUpTo(lastIndex),
    };
  }

  /**
   * Returns the index up to which postings may be flushed to runs. It is 0 once the writer has failed: the
   * writer has then discarded its queued truncations, so the indexes may no longer match the segments.
   */
  readonly flushableIndex = (): number => (this.parts.writer.failure === null ? this.parts.writer.stableIndex : 0);
}
