/**
 * Delays the next batch briefly, so that it can include the next appends of the clients that were just
 * answered.
 *
 * Most clients append again at once. Without the delay they would just miss the batch. Every batch would then
 * hold only a fraction of the clients, but would cost the master, the broker and each secondary as much as a
 * full batch.
 *
 * The batch waits only for clients that were answered, so an append that is blocked on an absent node delays
 * nobody. It counts clients rather than appends, and does not wait while it holds the appends of a single
 * client. A lone caller is therefore never delayed. Each batch waits at most once.
 */
import type { MasterEffect } from '../events';

/** A batch waits only after this many clients were answered together. Fewer would not justify the latency. */
const CLIENTS_MIN = 8;
/**
 * The share of the answered clients that the batch waits for. The remaining clients may never append again.
 */
const AWAITED_SHARE = 0.75;
/** The approximate time that it takes to answer one client and to read its next request. */
const WAIT_MS_PER_CLIENT = 0.4;
/** The longest wait, which is shorter than a tick. */
const WAIT_MS_MAX = 16;

/** Identifies a client by its producer name or its request id. All clients with neither count as one. */
export type ClientKey = string | undefined;

export class BatchLinger {
  /**
   * The number of clients that have appended since the last batch. Consecutive appends of a client count
   * once.
   */
  private arrived = 0;
  /** The value of `arrived` at which the wait ends. */
  private awaited = 0;
  private lastClient: ClientKey | null = null;
  /**
   * The index of the last append that the batch waited for. The wait continues until it may be published.
   */
  private lastAwaitedIndex = 0;
  private waitMs = 0;
  /** The time at which the wait of the next batch ends, or null if the wait has not begun. */
  private until: number | null = null;

  /**
   * Records the clients that were just answered. Those with `w=1` did not wait for a batch, and do not count.
   */
  recordAnswered(waiters: readonly { readonly client?: ClientKey; readonly needed: number }[]): void {
    if (this.until !== null || waiters.length < CLIENTS_MIN) return;
    const replicated = waiters.filter(({ needed: nodesNeeded }) => nodesNeeded > 1);
    const { size: clientCount } = new Set(replicated.map(({ client }) => client));
    if (clientCount < CLIENTS_MIN) return;
    this.awaited = this.arrived + Math.ceil(clientCount * AWAITED_SHARE);
    this.waitMs = Math.min(Math.round(clientCount * WAIT_MS_PER_CLIENT), WAIT_MS_MAX);
  }

  recordAppend(client: ClientKey, index: number): void {
    if (this.arrived < this.awaited) this.lastAwaitedIndex = index;
    if (client !== this.lastClient) this.arrived += 1;
    this.lastClient = client;
  }

  /**
   * Returns whether the next batch should wait. It must be called in every step, because the first call after
   * the clients were answered starts the wait.
   */
  shouldWait(now: number, publishableIndex: number, out: MasterEffect[]): boolean {
    const hasAwaitedAppends = this.arrived >= this.awaited && this.lastAwaitedIndex <= publishableIndex;
    if (hasAwaitedAppends) return false;
    if (this.until === null) {
      this.until = now + this.waitMs;
      out.push({ do: 'wake', afterMs: this.waitMs });
    }
    return this.arrived > 1 && now < this.until;
  }

  recordPublished(): void {
    this.arrived = 0;
    this.awaited = 0;
    this.lastAwaitedIndex = 0;
    this.lastClient = null;
    this.until = null;
  }
}
