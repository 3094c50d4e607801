/** Encodes the blocks of a part (part.ts) from postings, which must arrive in the order of term and offset. */
import { crc32 } from 'node:zlib';
import { type BlockRow, encodeFooter, type PartFacts } from './part';
import { TERM_BYTES_MAX } from './terms';

const BLOCK_BYTES = 4_096;
/** A block exceeds `BLOCK_BYTES` by at most one group with one offset. */
const BLOCK_BYTES_MAX = BLOCK_BYTES + TERM_BYTES_MAX + 16;

export class PartWriter {
  /** The bytes that have not been taken. */
  private buffer = Buffer.allocUnsafe(BLOCK_BYTES_MAX);
  private end = 0;
  /** The place in `buffer` at which the current block begins. */
  private blockStart = 0;
  private takenBytes = 0;
  private postings = 0;
  private groups = 0;
  private readonly rows: BlockRow[] = [];
  private firstTerm: Uint8Array = new Uint8Array(0);
  private readonly term = new Uint8Array(TERM_BYTES_MAX);
  private termLength = 0;
  /** The length of the beginning that `term` shares with the previous term. */
  private shared = 0;
  /** The last offset of the open group, or 0 if no group is open. */
  private offset = 0;

  /** The size of the complete blocks that have not been taken. */
  get readyBytes(): number {
    return this.blockStart;
  }

  /** Sets the term of the next offsets, of which at least one must follow. It may be the current term. */
  setTerm(bytes: Uint8Array, start: number, end: number): void {
    const { term, termLength } = this;
    const length = end - start;
    const common = Math.min(length, termLength);
    let shared = 0;
    while (shared < common && term[shared] === bytes[start + shared]) shared += 1;
    if (shared === length && length === termLength) return;
    this.endGroup();
    for (let at = shared; at < length; at += 1) term[at] = bytes[start + at] as number;
    this.termLength = length;
    this.shared = shared;
  }

  add(offset: number): void {
    // Two headers of one entry can have the same hash.
    if (offset === this.offset) return;
    if (this.end - this.blockStart >= BLOCK_BYTES) this.endBlock();
    if (this.offset === 0) this.beginGroup();
    const { buffer } = this;
    let { end } = this;
    let rest = offset - this.offset;
    for (; rest >= 0x80; rest >>>= 7) buffer[end++] = rest | 0x80;
    buffer[end++] = rest;
    this.end = end;
    this.offset = offset;
    this.postings += 1;
  }

  /** Removes the complete blocks, and returns their bytes. */
  take(): Buffer {
    const { buffer, blockStart } = this;
    const taken = Buffer.from(buffer.subarray(0, blockStart));
    buffer.copyWithin(0, blockStart, this.end);
    this.end -= blockStart;
    this.blockStart = 0;
    this.takenBytes += blockStart;
    return taken;
  }

  /** Returns all further bytes of the part. */
  finish(facts: PartFacts): Buffer {
    if (this.end > this.blockStart) this.endBlock();
    return Buffer.concat([this.buffer.subarray(0, this.end), encodeFooter(this.rows, facts)]);
  }

  private beginGroup(): void {
    const { buffer, term, termLength } = this;
    const isFirst = this.end === this.blockStart;
    if (isFirst) this.firstTerm = term.slice(0, termLength);
    this.groups += 1;
    const shared = isFirst ? 0 : this.shared;
    let { end } = this;
    buffer[end++] = shared;
    buffer[end++] = termLength - shared;
    for (let at = shared; at < termLength; at += 1) buffer[end++] = term[at] as number;
    this.end = end;
  }

  private endGroup(): void {
    if (this.offset > 0) this.buffer[this.end++] = 0;
    this.offset = 0;
  }

  private endBlock(): void {
    this.endGroup();
    const { buffer, end, postings, groups, firstTerm } = this;
    const crc = crc32(buffer.subarray(this.blockStart, end));
    this.rows.push({ end: this.takenBytes + end, crc, postings, groups, firstTerm });
    this.blockStart = end;
    if (end + BLOCK_BYTES_MAX <= buffer.length) return;
    this.buffer = Buffer.allocUnsafe(2 * buffer.length);
    buffer.copy(this.buffer, 0, 0, end);
  }
}
