/** Counts the chunks that were read for clients and not taken yet, and makes large ones wait for room. */
import { SMALL_CHUNK_BYTES } from './chunks';

/**
 * A chunk up to this size never waits for room. It is twice a small chunk, which exceeds its nominal size by its
 * last entry and by the framing of events.
 */
const EXEMPT_BYTES = 2 * SMALL_CHUNK_BYTES;
/** Chunks wait at this multiple of `MAX_READ_BYTES`, so that admitted reads continue while new ones are refused. */
const ROOM_FACTOR = 1.25;
/** A tail that has once caught up has more room, so that tails which never get through a backlog do not stop it. */
const CAUGHT_UP_ROOM_FACTOR = 1.5;

/**
 * The memory of one chunk, which counts once however many readers share it. Tracking the chunks themselves in a
 * Map would keep them alive until the next full collection, which costs small reads a quarter more CPU.
 */
export class Charge {
  holders = 0;

  constructor(readonly bytes: number) {}
}

export class HeldBytes {
  bytes = 0;
  /** The functions to call when there is room, oldest first. */
  private readonly waiting = new Set<() => void>();

  constructor(private readonly readBytesMax: number) {}

  /**
   * Whether the chunk may be held without a wait. The last one that fits may pass the limit.
   * @param hasCaughtUp its reader is a tail that has reached the end of the log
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
   * For a chunk that does not fit now, calls `onRoom` when there is room. That function must hold the chunk.
   * @returns the function that ends the wait
   */
  enqueue(onRoom: () => void): () => void {
    this.waiting.add(onRoom);
    return () => void this.waiting.delete(onRoom);
  }
}
