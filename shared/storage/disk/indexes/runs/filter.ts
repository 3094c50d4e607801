/**
 * Implements the Bloom filter of a run of ids (Bloom, 1970): tells for most hashes, without reading
 * the run, that the run does not hold them. "No" is always right; "perhaps" is wrong for about 1
 * hash in 100. Nearly every look-up is for a new id, so nearly none reads a file.
 *
 * 10 bits for each id and 7 probes, the best number for 10. The probes are sums of the hash's two
 * halves (Kirsch and Mitzenmacher, "Less Hashing, Same Performance").
 */
import type { KeyHash } from './hash';

const BITS_PER_ID = 10;
/** Most runs are small, and each wrong answer costs a read. With these bits it is 1 hash in 1,400. */
const SMALL_RUN = { idsMax: 4_000_000, bitsPerId: 16 };
const PROBES = 7;
/** Read before any is tested: the branch is then predictable, and the memory misses of all runs overlap. */
const FIRST_PROBES = 3;

/** Bit positions fit 31 bits. A run with a filter this large never consults it (sorted-run.ts). */
const BYTES_MAX = 2 ** 27;

/** Size in bytes of a filter for this many ids. */
export function filterBytesFor(ids: number): number {
  const bitsPerId = ids <= SMALL_RUN.idsMax ? SMALL_RUN.bitsPerId : BITS_PER_ID;
  return Math.min(Math.ceil((Math.max(ids, 1) * bitsPerId) / 8), BYTES_MAX);
}

/** A Bloom filter over `bytes`, which it changes in place. */
export class BloomFilter {
  private readonly bitCount: number;

  constructor(readonly bytes: Uint8Array) {
    this.bitCount = bytes.length * 8;
  }

  add(high: number, low: number): void {
    let bit = this.reduced(high);
    const step = this.reduced(low);
    for (let probe = 0; probe < PROBES; probe += 1) {
      this.bytes[bit >>> 3] = (this.bytes[bit >>> 3] ?? 0) | (1 << (bit & 7));
      bit = this.next(bit, step);
    }
  }

  /** Returns false when the hash was never added; true when it was, or for a false positive. */
  mayHold({ high, low }: KeyHash): boolean {
    let bit = this.reduced(high);
    const step = this.reduced(low);
    let all = 1;
    for (let probe = 1; probe <= PROBES; probe += 1) {
      all &= (this.bytes[bit >>> 3] as number) >> (bit & 7);
      if (probe >= FIRST_PROBES && all === 0) return false;
      bit = this.next(bit, step);
    }
    return true;
  }

  /** `half % bitCount`, exact below 2⁵³. On numbers above 2³¹ the operator is a slow library call. */
  private reduced(half: number): number {
    return (half - Math.floor(half / this.bitCount) * this.bitCount) >>> 0;
  }

  /** The remainder of the sum, without a division or a branch. */
  private next(bit: number, step: number): number {
    const over = bit + step - this.bitCount;
    return over + (this.bitCount & (over >> 31));
  }
}
