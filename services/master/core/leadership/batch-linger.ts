/**
 * Lets the next batch wait briefly for the clients that were just answered. Most clients append again at
 * once. Without the wait they just miss the batch, so every batch holds a fraction of them, and costs the
 * master, the broker and each secondary as much as a full one.
 *
 * Only answers count, so an append that is blocked on an absent node delays nobody. Clients count, not
 * appends, and the batch of a single client leaves at once, so a lone caller never waits. A batch waits at
 * most once.
 */
import type { MasterEffect } from '../events';

/** Fewer clients save too little to pay for the latency. */
const CLIENTS_MIN = 8;
/** Of those that were answered. The last ones may never return. */
const AWAITED_SHARE = 0.75;
/** About what it takes to answer a client and to read its next request. */
const WAIT_MS_PER_CLIENT = 0.4;
/** Below a tick. */
const WAIT_MS_MAX = 16;

/** A producer's name or a request's id. Clients with neither count as one. */
export type ClientKey = string | undefined;

export class BatchLinger {
  /** Clients that have appended since the last batch, and the number at which the wait ends. */
  private arrived = 0;
  private awaited = 0;
  private lastClient: ClientKey | null = null;
  /** Of the last append that was awaited. */
  private index = 0;
  private waitMs = 0;
  /** When the wait of the next batch ends; null: it has not begun. */
  private until: number | null = null;

  recordAnswered(waiters: readonly { readonly client?: ClientKey; readonly needed: number }[]): void {
    if (this.until !== null || waiters.length < CLIENTS_MIN) return;
    const { size } = new Set(waiters.filter(({ needed }) => needed > 1).map(({ client }) => client));
    if (size < CLIENTS_MIN) return;
    this.awaited = this.arrived + Math.ceil(size * AWAITED_SHARE);
    this.waitMs = Math.min(Math.round(size * WAIT_MS_PER_CLIENT), WAIT_MS_MAX);
  }

  recordAppend(client: ClientKey, index: number): void {
    if (this.arrived < this.awaited) this.index = index;
    if (client !== this.lastClient) this.arrived += 1;
    this.lastClient = client;
  }

  /** Whether the next batch should wait. Call it in every step: the wait begins with the answers. */
  isAwaited(now: number, durableIndex: number, out: MasterEffect[]): boolean {
    if (this.arrived >= this.awaited && this.index <= durableIndex) return false;
    if (this.until === null) {
      this.until = now + this.waitMs;
      out.push({ do: 'wake', afterMs: this.waitMs });
    }
    return this.arrived > 1 && now < this.until;
  }

  recordPublished(): void {
    [this.arrived, this.awaited, this.index] = [0, 0, 0];
    this.lastClient = null;
    this.until = null;
  }
}
