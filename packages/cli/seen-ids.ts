/**
 * Finds repeated ids for `rlog verify`. A `Map` ends at 2^24 keys, and its strings fill the heap, so
 * ids are kept as 96-bit hashes in open-addressed tables outside the heap: 32 to 64 bytes an id. Two
 * of a billion ids share a hash with a probability below 1e-11.
 */
import { createHash } from 'node:crypto';

/** One for each value of a byte of the hash, so that growing copies little at a time. */
const TABLES = 256;
/** Numbers in a slot: two halves of the hash, and the seq, which is 0 in a free slot. */
const WIDTH = 3;
const LOAD_MAX = 0.75;

export class SeenIds {
  private readonly tables = Array.from({ length: TABLES }, () => new Table());

  /** Returns the seq under which the id was added before; null: it is new. */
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
