/**
 * Holds a master back from a quorum queue until earlier deliveries have returned to it.
 *
 * Since RabbitMQ 4.3, a consumer whose broker is lost keeps its messages for
 * `consumer_disconnected_timeout`, while later messages go to other consumers. A queue argument
 * could prevent that, but existing queues and the declarations of clients would not have it.
 *
 * AMQP shows only the number of consumers. A lost one counts until its broker returns, also after the
 * timeout, so the wait is by time. A queue without a leader reports no messages and no consumers, like
 * an empty one. That answer proves nothing, and there is nothing to consume yet, so the wait goes on.
 */
import type { QueueCounts } from '#amqp/channel';

/** RabbitMQ's default timeout, and a margin. */
export const RETURNED_AFTER_MS = 65_000;
/** The consumer of a closed connection is gone sooner. */
const REPORTED_AFTER_MS = 2_000;

export function keepsLostDeliveries(brokerVersion: string): boolean {
  const [major = 0, minor = 0] = brokerVersion.split('.').map((part) => Number.parseInt(part, 10));
  return major > 4 || (major === 4 && minor >= 3);
}

export class FormerConsumer {
  private seenSinceMs: number | null = null;

  /** `paused` is a wait that operators should hear of. */
  judge({ messageCount, consumerCount }: QueueCounts, nowMs: number): 'gone' | 'unknown' | 'paused' {
    if (consumerCount === 0) {
      this.seenSinceMs = null;
      return messageCount > 0 ? 'gone' : 'unknown';
    }
    this.seenSinceMs ??= nowMs;
    const waitedMs = nowMs - this.seenSinceMs;
    if (waitedMs >= RETURNED_AFTER_MS) return 'gone';
    return waitedMs >= REPORTED_AFTER_MS ? 'paused' : 'unknown';
  }
}
