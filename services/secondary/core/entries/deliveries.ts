/**
 * Decides when each delivery from the entries queue is *settled*, that is, acknowledged to the broker. Until
 * then, a crash of this node makes the broker deliver the batch again.
 *
 * - A delivery whose records were appended is settled once they are durable.
 * - A delivery that appended nothing, such as a duplicate or a buffered batch, is settled at once.
 * - A delivery whose write failed is requeued after a backoff, so that a full disk does not make the broker
 *   spin.
 */
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { SecondaryEffect, Tag } from '../events';

/**
 * The backoff before a requeue. A short failure is retried soon, and the delay grows while a disk stays full.
 */
const REDELIVERY: RetryPolicy = { delayMsMin: 50, delayMsMax: 5_000 };

/** The delivery that a batch came with. */
export interface Source {
  /**
   * The driver's number for the delivery, or null if nothing needs settling, as for the answer to a fetch.
   */
  readonly tag: Tag;
  /** Fault injection wants an error between the append and the ack, so the delivery is requeued. */
  readonly fail: boolean;
}

interface Unsettled extends Source {
  /**
   * The index of the log's last record after the append. The delivery is settled once that record is durable.
   */
  readonly index: number;
}

/** The deliveries that wait for a write. Every `random` is in [0, 1), and adds jitter to the backoff. */
export class Deliveries {
  /** The waiting deliveries, in ascending order of `index`. */
  private unsettled: Unsettled[] = [];
  /**
   * The number of failures since an append last became durable, which sets the backoff. Deliveries that
   * needed no append do not reset it.
   */
  private failures = 0;

  /** Records that a delivery has extended the log up to `index`. */
  recordAppended(source: Source, index: number): void {
    this.unsettled.push({ ...source, index });
  }

  /** Forgets the tags, which became void when their channel closed. The appended records stay in the log. */
  forgetTags(): void {
    this.unsettled = this.unsettled.map((each) => ({ ...each, tag: null }));
  }

  /**
   * Settles a delivery that appended nothing. Returns false if it has no tag, or was requeued because of
   * `fail`.
   */
  settleKnown({ tag, fail }: Source, out: SecondaryEffect[]): boolean {
    if (tag === null) return false;
    if (fail) this.requeue(tag, 0.5, out);
    else out.push({ do: 'settle', tag });
    return !fail;
  }

  /** Settles the deliveries that are durable now. Returns true if an error was injected into any of them. */
  settleStored(durableIndex: number, random: number, out: SecondaryEffect[]): boolean {
    let failed = false;
    let count = 0;
    for (const { tag, index, fail } of this.unsettled) {
      if (index > durableIndex) break;
      count += 1;
      failed ||= fail;
      if (tag === null) continue;
      if (fail) this.requeue(tag, random, out);
      else out.push({ do: 'settle', tag });
    }
    this.unsettled.splice(0, count);
    if (!failed && count > 0) this.failures = 0;
    return failed;
  }

  /** Requeues all waiting deliveries after a failed write, and returns the backoff in milliseconds. */
  requeueAll(random: number, out: SecondaryEffect[]): number {
    this.failures += 1;
    const afterMs = retryDelayMs(REDELIVERY, this.failures, random);
    for (const { tag } of this.unsettled) if (tag !== null) out.push({ do: 'requeue', tag, afterMs });
    this.unsettled = [];
    return afterMs;
  }

  private requeue(tag: number, random: number, out: SecondaryEffect[]): void {
    this.failures += 1;
    out.push({ do: 'requeue', tag, afterMs: retryDelayMs(REDELIVERY, this.failures, random) });
  }
}
