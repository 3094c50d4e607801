/**
 * Defines the delays and fault rates of the network, the broker, the secondaries and the disks. The models
 * read these values at each use, so a run may change them at any time. To end its faults, a run assigns
 * `CALM`.
 */

/** Times are in milliseconds. A rate is a probability in [0, 1]. */
export interface Faults {
  /** The longest time for a normal hop between a node and the broker. The shortest is 1 ms. */
  hopMs: number;
  /** The probability that a hop takes up to `slowHopMs` longer. */
  slowHopRate: number;
  slowHopMs: number;
  /** The longest delay before a published batch reaches a queue. It is drawn for each queue. */
  skewMs: number;
  /** The probability that a batch is put into a queue twice. */
  duplicateRate: number;
  /** The probability that every queue gets a batch, but the publisher is told that the publish has failed. */
  lostConfirmRate: number;
  /**
   * The probability that a publish is nacked. Each queue then gets the batch with a probability of one half.
   */
  nackRate: number;
  /** The longest delay of a confirm after the last queue has taken the batch. */
  confirmMs: number;
  /** Confirms are sent together at multiples of this interval. With 0, each is sent by itself. */
  confirmGroupMs: number;
  /** The probability that a requeued message goes to the back of its queue instead of the front. */
  requeueToBackRate: number;
  /**
   * The probability that a message to an exclusive queue is lost, such as a vote request or an announcement.
   * A real one can expire, or be dropped from a full queue.
   */
  controlLossRate: number;
  /** The probability that a message of any type arrives late, or a second time (stragglers.ts). */
  stragglerRate: number;
  /** The longest delay of such a message. */
  stragglerMs: number;
  /** The longest time until the broker notices a broken connection and deletes its exclusive queues. */
  brokerNoticesMs: number;
  /** The longest time until the node notices a broken connection. */
  nodeNoticesMs: number;
  /** The longest pause before a node tries again to connect, or to take a lock. */
  reconnectMs: number;
  /** The size limit of a member's queue, beyond which the oldest messages are dropped. 0 means no limit. */
  queueBytesMax: number;
  /** The maximum number of unsettled deliveries of a consumer. */
  prefetch: number;
  /** The probability that a secondary settles a batch without processing it. */
  dropRate: number;
  /** The probability that a secondary processes a batch twice. */
  repeatRate: number;
  /** The probability that a secondary fails after it has appended a batch, and before it sends the ack. */
  failRate: number;
  /** The longest time for a normal store operation. The shortest is 1 ms. */
  storeMs: number;
  /** The probability that a store operation takes up to `slowStoreMs` longer. */
  slowStoreRate: number;
  slowStoreMs: number;
  /** The probability that a write fails for lack of free space, with nothing written. */
  fullRate: number;
  /** The probability that a write fails fatally, with a prefix of its records written. */
  brokenRate: number;
  /** The probability that a queued operation still reaches the disk in a crash, whole or in part. */
  tornRate: number;
  /** The extra time that every sync takes. */
  syncMs: number;
  /** The time that a disk takes to write a million bytes. */
  diskMsPerMb: number;
  /** The extra time that every hop between a node and the broker takes. */
  linkMs: number;
  /** The time that each direction of a connection takes to carry a million bytes. */
  linkMsPerMb: number;
}

export const CALM: Readonly<Faults> = {
  hopMs: 3,
  slowHopRate: 0,
  slowHopMs: 0,
  skewMs: 0,
  duplicateRate: 0,
  lostConfirmRate: 0,
  nackRate: 0,
  confirmMs: 0,
  confirmGroupMs: 0,
  requeueToBackRate: 0,
  controlLossRate: 0,
  stragglerRate: 0,
  stragglerMs: 0,
  brokerNoticesMs: 0,
  nodeNoticesMs: 0,
  reconnectMs: 500,
  queueBytesMax: 0,
  prefetch: 64,
  dropRate: 0,
  repeatRate: 0,
  failRate: 0,
  storeMs: 1,
  slowStoreRate: 0,
  slowStoreMs: 0,
  fullRate: 0,
  brokenRate: 0,
  tornRate: 0,
  syncMs: 0,
  diskMsPerMb: 0,
  linkMs: 0,
  linkMsPerMb: 0,
};

/** Returns the time that `bytes` take at this speed, rounded down to whole milliseconds. */
export function msFor(bytes: number, msPerMb: number): number {
  return Math.floor((bytes * msPerMb) / 1_000_000);
}
