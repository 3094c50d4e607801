/**
 * Caches the verified bytes of the records that scattered reads (scattered-reader.ts) have fetched, so that a
 * hot stream is read without a system call. Records are copied into a ring of slabs, and the oldest slab is
 * evicted whole.
 *
 * Most reads of a large log miss, so a miss must cost little and leave no garbage. Slabs are therefore
 * reused, and records are found through a set-associative table, as in a CPU's cache. With a Map, misses cost
 * a tenth more CPU.
 *
 * A record's *position* is its offset in the ring, counted without wrapping around. An eviction thus only
 * advances `start`, and need not touch the table: a slot with a lower position has expired.
 */
import type { RecordSink } from './record-sinks';

const SLAB_BYTES = 1024 * 1024;
/** The slabs total 16 MiB, which holds about 300 streams of 200 small events. */
const SLABS = 16;
/**
 * Larger records are not cached, because their system call costs little compared with copying their bytes.
 * The limit must fit into the length prefix.
 */
const RECORD_BYTES_MAX = 16 * 1024;
/** In a slab, each record follows a prefix that holds its length. */
const PREFIX_BYTES = 2;
/**
 * The table has 131,072 slots in 2 MiB. When the ring is full of small events, the sets are half full, and
 * few overflow.
 */
const SET_BITS = 14;
const WAYS = 8;
/** A slot is two numbers: a record's index (0 if the slot is free) and the record's position. */
const SET_LENGTH = 2 * WAYS;

export class RecordCache {
  /** The slabs and the table of slots are allocated on demand. */
  private slabs: Buffer[] = [];
  private slots: Float64Array | null = null;
  /** The position of the next record. */
  private end = 0;
  /** Records before this position are evicted. */
  private start = 0;

  constructor(private readonly slabBytes: number = SLAB_BYTES) {}

  /**
   * Adds a cached record to the sink. Returns false, and leaves the sink unchanged, if the record is not
   * cached.
   */
  passTo(sink: RecordSink, index: number): boolean {
    const { slots } = this;
    if (slots === null) return false;
    const slot = slotOf(slots, index);
    const position = slots[slot + 1] as number;
    if (slots[slot] !== index || position < this.start) return false;
    const [slab, start] = [this.slabAt(position), (position % this.slabBytes) + PREFIX_BYTES];
    sink.addStored(index, slab, start, start + slab.readUInt16LE(start - PREFIX_BYTES));
    return true;
  }

  /** Copies a record into the cache, unless it is too large. */
  add(index: number, buffer: Buffer, start: number, end: number): void {
    const { slabBytes } = this;
    const size = PREFIX_BYTES + end - start;
    if (size > Math.min(RECORD_BYTES_MAX, slabBytes)) return;
    const left = slabBytes - (this.end % slabBytes);
    // A record never spans two slabs. If it does not fit, it begins the next slab, which evicts that slab's
    // records.
    const position = size > left ? this.end + left : this.end;
    const offset = position % slabBytes;
    this.start = position - offset - (SLABS - 1) * slabBytes;
    this.end = position + size;
    const slab = this.slabAt(position);
    buffer.copy(slab, slab.writeUInt16LE(end - start, offset), start, end);
    this.slots ??= new Float64Array(SET_LENGTH << SET_BITS);
    const slot = slotOf(this.slots, index);
    this.slots[slot] = index;
    this.slots[slot + 1] = position;
  }

  /** Empties the cache. It also releases the slabs, because they may hold the bytes of purged records. */
  clear(): void {
    this.slabs = [];
    this.slots = null;
    this.end = 0;
    this.start = 0;
  }

  private slabAt(position: number): Buffer {
    const at = Math.floor(position / this.slabBytes) % SLABS;
    this.slabs[at] ??= Buffer.allocUnsafeSlow(this.slabBytes);
    return this.slabs[at];
  }
}

/**
 * Returns the slot that holds this index, or else the slot to replace: a free one, or the oldest of the set.
 */
function slotOf(slots: Float64Array, index: number): number {
  // The set is chosen by Fibonacci hashing, because the indexes of a stream often have a regular stride.
  const first = (Math.imul(index, 0x9e3779b1) >>> (32 - SET_BITS)) * SET_LENGTH;
  let oldest = first;
  for (let slot = first; slot < first + SET_LENGTH; slot += 2) {
    if (slots[slot] === index || slots[slot] === 0) return slot;
    if ((slots[slot + 1] as number) < (slots[oldest + 1] as number)) oldest = slot;
  }
  return oldest;
}
