/**
 * Wakes the tails that follow one stream when that stream is written. A woken tail looks its stream up in the
 * index, so waking all tails would cost a lookup per tail for every append. Instead, the new entries are read
 * once to find their streams.
 *
 * If that read would cost more than the lookups, or is incomplete, every tail is woken. A needless wake is
 * harmless.
 */

import { CHUNK_BYTES } from './limits/chunks';
import type { LogReader } from './log-reader';
import { readScan } from './scan';

/** The new entries are read only if there are at most this many for each followed stream. */
const ENTRIES_PER_STREAM = 8;

interface Follower {
  wake(): void;
}

/** The stream tails that follow one end of the log: the head or the commit. */
export class StreamWatch {
  private readonly followers = new Map<string, Set<Follower>>();
  /** The seq of the end at the last call of `moved`. */
  private seen = 0;

  constructor(
    private readonly reader: LogReader,
    private readonly end: 'head' | 'commit',
  ) {}

  /** Adds a follower, which reads the existing entries itself. Returns the function that removes it. */
  add(stream: string, follower: Follower): () => void {
    if (this.followers.size === 0) this.seen = this.reader.position()[this.end];
    const ofStream = this.followers.get(stream) ?? new Set();
    this.followers.set(stream, ofStream.add(follower));
    return () => {
      ofStream.delete(follower);
      if (ofStream.size === 0) this.followers.delete(stream);
    };
  }

  /** Must be called whenever the end may have moved, in either direction. */
  moved(): void {
    if (this.followers.size === 0) return;
    const from = this.seen + 1;
    this.seen = this.reader.position()[this.end];
    if (this.seen < from) return;
    // If the read fails, all tails are woken. A tail that needs the entries then gets the error from its own
    // read.
    this.wakeWritten(from, this.seen).catch(() => this.wake(this.followers.keys()));
  }

  private async wakeWritten(from: number, to: number): Promise<void> {
    const limit = to - from + 1;
    const isWorthReading = limit <= this.followers.size * ENTRIES_PER_STREAM;
    const scan = { stream: null, from, to, limit, order: 'asc' } as const;
    const records = isWorthReading ? await readScan(this.reader, scan, CHUNK_BYTES) : [];
    this.wake(records.length < limit ? this.followers.keys() : new Set(records.flatMap(({ stream }) => stream ?? [])));
  }

  private wake(streams: Iterable<string>): void {
    for (const stream of streams) for (const follower of this.followers.get(stream) ?? []) follower.wake();
  }
}
