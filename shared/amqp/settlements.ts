/**
 * Batches the acks of one channel, so that a single basic.ack with `multiple` covers many deliveries.
 * Delaying an ack is harmless, because the broker only limits the number of unacknowledged deliveries
 * (basic.qos).
 *
 * A delivery is *settled* when its consumer has finished with it. channel.ts later takes the settled
 * deliveries and sends their acks. A delivery that is settled before an older delivery gets an ack of its
 * own, because `multiple` would include the older one.
 */

interface DueAcks {
  /**
   * The tag to acknowledge with `multiple`, or 0 if there is none. No delivery up to this tag is unsettled.
   */
  readonly upTo: number;
  /** The tags to acknowledge one by one, because an older delivery is still unsettled. */
  readonly single: readonly number[];
}

/** The delivery tags of one channel, which ascend. */
export class Settlements {
  /** The tags of the unsettled deliveries, oldest first. */
  private readonly unsettled = new Set<number>();
  private settled: number[] = [];

  /** The number of settled deliveries whose acks have not been taken yet. */
  get count(): number {
    return this.settled.length;
  }

  recordDelivered(tag: number): void {
    this.unsettled.add(tag);
  }

  settle(tag: number): void {
    if (this.unsettled.delete(tag)) this.settled.push(tag);
  }

  /** Forgets a delivery that is requeued, and thus needs no ack. */
  forget(tag: number): void {
    this.unsettled.delete(tag);
  }

  /** Returns the acks that are due, and forgets their deliveries. */
  take(): DueAcks {
    const [oldest = Number.POSITIVE_INFINITY] = this.unsettled;
    const upTo = this.settled.reduce((highest, tag) => (tag < oldest ? Math.max(highest, tag) : highest), 0);
    const single = this.settled.filter((tag) => tag > oldest);
    this.settled = [];
    return { upTo, single };
  }
}
