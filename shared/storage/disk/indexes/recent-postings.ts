/**
 * Holds the postings that are in no run yet (the memtable of an LSM tree) in three flat arrays, so the
 * garbage collector has nothing to trace: the postings in log order, an open-addressing table from a hash to
 * its newest posting, and a link from each posting to the previous one with its hash.
 *
 * Table and links number the postings from 1; 0 is none. Removals are rare and rebuild both.
 */
import { partitionPoint } from '#protocol/partition-point';
import type { StreamRange } from '#protocol/stream-index';
import type { KeyHash } from './runs/hash';
import { type Found, highAt, indexAt, lowAt, POSTING_BYTES, readFound, writePosting } from './runs/postings';

/** The arrays shrink only when they are this many times too large, so a steady load reuses them. */
const SLACK_MAX = 4;

export class RecentPostings {
  count = 0;
  private postings = Buffer.alloc(0);
  /** The table's length is a power of two, and the table is at most half full. */
  private table = new Int32Array(0);
  private previous = new Int32Array(0);

  constructor(private readonly capacityMin: number) {
    this.replace(this.postings);
  }

  /** The index must not be below any that was added before. */
  add(hash: KeyHash, found: Found): void {
    if (this.count === this.previous.length) this.replace(this.postings);
    writePosting(this.postings, this.count * POSTING_BYTES, hash, found);
    this.linkNext(hash.high, hash.low);
  }

  /** The newest posting of the hash at or below the index. */
  find(hash: KeyHash, upTo: number): Found | null {
    const posting = this.newest(hash, upTo);
    return posting === 0 ? null : this.foundAt(posting);
  }

  range(hash: KeyHash, { from, to, limit, order }: StreamRange): Found[] {
    const postings: number[] = [];
    for (let posting = this.newest(hash, to); posting !== 0; posting = this.previous[posting - 1] as number) {
      if (this.indexOf(posting) < from || (order === 'desc' && postings.length >= limit)) break;
      postings.push(posting);
    }
    if (order === 'asc') postings.reverse();
    return postings.slice(0, limit).map((posting) => this.foundAt(posting));
  }

  /** The record index of the nth posting; infinite when there are fewer. */
  indexOf(posting: number): number {
    return posting > this.count ? Number.POSITIVE_INFINITY : indexAt(this.postings, (posting - 1) * POSTING_BYTES);
  }

  /** The postings up to the index, in log order. The view is valid until the next change. */
  upTo(index: number): Buffer {
    const count = partitionPoint(0, this.count, (at) => this.indexOf(at + 1) <= index);
    return this.postings.subarray(0, count * POSTING_BYTES);
  }

  truncateAfter(index: number): void {
    this.replace(this.upTo(index));
  }

  dropUpTo(index: number): void {
    this.replace(this.postings.subarray(this.upTo(index).length, this.count * POSTING_BYTES));
  }

  /** Holds exactly these postings, which are in log order, with room for at least one more. */
  replace(postings: Buffer): void {
    const capacity = 2 ** Math.ceil(Math.log2(Math.max(postings.length / POSTING_BYTES + 1, this.capacityMin)));
    if (capacity <= this.previous.length && this.previous.length <= SLACK_MAX * capacity) this.table.fill(0);
    else {
      this.postings = Buffer.alloc(capacity * POSTING_BYTES);
      this.table = new Int32Array(2 * capacity);
      this.previous = new Int32Array(capacity);
    }
    postings.copy(this.postings);
    this.count = 0;
    for (let at = 0; at < postings.length; at += POSTING_BYTES)
      this.linkNext(highAt(this.postings, at), lowAt(this.postings, at));
  }

  private linkNext(high: number, low: number): void {
    const slot = this.slotOf(high, low);
    this.previous[this.count] = this.table[slot] as number;
    this.count += 1;
    this.table[slot] = this.count;
  }

  private newest({ high, low }: KeyHash, upTo: number): number {
    let posting = this.table[this.slotOf(high, low)] as number;
    while (posting !== 0 && this.indexOf(posting) > upTo) posting = this.previous[posting - 1] as number;
    return posting;
  }

  /** The slot that has the hash, or the free one where it belongs. */
  private slotOf(high: number, low: number): number {
    const { table, postings } = this;
    const mask = table.length - 1;
    for (let slot = low & mask; ; slot = (slot + 1) & mask) {
      const at = ((table[slot] as number) - 1) * POSTING_BYTES;
      if (at < 0 || (lowAt(postings, at) === low && highAt(postings, at) === high)) return slot;
    }
  }

  private foundAt(posting: number): Found {
    return readFound(this.postings, (posting - 1) * POSTING_BYTES);
  }
}
