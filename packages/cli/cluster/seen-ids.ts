/**
 * Finds repeated ids for `rlog verify`.
 *
 * A `Map` holds at most 2^24 keys, and the strings would fill the heap. The ids are therefore kept as 96-bit
 * hashes in open-addressed tables outside the heap, at 32 to 64 bytes per id. The probability that any two of
 * a billion ids share a hash is below 1e-11.
 */
import { createHash } from 'node:crypto';

/**
 * The number of tables. One byte of the digest selects the table, so that each growth copies only a small
 * part of the ids.
 */
const TABLES = 256;
/**
 * The length of a slot, which holds the two 48-bit halves of the hash and the seq. A free slot has the seq 0.
 */
const WIDTH = 3;
const LOAD_MAX = 0.75;

export class SeenIds {
  private readonly tables = Array.from({ length: TABLES }, () => new Table());

  /** Adds the id. Returns the seq with which it was added before, or null if the id is new. */
  add(id: string, seq: number): number | null {
    const hash = createHash('sha256').update(id).digest();
    return (this.tables[hash.readUInt8(12)] as Table).add(hash.readUIntLE(0, 6), hash.readUIntLE(6, 6), seq);
  }
}

class Table {
  private slots = new Float64Array(WIDTH * 8);
  private used = 0;

  add(low: number, high: number, seq: number): number | null {
    const { slots } = this;
    let at = (low * WIDTH) % slots.length;
    for (; slots[at + 2] !== 0; at = (at + WIDTH) % slots.length)
      if (slots[at] === low && slots[at + 1] === high) return slots[at + 2] as number;
    slots[at] = low;
    slots[at + 1] = high;
    slots[at + 2] = seq;
    this.used += 1;
    if (this.used * WIDTH > LOAD_MAX * slots.length) this.grow();
    return null;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Float64Array(2 * old.length);
    this.used = 0;
    for (let at = 0; at < old.length; at += WIDTH)
      if (old[at + 2] !== 0) this.add(old[at] as number, old[at + 1] as number, old[at + 2] as number);
  }
}
