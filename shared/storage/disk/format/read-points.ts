/**
 * Holds the *read points* of one segment: a sparse index of the frames at which a read can start. Each point
 * has the frame's offset, and the index and running CRC of the record before it. The points are derived from
 * the frames, exist only in memory, and take 12 bytes each.
 *
 * A point every 2 KiB locates a record as cheaply as a table of all offsets would, because the kernel reads
 * whole pages. Unlike such a table, the points need no file that a crash, a split or a purge could leave
 * outdated. In a long log the points are further apart, which limits their memory. After
 * a start, reads search for the points that they need (frame-search.ts), until the scrub has added all of
 * them.
 */
import { POINT_SPACING_BYTES } from './frame';
import type { ScanPosition } from './frame-scan';

export const SPACING_BYTES_MAX = 64 * 1024;
/**
 * The target for the number of points in the whole log, which take 12 MiB. Beyond 64 GiB of log the spacing
 * is at its maximum, and the points take another 0.2 MiB per GiB.
 */
const LOG_POINTS_MAX = 2 ** 20;

/** The number of 32-bit words in a point. The constants below are their positions. */
const WORDS = 3;
const [INDEX, OFFSET, RUNNING] = [0, 1, 2];

/** Returns the distance between read points for a log of this size, in bytes. */
export function spacingFor(logBytes: number): number {
  const fitting = 2 ** Math.ceil(Math.log2(logBytes / LOG_POINTS_MAX));
  return Math.min(Math.max(fitting, POINT_SPACING_BYTES), SPACING_BYTES_MAX);
}

/**
 * An ascending list of points that is never empty. Each point is the `ScanPosition` before its frame. The
 * parameter `at` is a point's number in the list.
 */
export class ReadPoints {
  count = 0;
  private words = new Uint32Array(16 * WORDS);
  /**
   * The record index of the first point. `words` stores indexes relative to it, so that they fit into 32
   * bits.
   */
  private readonly origin: number;

  constructor(first: ScanPosition) {
    this.origin = first.index;
    this.insert(0, first);
  }

  positionAt(at: number): ScanPosition {
    return { index: this.indexAt(at), offset: this.offsetAt(at), running: this.words[at * WORDS + RUNNING] as number };
  }

  /** Returns the index of the record before the point. */
  indexAt(at: number): number {
    return this.origin + (this.words[at * WORDS + INDEX] as number);
  }

  offsetAt(at: number): number {
    return this.words[at * WORDS + OFFSET] as number;
  }

  /** Returns the number of points at or before the frame of `index`. */
  countUpTo(index: number): number {
    const { words } = this;
    const own = index - this.origin;
    let [low, high] = [0, this.count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((words[middle * WORDS + INDEX] as number) < own) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insert(at: number, { index, offset, running }: ScanPosition): void {
    if (this.count * WORDS === this.words.length) this.resize(Math.ceil(this.count * 1.5));
    const { words } = this;
    if (at < this.count) words.copyWithin((at + 1) * WORDS, at * WORDS, this.count * WORDS);
    words[at * WORDS + INDEX] = index - this.origin;
    words[at * WORDS + OFFSET] = offset;
    words[at * WORDS + RUNNING] = running;
    this.count += 1;
  }

  setFirstRunning(running: number): void {
    this.words[RUNNING] = running;
  }

  /** Removes the points after the frame of `index`. The first point always stays. */
  truncateAfter(index: number): void {
    this.count = Math.max(1, this.countUpTo(index));
  }

  /**
   * Removes the points that are less than `spacing` bytes after the previous kept point, and frees unused
   * memory.
   */
  thin(spacing: number): void {
    let kept = 1;
    for (let at = 1; at < this.count; at += 1) {
      if (this.offsetAt(at) - this.offsetAt(kept - 1) < spacing) continue;
      for (let word = 0; word < WORDS; word += 1)
        this.words[kept * WORDS + word] = this.words[at * WORDS + word] as number;
      kept += 1;
    }
    this.count = kept;
    this.resize(kept);
  }

  private resize(capacity: number): void {
    const words = new Uint32Array(capacity * WORDS);
    words.set(this.words.subarray(0, this.count * WORDS));
    this.words = words;
  }
}
