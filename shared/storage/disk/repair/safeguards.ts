/**
 * Saves, in the background, what a damaged record could no longer tell the next open:
 *
 * - The committed control records after the base, in `controls.json`. Without them the log could not be
 *   understood behind a hole, and a repair that sets its end aside would forget a trim.
 * - The postings of trimmed and of damaged entries, in the runs. No node may have those entries any more.
 */
import { isOutOfResources, isTransient } from '#storage/storage-fault';
import type { StoreLocation } from '../format/files';
import { controlsOf, readControls, trimmedIndexOf, writeControls } from '../segments/controls';
import type { StoreParts } from '../store-parts';

interface SafeguardParts extends StoreParts {
  /** The last record in a hole; 0: none. */
  readonly damagedIndex: () => number;
  readonly flushableIndex: () => number;
  /** Receives what fails, unless a later attempt can succeed. */
  readonly fail: (error: unknown) => void;
}

export class Safeguards {
  private last: Promise<void> = Promise.resolve();
  private isQueued = false;

  /** @param count as in the file */
  constructor(
    private readonly parts: SafeguardParts,
    private count: number,
  ) {}

  /**
   * The hard state or the holes may have changed.
   * @param disk given: controls.json is read from there first
   */
  update(disk?: StoreLocation): void {
    if (this.isQueued && disk === undefined) return;
    this.isQueued = true;
    this.last = this.last
      .then(() => this.save(disk))
      .catch((error) => (isTransient(error) || isOutOfResources(error) ? undefined : this.parts.fail(error)));
  }

  /** Never rejects. */
  settled(): Promise<void> {
    return this.last;
  }

  private async save(disk?: StoreLocation): Promise<void> {
    const { location, files, outline, log, indexes, damagedIndex, flushableIndex } = this.parts;
    this.isQueued = false;
    if (disk !== undefined) this.count = (await readControls(disk, files.storeId)).count;
    const { hardState, storeId } = files;
    const commit = Math.min(hardState.commit, flushableIndex());
    const trimmed = Math.min(trimmedIndexOf(outline, hardState), commit);
    const count = outline.controlCountAt(commit);
    if (count > Math.max(this.count, outline.controlCountAt(log.base.index))) {
      await writeControls(location, controlsOf(storeId, outline, commit, log.base.index));
      this.count = count;
    }
    const needed = Math.min(Math.max(trimmed, damagedIndex()), commit, indexes.completeTo);
    if (needed > log.base.index) await indexes.flushTo(needed, flushableIndex);
  }
}
