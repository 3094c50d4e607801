/**
 * Implements the Bloom filter of a run (Bloom, 1970), which rules out most hashes without a read of the run.
 * Most ids that are looked up are new, so few lookups have to read a file.
 *
 * A large run has 10 bits per posting and 7 probes, the optimum for 10 bits, which gives about 1 false
 * positive in 100. A small run has more bits. The probes are derived from the two halves of the hash (Kirsch
 * and Mitzenmacher, "Less Hashing, Same Performance").
 */
import type { KeyHash } from './hash';

const BITS_PER_POSTING = 10;
/**
 * A small run gets more bits per posting, because most runs are small and each false positive costs a read.
 * Only 1 hash in 1,400 is then a false positive.
 */
const SMALL_RUN = { postingsMax: 4_000_000, bitsPerPosting: 16 };
const PROBES = 7;
/**
 * `mayHold` reads this many bits of the filter before it may return early. Its branch is then predictable,
 * and the CPU's cache misses for the filters of all runs overlap.
 */
const FIRST_PROBES = 3;

/**
 * The maximum size of a filter, which keeps the sum of two bit positions within 31 bits, as `next` requires.
 * A run with enough postings to fill it keeps no filter in memory (sorted-run.ts).
 */
const BYTES_MAX = 2 ** 27;

/** Returns the size in bytes of a filter for this many postings. */
export function filterBytesFor(postingCount: number): number {
  const bitsPerPosting = postingCount <= SMALL_RUN.postingsMax ? SMALL_RUN.bitsPerPosting : BITS_PER_POSTING;
  return Math.min(Math.ceil((Math.max(postingCount, 1) * bitsPerPosting) / 8), BYTES_MAX);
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

  /** Returns true if the hash was added, or for a false positive. */
  mayHold({ high, low }: KeyHash): boolean {
    let bit = this.reduced(high);
    const step = this.reduced(low);
    let allBitsSet = 1;
    for (let probe = 1; probe <= PROBES; probe += 1) {
      allBitsSet &= (this.bytes[bit >>> 3] as number) >> (bit & 7);
      if (probe >= FIRST_PROBES && allBitsSet === 0) return false;
      bit = this.next(bit, step);
    }
    return true;
  }

  /**
   * Returns `half % bitCount`, exactly for values below 2⁵³. On numbers above 2³¹, the `%` operator is a slow
   * library call.
   */
  private reduced(half: number): number {
    return (half - Math.floor(half / this.bitCount) * this.bitCount) >>> 0;
  }

  /** Returns `(bit + step) % bitCount`, without a division or a branch. */
  private next(bit: number, step: number): number {
    const over = bit + step - this.bitCount;
    return over + (this.bitCount & (over >> 31));
  }
}
