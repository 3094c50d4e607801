/**
 * Counts the bytes of the chunks that were read for clients and that the clients have not taken yet. When
 * slow clients hold too much memory, a large chunk has to wait for *room*. `Read` in reads.ts does the
 * waiting.
 */
import { SMALL_CHUNK_BYTES } from './chunks';

/**
 * A chunk up to this size never waits for room. The size is twice that of a small chunk, because a chunk
 * exceeds its nominal size by its last entry and by the framing of events.
 */
const EXEMPT_BYTES = 2 * SMALL_CHUNK_BYTES;
/**
 * Large chunks wait once the held bytes reach this multiple of `MAX_READ_BYTES`. New reads are refused from
 * `MAX_READ_BYTES` on, so the margin above 1 lets the reads that have begun continue.
 */
const ROOM_FACTOR = 1.25;
/**
 * The multiple for a tail that has reached the end of the log at least once. It is higher, so that tails
 * which never get through their backlog do not block such a tail.
 */
const CAUGHT_UP_ROOM_FACTOR = 1.5;

/**
 * The memory of one chunk, which counts once however many readers share the chunk. The holders are counted
 * here rather than in a Map keyed by the chunk. Such a Map would keep the chunks alive until the next full
 * garbage collection, which costs small reads a quarter more CPU.
 */
export class Charge {
  holders = 0;

  constructor(readonly bytes: number) {}
}

export class HeldBytes {
  bytes = 0;
  /** The callbacks of the chunks that wait for room, oldest first. */
  private readonly waiting = new Set<() => void>();

  constructor(private readonly readBytesMax: number) {}

  /**
   * Whether the chunk may be held without a wait. Only the bytes that are held already are compared with the
   * limit, so one chunk can take the total past it. A chunk that another reader holds always fits, because it
   * takes no more memory.
   * @param hasCaughtUp whether the reader is a tail that has reached the end of the log at least once
   */
  fits({ bytes, holders }: Charge, hasCaughtUp: boolean): boolean {
    const bytesMax = this.readBytesMax * (hasCaughtUp ? CAUGHT_UP_ROOM_FACTOR : ROOM_FACTOR);
    return this.bytes < bytesMax || bytes <= EXEMPT_BYTES || holders > 0;
  }

  hold(charge: Charge): void {
    if (charge.holders === 0) this.bytes += charge.bytes;
    charge.holders += 1;
  }

  release(charge: Charge): void {
    charge.holders -= 1;
    if (charge.holders === 0) this.bytes -= charge.bytes;
    for (const onRoom of this.waiting) {
      if (this.bytes >= this.readBytesMax * ROOM_FACTOR) return;
      this.waiting.delete(onRoom);
      onRoom();
    }
  }

  /**
   * Calls `onRoom` when there is room for a chunk that does not fit now. `onRoom` must call `hold` at once,
   * or all waiting chunks would be given the same room.
   * @returns the function that cancels the wait
   */
  enqueue(onRoom: () => void): () => void {
    this.waiting.add(onRoom);
    return () => void this.waiting.delete(onRoom);
  }
}
