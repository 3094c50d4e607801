/**
 * Keeps the batches that arrived before the records that they follow, until placement.ts can append them. All
 * of them are of the node's current epoch.
 *
 * The buffer is bounded in bytes. When it is full, it drops the batch with the highest indexes, which would
 * be needed last. The dropped records are fetched later.
 */
import { REORDER_BYTES_MAX } from '#protocol/limits';
import type { SeqRange } from '#protocol/log/replica-log';
import type { MessageOf } from '#protocol/wire/messages';

type Batch = MessageOf<'entries'>;

export class ReorderBuffer {
  /** The batches, in ascending order of `prevIndex`. */
  private batches: Batch[] = [];
  private bytes = 0;

  /** @param bytesMax the capacity, in bytes of records */
  constructor(private readonly bytesMax = REORDER_BYTES_MAX) {}

  /** The number of buffered records. */
  get size(): number {
    return this.batches.reduce((sum, { records }) => sum + records.length, 0);
  }

  /** The seqs of the buffered entries, as contiguous ranges in ascending order. Both ends are included. */
  get ranges(): readonly SeqRange[] {
    const ranges: SeqRange[] = [];
    for (const { records } of this.batches) {
      const first = records.find(({ control }) => control === null);
      const last = records.at(-1);
      if (first === undefined || last === undefined) continue;
      const before = ranges.at(-1);
      if (before !== undefined && first.seq <= before.to + 1)
        ranges[ranges.length - 1] = { from: before.from, to: Math.max(before.to, last.seq) };
      else ranges.push({ from: first.seq, to: last.seq });
    }
    return ranges;
  }

  get isEmpty(): boolean {
    return this.batches.length === 0;
  }

  /**
   * Adds a batch. Returns false if there is no space for it, or if a buffered batch starts at the same index
   * and is at least as long.
   */
  put(batch: Batch): boolean {
    const at = this.batches.findIndex(({ prevIndex }) => prevIndex >= batch.prevIndex);
    const place = at < 0 ? this.batches.length : at;
    const there = this.batches[place];
    if (there?.prevIndex === batch.prevIndex && there.records.length >= batch.records.length) return false;
    this.batches.splice(place, 0, batch);
    this.bytes += bytesOf(batch);
    while (this.bytes > this.bytesMax) {
      const farthest = this.batches.pop();
      if (farthest === undefined) break;
      this.bytes -= bytesOf(farthest);
      if (farthest === batch) return false;
    }
    return true;
  }

  /**
   * Removes and returns the first batch that extends a log ending at `lastIndex` without a gap, or returns
   * null. Batches that end at or below `lastIndex` are dropped.
   */
  take(lastIndex: number): Batch | null {
    for (let first = this.batches[0]; first !== undefined && first.prevIndex <= lastIndex; first = this.batches[0]) {
      this.batches.shift();
      this.bytes -= bytesOf(first);
      if (first.prevIndex + first.records.length > lastIndex) return first;
    }
    return null;
  }

  clear(): void {
    this.batches = [];
    this.bytes = 0;
  }

  toString(): string {
    return `buffered ${this.size}`;
  }
}

function bytesOf({ records }: Batch): number {
  return records.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
