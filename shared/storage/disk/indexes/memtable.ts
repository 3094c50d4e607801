/**
 * Implements the memtable of a `KeyIndex`: the postings that are in no run yet. It uses three flat arrays, so
 * that the garbage collector has nothing to trace:
 *
 * - `postings` has the encoded postings in log order.
 * - `table` is an open-addressing hash table from a key's hash to its newest posting.
 * - `previous` links each posting to the previous posting with the same hash.
 *
 * `table` and `previous` refer to a posting by its number, which counts from 1; 0 means none. Removals are
 * rare, and rebuild both arrays.
 */
import { partitionPoint } from '#protocol/partition-point';
import type { StreamRange } from '#protocol/stream-index';
import type { KeyHash } from './runs/hash';
import { type Found, highAt, indexAt, lowAt, POSTING_BYTES, readFound, writePosting } from './runs/postings';

/** The arrays shrink only when they are this many times too large, so a steady load reuses them. */
const SLACK_MAX = 4;

export class Memtable {
  count = 0;
  private postings = Buffer.alloc(0);
  /** The table's length is a power of two, and the table is at most half full. */
  private table = new Int32Array(0);
  private previous = new Int32Array(0);

  constructor(private readonly capacityMin: number) {
    this.replace(this.postings);
  }

  /** Adds a posting, whose index must not be below that of any posting in the memtable. */
  add(hash: KeyHash, found: Found): void {
    // The arrays are full, and `replace` doubles them.
    if (this.count === this.previous.length) this.replace(this.postings);
    writePosting(this.postings, this.count * POSTING_BYTES, hash, found);
    this.linkNext(hash.high, hash.low);
  }

  /** Returns the hash's newest posting at or below the index `upTo`, or null if there is none. */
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

  /** Returns the record index of the posting with this number, or infinity if there are fewer postings. */
  indexOf(posting: number): number {
    return posting > this.count ? Number.POSITIVE_INFINITY : indexAt(this.postings, (posting - 1) * POSTING_BYTES);
  }

  /** Returns the postings up to the record `index`, in log order. The view is valid until the next change. */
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

  /**
   * Replaces the contents with these postings, which must be in log order, and leaves room for at least one
   * more.
   */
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

  /** Returns the table's slot for the hash: the one that has it, or else the free slot where it belongs. */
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
