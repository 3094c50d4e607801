/**
 * Holds the places that are in no run yet (the memtable of an LSM tree) in three flat arrays, so the
 * garbage collector has nothing to trace: the places in log order, an open-addressing table from a hash
 * to its newest place, and a link from each place to the previous one with its hash.
 *
 * Table and links number the places from 1; 0 is none. Removals are rare and rebuild both.
 */
import { partitionPoint } from '#protocol/partition-point';
import type { StreamRange } from '#protocol/stream-index';
import type { KeyHash } from './runs/hash';
import { type Found, highAt, indexAt, lowAt, PLACE_BYTES, readFound, writePlace } from './runs/places';

/** The arrays shrink only when they are this many times too large, so a steady load reuses them. */
const SLACK_MAX = 4;

export class RecentPlaces {
  count = 0;
  private places = Buffer.alloc(0);
  /** Its length is a power of two, and it is at most half full. */
  private table = new Int32Array(0);
  private previous = new Int32Array(0);

  constructor(private readonly capacityMin: number) {
    this.replace(this.places);
  }

  /** The index must not be below any that was added before. */
  add(hash: KeyHash, found: Found): void {
    if (this.count === this.previous.length) this.replace(this.places);
    writePlace(this.places, this.count * PLACE_BYTES, hash, found);
    this.linkNext(hash.high, hash.low);
  }

  /** The newest place of the hash at or below the index. */
  find(hash: KeyHash, upTo: number): Found | null {
    const place = this.newest(hash, upTo);
    return place === 0 ? null : this.foundAt(place);
  }

  range(hash: KeyHash, { from, to, limit, order }: StreamRange): Found[] {
    const places: number[] = [];
    for (let place = this.newest(hash, to); place !== 0; place = this.previous[place - 1] as number) {
      if (this.indexOf(place) < from || (order === 'desc' && places.length >= limit)) break;
      places.push(place);
    }
    if (order === 'asc') places.reverse();
    return places.slice(0, limit).map((place) => this.foundAt(place));
  }

  /** The record index of the nth place; infinite when there are fewer. */
  indexOf(place: number): number {
    return place > this.count ? Number.POSITIVE_INFINITY : indexAt(this.places, (place - 1) * PLACE_BYTES);
  }

  /** The places up to the index, in log order. The view is valid until the next change. */
  upTo(index: number): Buffer {
    const count = partitionPoint(0, this.count, (at) => this.indexOf(at + 1) <= index);
    return this.places.subarray(0, count * PLACE_BYTES);
  }

  truncateAfter(index: number): void {
    this.replace(this.upTo(index));
  }

  dropUpTo(index: number): void {
    this.replace(this.places.subarray(this.upTo(index).length, this.count * PLACE_BYTES));
  }

  /** Holds exactly these places, which are in log order, with room for at least one more. */
  replace(places: Buffer): void {
    const capacity = 2 ** Math.ceil(Math.log2(Math.max(places.length / PLACE_BYTES + 1, this.capacityMin)));
    if (capacity <= this.previous.length && this.previous.length <= SLACK_MAX * capacity) this.table.fill(0);
    else {
      this.places = Buffer.alloc(capacity * PLACE_BYTES);
      this.table = new Int32Array(2 * capacity);
      this.previous = new Int32Array(capacity);
    }
    places.copy(this.places);
    this.count = 0;
    for (let at = 0; at < places.length; at += PLACE_BYTES)
      this.linkNext(highAt(this.places, at), lowAt(this.places, at));
  }

  private linkNext(high: number, low: number): void {
    const slot = this.slotOf(high, low);
    this.previous[this.count] = this.table[slot] as number;
    this.count += 1;
    this.table[slot] = this.count;
  }

  private newest({ high, low }: KeyHash, upTo: number): number {
    let place = this.table[this.slotOf(high, low)] as number;
    while (place !== 0 && this.indexOf(place) > upTo) place = this.previous[place - 1] as number;
    return place;
  }

  /** The slot that has the hash, or the free one where it belongs. */
  private slotOf(high: number, low: number): number {
    const { table, places } = this;
    const mask = table.length - 1;
    for (let slot = low & mask; ; slot = (slot + 1) & mask) {
      const at = ((table[slot] as number) - 1) * PLACE_BYTES;
      if (at < 0 || (lowAt(places, at) === low && highAt(places, at) === high)) return slot;
    }
  }

  private foundAt(place: number): Found {
    return readFound(this.places, (place - 1) * PLACE_BYTES);
  }
}
