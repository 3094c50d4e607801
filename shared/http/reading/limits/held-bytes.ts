/**
 * Bounds the memory of the large chunks that clients have not taken yet. Each such chunk needs a *place* in
 * one of two pools:
 *
 * - The *safe* pool has `MAX_READ_BYTES`. A place there is never taken away, so slow readers get through
 *   their entries.
 * - The *trial* pool is smaller, and closed to readers that are known to be slow, so they keep no fast reader
 *   waiting. A new reader may turn out to be slow too. If another reader needs its place, it is disconnected.
 *
 * Readers without a place wait in two queues: the slow ones, and the others. holder.ts tells them apart.
 */

/**
 * The size of the trial pool, as a share of the safe one. A larger pool tries out more newcomers at once, but
 * raises the node's peak memory, which the benchmark's row `crowds` measures.
 */
const TRIAL_SHARE = 3 / 8;
/** After this wait, a reader that is not known to be slow takes the place of the oldest chunk on trial. */
const PATIENCE_MS = 2_000;
/**
 * A chunk on trial is sent for at least this long. That gives a fast link time for an entry of 1 MB, and it
 * limits the work that a crowd of reconnecting readers causes.
 */
const TRIAL_MS_MIN = 200;
const CHECK_MS = 50;

/**
 * The memory of one chunk, which counts once however many readers share the chunk. The holders are counted
 * here rather than in a Map keyed by the chunk. Such a Map would keep the chunks alive until the next full
 * garbage collection, which costs small reads a quarter more CPU.
 */
export class Charge {
  holders = 0;
  /** The pool in which the chunk has its place, or null while nobody holds it. */
  pool: Pool | null = null;

  constructor(readonly bytes: number) {}
}

export class Pool {
  bytes = 0;

  constructor(readonly bytesMax: number) {}

  /** An empty pool takes a chunk of any size. */
  fits(bytes: number): boolean {
    return this.bytes === 0 || this.bytes + bytes <= this.bytesMax;
  }
}

/** A reader that waits for a place. */
interface Waiter {
  readonly bytes: number;
  readonly sinceMs: number;
  /** Must call `hold` at once, or all waiters would be given the same place. */
  readonly onPlace: (pool: Pool) => void;
}

/** A reader whose chunk is on its way to the client. */
export interface Sender {
  /** Disconnects the client, and calls `release` before it returns. */
  displace(): void;
}

export class HeldBytes {
  private readonly safe: Pool;
  private readonly trial: Pool;
  private readonly slowWaiters = new Set<Waiter>();
  private readonly otherWaiters = new Set<Waiter>();
  /** The senders in the trial pool, oldest first, each with the time at which it began its chunk. */
  private readonly onTrial = new Map<Sender, number>();
  /** Whether the next safe place goes to a slow reader, if both queues have waiters. */
  private isSlowNext = false;
  private isCheckDue = false;

  constructor(readBytesMax: number) {
    this.safe = new Pool(readBytesMax);
    this.trial = new Pool(readBytesMax * TRIAL_SHARE);
  }

  get bytes(): number {
    return this.safe.bytes + this.trial.bytes;
  }

  get waitingCount(): number {
    return this.slowWaiters.size + this.otherWaiters.size;
  }

  /**
   * Returns the pool in which the chunk may be held now, or null if its reader has to wait.
   * @param place the reader's unused place, which the chunk would replace. The chunk may be larger, so a pool
   * can exceed its size by one chunk.
   */
  poolFor(charge: Charge, place: Charge | null, isSlow: boolean): Pool | null {
    if (charge.pool !== null) return charge.pool;
    if (place?.pool && place.pool.bytes - place.bytes < place.pool.bytesMax) return place.pool;
    if (this.waitingCount === 0 && this.safe.fits(charge.bytes)) return this.safe;
    return !isSlow && this.otherWaiters.size === 0 && this.trial.fits(charge.bytes) ? this.trial : null;
  }

  /** @param sender is omitted for a place that is unused, which nobody can take away */
  hold(charge: Charge, pool: Pool, sender?: Sender): void {
    if (charge.holders === 0) pool.bytes += charge.bytes;
    charge.holders += 1;
    charge.pool = pool;
    if (sender !== undefined && pool === this.trial) this.onTrial.set(sender, performance.now());
  }

  release(charge: Charge, sender?: Sender): void {
    if (sender !== undefined) this.onTrial.delete(sender);
    charge.holders -= 1;
    if (charge.holders > 0 || charge.pool === null) return;
    charge.pool.bytes -= charge.bytes;
    charge.pool = null;
    this.placeWaiters();
  }

  /**
   * Calls `onPlace` when there is a place of this size, and never before this call has returned.
   * @returns the function that cancels the wait
   */
  enqueue(bytes: number, isSlow: boolean, onPlace: Waiter['onPlace']): () => void {
    const queue = isSlow ? this.slowWaiters : this.otherWaiters;
    const waiter = { bytes, sinceMs: performance.now(), onPlace };
    queue.add(waiter);
    this.checkSoon();
    return () => void queue.delete(waiter);
  }

  private placeWaiters(): void {
    // The queues take turns at the safe pool. Otherwise the readers that are known to be slow could keep a
    // slow newcomer on trial for good, or a stream of newcomers could starve them.
    for (;;) {
      const isSlow = this.otherWaiters.size === 0 || (this.isSlowNext && this.slowWaiters.size > 0);
      if (!placeFirst(isSlow ? this.slowWaiters : this.otherWaiters, this.safe)) break;
      this.isSlowNext = !isSlow;
    }
    while (placeFirst(this.otherWaiters, this.trial));
  }

  /** Repeats a check while readers wait. It also serves those who stood behind a waiter that has left. */
  private checkSoon(): void {
    if (this.isCheckDue) return;
    this.isCheckDue = true;
    setTimeout(() => {
      this.isCheckDue = false;
      this.placeWaiters();
      this.displaceOverdue();
      if (this.waitingCount > 0) this.checkSoon();
    }, CHECK_MS).unref();
  }

  private displaceOverdue(): void {
    const nowMs = performance.now();
    for (const [sender, sinceMs] of this.onTrial) {
      const [first] = this.otherWaiters;
      if (first === undefined || nowMs - first.sinceMs < PATIENCE_MS || nowMs - sinceMs < TRIAL_MS_MIN) return;
      sender.displace();
    }
  }
}

/** Gives the first waiter a place in the pool. Returns false if there is no waiter, or no place for it. */
function placeFirst(queue: Set<Waiter>, pool: Pool): boolean {
  const [first] = queue;
  if (first === undefined || !pool.fits(first.bytes)) return false;
  queue.delete(first);
  first.onPlace(pool);
  return true;
}
