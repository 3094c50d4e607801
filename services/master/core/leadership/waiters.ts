/**
 * Stores the clients that wait for their write concern, on behalf of waiting-clients.ts. There is one
 * min-heap, ordered by index, for each number of required nodes. The cost of an ack thus depends only on the
 * clients that it releases, and clients that wait for an absent node do not slow the others down.
 *
 * A waiter leaves when its concern is met (`release`), when its client gives up (`remove`), or when its write
 * fails or the leadership ends (`drain`). A removed waiter stays in its heap as a *dead* item. The heap is
 * rebuilt when the dead items outnumber the live ones.
 */
import type { WriteConcern } from '#protocol/write-concern';
import type { StreamVersions } from '../append';
import type { ClientKey } from './batch-linger';

/** A client that waits for the last entry of its append. `index`, `seq` and `id` describe that entry. */
export interface Waiter {
  /** The number of the request, which is unique in this process. */
  readonly request: number;
  readonly index: number;
  readonly seq: number;
  readonly id: string;
  /** The seq of the first entry of the append. */
  readonly first: number;
  /** The entries were already in the log when the request arrived, as after a retry. */
  readonly repeated: boolean;
  readonly writeConcern: WriteConcern;
  /** The number of nodes that must hold the record, including the master. */
  readonly needed: number;
  readonly client?: ClientKey;
  /** The last version of each written stream, for the receipt of an atomic append. */
  readonly versions?: StreamVersions | undefined;
}

/** The waiting clients of one leadership, by request. */
export class Waiters {
  private readonly byRequest = new Map<number, Waiter>();
  private heaps = new Map<number, IndexHeap>();

  get size(): number {
    return this.byRequest.size;
  }

  /** The number of distinct entries that clients wait for. Computing it visits every waiter. */
  get entryCount(): number {
    const seqs = new Set<number>();
    for (const { seq } of this.byRequest.values()) seqs.add(seq);
    return seqs.size;
  }

  /** Returns the first `max` waiters, in the order of their arrival. */
  first(max: number): readonly Waiter[] {
    const first: Waiter[] = [];
    for (const waiter of this.byRequest.values()) {
      if (first.length >= max) break;
      first.push(waiter);
    }
    return first;
  }

  add(waiter: Waiter): void {
    this.byRequest.set(waiter.request, waiter);
    this.heapOf(waiter.needed).push(waiter);
  }

  get(request: number): Waiter | null {
    return this.byRequest.get(request) ?? null;
  }

  remove(request: number): Waiter | null {
    const waiter = this.byRequest.get(request);
    if (waiter === undefined) return null;
    this.byRequest.delete(request);
    this.heaps.get(waiter.needed)?.recordDead(this.isAlive);
    return waiter;
  }

  /**
   * Removes the waiters whose write concern is met, and returns them sorted by index.
   * @param metIndex returns the index up to which a write concern of `needed` nodes is met
   */
  release(metIndex: (needed: number) => number): Waiter[] {
    const released: Waiter[] = [];
    for (const [needed, heap] of this.heaps) {
      const upTo = metIndex(needed);
      for (let top = heap.top; top !== undefined && top.index <= upTo; top = heap.top) {
        const alive = this.byRequest.delete(top.request);
        heap.pop(alive);
        if (alive) released.push(top);
      }
      if (heap.top === undefined) this.heaps.delete(needed);
    }
    return released.sort((a, b) => a.index - b.index || a.request - b.request);
  }

  /** Recomputes the number of nodes that each waiter needs, after the members have changed. */
  recount(needed: (writeConcern: WriteConcern) => number): void {
    const all = [...this.byRequest.values()];
    this.byRequest.clear();
    this.heaps = new Map();
    for (const waiter of all) this.add({ ...waiter, needed: needed(waiter.writeConcern) });
  }

  /** Returns the waiters whose entries are all below the seq `first`, in the order of their arrival. */
  below(first: number): readonly Waiter[] {
    return [...this.byRequest.values()].filter(({ seq }) => seq < first);
  }

  /**
   * Removes the waiters of the records after `index`, and returns them sorted by index. 0 selects all
   * waiters.
   */
  drain(index: number): Waiter[] {
    const drained = [...this.byRequest.values()].filter((waiter) => waiter.index > index);
    for (const { request } of drained) this.remove(request);
    return drained.sort((a, b) => a.index - b.index || a.request - b.request);
  }

  private readonly isAlive = (waiter: Waiter): boolean => this.byRequest.get(waiter.request) === waiter;

  private heapOf(needed: number): IndexHeap {
    const known = this.heaps.get(needed);
    if (known !== undefined) return known;
    const heap = new IndexHeap();
    this.heaps.set(needed, heap);
    return heap;
  }
}

/** A binary min-heap of waiters by index. */
class IndexHeap {
  private items: Waiter[] = [];
  private dead = 0;

  get top(): Waiter | undefined {
    return this.items[0];
  }

  push(waiter: Waiter): void {
    this.items.push(waiter);
    this.siftUp(this.items.length - 1);
  }

  pop(alive: boolean): void {
    if (!alive) this.dead -= 1;
    const last = this.items.pop();
    if (last === undefined || this.items.length === 0) return;
    this.items[0] = last;
    this.siftDown(0);
  }

  /** Counts one more dead item, and rebuilds the heap if most items are dead. */
  recordDead(isAlive: (waiter: Waiter) => boolean): void {
    this.dead += 1;
    if (this.dead * 2 <= this.items.length) return;
    // A sorted array is a valid heap.
    this.items = this.items.filter(isAlive).sort((a, b) => a.index - b.index);
    this.dead = 0;
  }

  private siftUp(from: number): void {
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (!this.swapIfSmaller(at, parent)) return;
      at = parent;
    }
  }

  private siftDown(from: number): void {
    let at = from;
    for (;;) {
      const left = 2 * at + 1;
      const right = left + 1;
      const smaller = this.indexAt(right) < this.indexAt(left) ? right : left;
      if (!this.swapIfSmaller(smaller, at)) return;
      at = smaller;
    }
  }

  private indexAt(at: number): number {
    return this.items[at]?.index ?? Number.POSITIVE_INFINITY;
  }

  private swapIfSmaller(child: number, parent: number): boolean {
    const a = this.items[child];
    const b = this.items[parent];
    if (a === undefined || b === undefined || a.index >= b.index) return false;
    this.items[child] = b;
    this.items[parent] = a;
    return true;
  }
}
