/**
 * Keeps the place (held-bytes.ts) of one response, and judges its client's pace. A response has at most one
 * chunk on its way to the client.
 *
 * A place is good for a *turn*. While other readers wait, a client that has taken its chunk within the turn
 * keeps the place for its next chunk. A fast reader thus queues once for many chunks, and a slow one for
 * each.
 */
import { SMALL_CHUNK_BYTES } from './chunks';
import { Charge, type HeldBytes, type Pool, type Sender } from './held-bytes';

/**
 * A chunk up to this size needs no place, because `MAX_READERS` bounds such chunks well enough. The size is
 * twice that of a small chunk, because a chunk exceeds its nominal size by its last entry and by its framing.
 */
const EXEMPT_BYTES = 2 * SMALL_CHUNK_BYTES;
/** The length of a turn. A reader is *slow* if its last large chunk took longer than that. */
const TURN_MS = 1_000;

export class Holder implements Sender {
  private isSlow = false;
  /**
   * A client that was prompt before is forgiven one late chunk, because its program may only have paused.
   * Socket buffers can make a slow client look prompt again and again, so it is not forgiven twice.
   */
  private pardon: 'unearned' | 'earned' | 'used' = 'unearned';
  /** The chunk that is on its way to the client. */
  private sending: { readonly charge: Charge; readonly sinceMs: number } | null = null;
  /** The place for the next chunk. It is null while a large chunk is on its way. */
  private place: Charge | null = null;
  private turnEndMs = 0;
  /** The timer that gives up a kept place at the end of the turn. */
  private turnTimer: NodeJS.Timeout | null = null;

  constructor(
    private readonly held: HeldBytes,
    private readonly disconnect: () => void,
  ) {}

  get hasPlace(): boolean {
    return this.place !== null;
  }

  /** Charges a chunk that is about to be sent. Returns false, and holds nothing, if it has to wait. */
  tryHold(charge: Charge): boolean {
    const isInTurn = this.turnTimer !== null;
    if (charge.bytes <= EXEMPT_BYTES) {
      if (!isInTurn) this.givePlaceUp();
      return true;
    }
    const pool = this.held.poolFor(charge, this.place, this.isSlow);
    if (pool !== null) {
      this.held.hold(charge, pool, this);
      this.sending = { charge, sinceMs: performance.now() };
      if (!isInTurn) this.turnEndMs = this.sending.sinceMs + TURN_MS;
    }
    this.givePlaceUp();
    return pool !== null;
  }

  /**
   * Calls `wake` once the response has a place of this size.
   * @returns the function that cancels the wait
   */
  enqueue(bytes: number, wake: () => void): () => void {
    return this.held.enqueue(bytes, this.isSlow, (pool) => {
      this.takePlace(bytes, pool);
      wake();
    });
  }

  /** Records that the client has taken everything that was sent so far. */
  recordTaken(): void {
    if (this.sending === null) return;
    const { charge, sinceMs } = this.sending;
    const nowMs = performance.now();
    const isLate = nowMs - sinceMs > TURN_MS;
    this.isSlow = isLate && this.pardon !== 'earned';
    if (isLate) this.pardon = 'used';
    else if (this.pardon === 'unearned') this.pardon = 'earned';
    // The place of a chunk that other readers still hold does not become free.
    if (this.held.waitingCount > 0 && nowMs < this.turnEndMs && charge.pool !== null && charge.holders === 1) {
      this.takePlace(charge.bytes, charge.pool);
      this.turnTimer = setTimeout(() => this.givePlaceUp(), this.turnEndMs - nowMs).unref();
    }
    this.endSending();
  }

  /** Gives up the memory, and forgets the client's pace, because the client has all that there is to send. */
  release(): void {
    this.endSending();
    this.givePlaceUp();
    this.isSlow = false;
    this.pardon = 'unearned';
  }

  displace(): void {
    this.disconnect();
    this.release();
  }

  private takePlace(bytes: number, pool: Pool): void {
    this.place = new Charge(bytes);
    this.held.hold(this.place, pool);
  }

  private givePlaceUp(): void {
    const { place, turnTimer } = this;
    if (turnTimer !== null) clearTimeout(turnTimer);
    this.turnTimer = null;
    this.place = null;
    if (place !== null) this.held.release(place);
  }

  private endSending(): void {
    const { sending } = this;
    this.sending = null;
    if (sending !== null) this.held.release(sending.charge, this);
  }
}
