/**
 * Saves, in the background, two kinds of data that the next open could not derive from damaged records:
 *
 * - The committed control records after the base go to `controls.json`. Without that copy, the open could not
 *   continue the outline across a hole, and a repair that sets aside the end of the log would forget a trim.
 * - The postings of trimmed and of damaged entries are flushed to index runs. Rebuilding those postings would
 *   need an intact copy of the entries, which no node may have any more.
 */
import { isOutOfResources, isTransient } from '#storage/storage-fault';
import type { StoreLocation } from '../format/files';
import { controlsOf, readControls, trimmedIndexOf, writeControls } from '../segments/controls';
import type { StoreParts } from '../store-parts';

interface SafeguardParts extends StoreParts {
  /** Returns the index of the last record that is in a hole, or 0 if there is no hole. */
  readonly damagedIndex: () => number;
  /** Returns the last durable index that no queued truncation will remove, or 0 after a fatal write error. */
  readonly flushableIndex: () => number;
  /** Receives the error of a failed save, unless a later attempt can succeed. */
  readonly fail: (error: unknown) => void;
}

export class Safeguards {
  private last: Promise<void> = Promise.resolve();
  private isQueued = false;

  /** @param savedCount the number of the log's control records that controls.json covered at the open */
  constructor(
    private readonly parts: SafeguardParts,
    private savedCount: number,
  ) {}

  /**
   * Queues a save, because the hard state or the holes may have changed.
   *
   * @param uncached the store's folder, with reads that bypass the page cache. The scrub passes it, so that
   * controls.json is first read again, and is rewritten if it is damaged.
   */
  update(uncached?: StoreLocation): void {
    if (this.isQueued && uncached === undefined) return;
    this.isQueued = true;
    this.last = this.last
      .then(() => this.save(uncached))
      .catch((error) => (isTransient(error) || isOutOfResources(error) ? undefined : this.parts.fail(error)));
  }

  /** Resolves when the saves that were queued so far have ended. Never rejects. */
  settled(): Promise<void> {
    return this.last;
  }

  private async save(uncached?: StoreLocation): Promise<void> {
    const { location, files, outline, log, indexes, damagedIndex, flushableIndex } = this.parts;
    this.isQueued = false;
    if (uncached !== undefined) this.savedCount = (await readControls(uncached, files.storeId)).count;
    const { hardState, storeId } = files;
    // Only committed records are saved, because they do not change. After a fatal write error, the indexes
    // may no longer match the segments. `commit` is then 0, and nothing is saved.
    const commit = Math.min(hardState.commit, flushableIndex());
    // The index of the last trimmed record, or 0 if nothing is trimmed.
    const trimmed = Math.min(trimmedIndexOf(outline, hardState), commit);
    const committedCount = outline.controlCountAt(commit);
    // Each count is the number of control records from the log's first record on, including dropped ones. The
    // file is therefore rewritten only if it lacks a committed control record that lies after the base.
    if (committedCount > Math.max(this.savedCount, outline.controlCountAt(log.base.index))) {
      await writeControls(location, controlsOf(storeId, outline, commit, log.base.index));
      this.savedCount = committedCount;
    }
    // `flushTo` takes only a committed index. It also rejects an index above `completeTo`, after which the
    // indexes lack some postings.
    const flushIndex = Math.min(Math.max(trimmed, damagedIndex()), commit, indexes.completeTo);
    // The postings up to the base were flushed before their records were dropped. `flushableIndex` limits the
    // further flushes that may become due during a long merge.
    if (flushIndex > log.base.index) await indexes.flushTo(flushIndex, flushableIndex);
  }
}
