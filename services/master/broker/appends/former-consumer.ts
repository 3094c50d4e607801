/**
 * Decides when a master may start to consume an append queue of the quorum type. It must wait until the
 * deliveries of an earlier consumer have returned to the queue, or later appends would overtake them.
 *
 * Since RabbitMQ 4.3, a consumer whose broker is lost keeps its messages for `consumer_disconnected_timeout`,
 * while later messages go to other consumers. A queue argument could prevent that, but existing queues and
 * those that clients declare would lack the argument.
 *
 * AMQP shows only the number of consumers. A lost consumer is counted until its broker returns, even after
 * the timeout, so the master waits for a consumer to disappear for `RETURNED_AFTER_MS` at most.
 */
import type { QueueCounts } from '#amqp/channel';

/** RabbitMQ's default `consumer_disconnected_timeout`, plus a margin. */
export const RETURNED_AFTER_MS = 65_000;
/**
 * A shorter wait is not reported, because the consumer of a connection that has just closed may still be
 * counted.
 */
const REPORTED_AFTER_MS = 2_000;

export function keepsLostDeliveries(brokerVersion: string): boolean {
  const [major = 0, minor = 0] = brokerVersion.split('.').map((part) => Number.parseInt(part, 10));
  return major > 4 || (major === 4 && minor >= 3);
}

export class FormerConsumer {
  /** The time since which the queue has shown a consumer, or null if it shows none. */
  private seenSinceMs: number | null = null;

  /**
   * Returns `gone` if the master may consume. Both other results mean that it must wait, and `paused` means
   * that the wait should be reported to the operator.
   */
  judge({ messageCount, consumerCount }: QueueCounts, nowMs: number): 'gone' | 'unknown' | 'paused' {
    if (consumerCount === 0) {
      this.seenSinceMs = null;
      // A queue without a leader reports no messages and no consumers, just like an empty queue. That answer
      // proves nothing, and there is nothing to consume yet, so the master keeps waiting.
      return messageCount > 0 ? 'gone' : 'unknown';
    }
    this.seenSinceMs ??= nowMs;
    const waitedMs = nowMs - this.seenSinceMs;
    if (waitedMs >= RETURNED_AFTER_MS) return 'gone';
    return waitedMs >= REPORTED_AFTER_MS ? 'paused' : 'unknown';
  }
}
