/**
 * Encodes, decodes and sorts *postings*, the items of an index. A posting says that an entry has a key. In
 * the memtable, in a run and in a snapshot, postings lie one after the other in a buffer, 24 bytes each.
 * Millions of them are sorted and merged, and an object for each would cost more than that work.
 *
 *      0  48 + 48 bits of the key's hash    12  u48 index of the entry     18  u48 value
 *
 * All numbers are big-endian, so sorting the bytes sorts the postings by hash, and then by index.
 */
import type { KeyHash } from './hash';

/** A posting without its hash, as a lookup returns it. */
export interface Found {
  /** The record index of the entry. */
  readonly index: number;
  /** An integer below 2⁴⁸, whose meaning depends on the key (indexes/indexes.ts). */
  readonly value: number;
}

export const POSTING_BYTES = 24;
const INDEX_AT = 12;
const VALUE_AT = 18;

/** Sorted postings, in pieces. The generator may reuse a piece's buffer for the next piece. */
export type Postings = AsyncGenerator<Buffer>;

export function writePosting(into: Buffer, at: number, { high, low }: KeyHash, { index, value }: Found): void {
  writeUInt48(into, at, high);
  writeUInt48(into, at + 6, low);
  writeUInt48(into, at + INDEX_AT, index);
  writeUInt48(into, at + VALUE_AT, value);
}

/** Reads the posting that begins at byte `at`. */
export function readFound(postings: Buffer, at: number): Found {
  return { index: indexAt(postings, at), value: readUInt48(postings, at + VALUE_AT) };
}

export function setValueAt(postings: Buffer, at: number, value: number): void {
  writeUInt48(postings, at + VALUE_AT, value);
}

export function indexAt(postings: Buffer, at: number): number {
  return readUInt48(postings, at + INDEX_AT);
}

/** Returns the first half of the posting's hash. `lowAt` returns the second half. */
export function highAt(postings: Buffer, at: number): number {
  return readUInt48(postings, at);
}

export function lowAt(postings: Buffer, at: number): number {
  return readUInt48(postings, at + 6);
}

/** Returns a copy of the postings in which `indexOf` has replaced each record index. */
export function withIndexes(postings: Buffer, indexOf: (index: number) => number): Buffer {
  const moved = Buffer.from(postings);
  for (let at = 0; at < moved.length; at += POSTING_BYTES)
    moved.writeUIntBE(indexOf(indexAt(moved, at)), at + INDEX_AT, 6);
  return moved;
}

/**
 * The largest bucket that is sorted by insertion. A larger bucket holds the postings of a busy stream, for
 * which an insertion sort could take quadratic time.
 */
const INSERTION_SORT_MAX = 16;

/**
 * Returns a copy that is sorted by hash and index. Hashes are uniform, so a bucket sort by their first bits
 * takes linear time.
 */
export function sorted(postings: Buffer): Buffer {
  const count = postings.length / POSTING_BYTES;
  const bits = Math.min(24, 32 - Math.clz32(count));
  const bucketAt = (at: number) => readUInt24(postings, at) >>> (24 - bits);
  // `bounds` first holds the size of each bucket, then its start, and finally its end.
  const bounds = new Int32Array(2 ** bits);
  for (let at = 0; at < postings.length; at += POSTING_BYTES) (bounds[bucketAt(at)] as number) += 1;
  for (let bucket = 0, start = 0; bucket < bounds.length; bucket += 1) {
    const size = bounds[bucket] as number;
    bounds[bucket] = start;
    start += size;
  }
  const order = new Int32Array(count);
  for (let at = 0; at < postings.length; at += POSTING_BYTES) order[(bounds[bucketAt(at)] as number)++] = at;
  for (let bucket = 0, start = 0; bucket < bounds.length; bucket += 1) {
    const end = bounds[bucket] as number;
    if (end - start <= INSERTION_SORT_MAX) insertionSort(postings, order, start, end);
    else
      order.set(
        Array.from(order.subarray(start, end)).sort((a, b) => compareAt(postings, a, b)),
        start,
      );
    start = end;
  }
  const result = Buffer.allocUnsafe(postings.length);
  for (let each = 0; each < count; each += 1)
    copyPosting(postings, order[each] as number, result, each * POSTING_BYTES);
  return result;
}

function insertionSort(postings: Buffer, order: Int32Array, start: number, end: number): void {
  for (let each = start + 1; each < end; each += 1) {
    const from = order[each] as number;
    let to = each;
    for (; to > start && compareAt(postings, order[to - 1] as number, from) > 0; to -= 1)
      order[to] = order[to - 1] as number;
    order[to] = from;
  }
}

/** Copies one posting. For so few bytes, a loop is faster than the call of a native copy. */
export function copyPosting(from: Buffer, at: number, to: Buffer, toAt: number): void {
  for (let byte = 0; byte < POSTING_BYTES; byte += 1) to[toAt + byte] = from[at + byte] as number;
}

function compareAt(postings: Buffer, a: number, b: number): number {
  return (
    highAt(postings, a) - highAt(postings, b) ||
    lowAt(postings, a) - lowAt(postings, b) ||
    indexAt(postings, a) - indexAt(postings, b)
  );
}

/** Replaces `Buffer.readUIntBE`, whose argument checks take longer than the read itself. */
function readUInt48(bytes: Buffer, at: number): number {
  return readUInt24(bytes, at) * 2 ** 24 + readUInt24(bytes, at + 3);
}

function readUInt24(bytes: Buffer, at: number): number {
  return ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
}

function writeUInt48(bytes: Buffer, at: number, value: number): void {
  const upper = Math.floor(value / 2 ** 32);
  bytes[at] = upper >>> 8;
  bytes[at + 1] = upper;
  bytes[at + 2] = value >>> 24;
  bytes[at + 3] = value >>> 16;
  bytes[at + 4] = value >>> 8;
  bytes[at + 5] = value;
}
