/**
 * Keeps the verified bytes of the records that scattered reads have fetched, so that a hot stream is read
 * without a system call. Records are copied into a ring of slabs, and the oldest slab is evicted whole.
 * Slabs are reused, so a miss leaves no garbage, and they are allocated on demand.
 */
import type { RecordSink } from './record-sinks';

const SLAB_BYTES = 1024 * 1024;
/** 16 MiB: about 300 streams of 200 small events. */
const SLABS = 16;
/** The system call of a larger record costs little beside its bytes. Its length must fit into the prefix. */
const RECORD_BYTES_MAX = 16 * 1024;
const PREFIX_BYTES = 2;

interface Slab {
  readonly bytes: Buffer;
  /** Of its records. A record that was added again is also in a later slab. */
  readonly indexes: number[];
}

export class RecordCache {
  private slabs: Slab[] = [];
  /** By index: where a record's length prefix is, counted from the start of the first slab. */
  private readonly places = new Map<number, number>();
  /** The slab that is being filled, and its first free byte. */
  private current = 0;
  private end = 0;

  constructor(private readonly slabBytes: number = SLAB_BYTES) {}

  /** @returns false: the record is not cached, and the sink is unchanged */
  passTo(sink: RecordSink, index: number): boolean {
    const place = this.places.get(index);
    if (place === undefined) return false;
    const { bytes } = this.slabs[Math.floor(place / this.slabBytes)] as Slab;
    const start = (place % this.slabBytes) + PREFIX_BYTES;
    sink.addStored(index, bytes, start, start + bytes.readUInt16LE(start - PREFIX_BYTES));
    return true;
  }

  /** Copies a record, unless it is too large. */
  add(index: number, buffer: Buffer, start: number, end: number): void {
    const size = PREFIX_BYTES + end - start;
    if (size > Math.min(RECORD_BYTES_MAX, this.slabBytes)) return;
    if (this.end + size > this.slabBytes) this.advance();
    const slab = this.slabs[this.current] ?? this.allocate();
    buffer.copy(slab.bytes, slab.bytes.writeUInt16LE(end - start, this.end), start, end);
    slab.indexes.push(index);
    this.places.set(index, this.current * this.slabBytes + this.end);
    this.end += size;
  }

  /** Also releases the slabs, which may hold purged records. */
  clear(): void {
    this.slabs = [];
    this.places.clear();
    this.current = 0;
    this.end = 0;
  }

  private allocate(): Slab {
    const slab = { bytes: Buffer.allocUnsafeSlow(this.slabBytes), indexes: [] };
    this.slabs.push(slab);
    return slab;
  }

  /** Moves on to the next slab of the ring, and evicts its records. */
  private advance(): void {
    this.current = (this.current + 1) % SLABS;
    this.end = 0;
    for (const index of this.slabs[this.current]?.indexes.splice(0) ?? [])
      if (Math.floor((this.places.get(index) ?? -1) / this.slabBytes) === this.current) this.places.delete(index);
  }
}
