/** Counts the chunks that were read for clients and not taken yet, and makes large ones wait for room. */
import { SMALL_CHUNK_BYTES } from './chunks';

/**
 * A chunk up to this size needs no room, so that slow readers never hold up a small answer. A small chunk exceeds
 * its nominal size by its last entry, and by the framing of events.
 */
const EXEMPT_BYTES = 2 * SMALL_CHUNK_BYTES;
/** Room beyond the limit, so that readers that are stuck in a backlog do not hold up the delivery of new entries. */
const RESERVE_SHARE = 0.25;

/**
 * The memory of one chunk, which counts once however many readers share it. A Map of the chunks themselves was
 * measured: it kept them alive until the next full collection, and cost small reads a quarter more CPU.
 */
export class Charge {
  holders = 0;

  constructor(readonly bytes: number) {}
}

export class HeldBytes {
  bytes = 0;
  /** The functions to call when there is room, oldest first. */
  private readonly waiting = new Set<() => void>();

  /** @param bytesMax the last chunk that is admitted may pass this */
  constructor(private readonly bytesMax: number) {}

  /**
   * Whether the chunk may be held without a wait.
   * @param hasCaughtUp its reader is a tail that has reached the end of the log, and may use the reserve
   */
  fits({ bytes, holders }: Charge, hasCaughtUp: boolean): boolean {
    const bytesMax = this.bytesMax * (hasCaughtUp ? 1 + RESERVE_SHARE : 1);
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
      if (this.bytes >= this.bytesMax) return;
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
