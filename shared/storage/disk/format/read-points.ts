/**
 * Holds the read points of one segment: the frames at which a read can start, each with its offset and
 * the running CRC before it. They are derived from the frames, live in memory only, and take 12 bytes each.
 *
 * A point every 2 KiB locates a record as well as a table of all offsets would, because the system reads
 * whole pages. Unlike such a table it needs no file that a crash, a split, a purge or an older release could
 * leave outdated. In a long log the points are further apart, which bounds their memory. After a start, reads
 * search for the points that they need (frame-search.ts), until the scrub has added all.
 */
import { POINT_SPACING_BYTES } from './frame';
import type { ScanPosition } from './frame-scan';

export const SPACING_BYTES_MAX = 64 * 1024;
/** 12 MiB. A log of more than 64 GiB exceeds it, by 0.2 MiB for each GiB. */
const LOG_POINTS_MAX = 2 ** 20;

const WORDS = 3;
const [INDEX, OFFSET, RUNNING] = [0, 1, 2];

/** The distance of the points in a log of this size. */
export function spacingFor(logBytes: number): number {
  const fitting = 2 ** Math.ceil(Math.log2(logBytes / LOG_POINTS_MAX));
  return Math.min(Math.max(fitting, POINT_SPACING_BYTES), SPACING_BYTES_MAX);
}

/** Ascending, and never empty. Each is the `ScanPosition` before its frame. */
export class ReadPoints {
  count = 0;
  /** Indexes count from that of the first point, so that they fit into 32 bits. */
  private words = new Uint32Array(16 * WORDS);
  private readonly origin: number;

  constructor(first: ScanPosition) {
    this.origin = first.index;
    this.insert(0, first);
  }

  positionAt(at: number): ScanPosition {
    return { index: this.indexAt(at), offset: this.offsetAt(at), running: this.words[at * WORDS + RUNNING] as number };
  }

  /** Of the record before the point. */
  indexAt(at: number): number {
    return this.origin + (this.words[at * WORDS + INDEX] as number);
  }

  offsetAt(at: number): number {
    return this.words[at * WORDS + OFFSET] as number;
  }

  /** Number of points at or before the frame of `index`. */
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

  /** Removes the points after the frame of `index`, except the first. */
  truncateAfter(index: number): void {
    this.count = Math.max(1, this.countUpTo(index));
  }

  /** Removes the points that are nearer than `spacing` to the one before, and frees unused memory. */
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
