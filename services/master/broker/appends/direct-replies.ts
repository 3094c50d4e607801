/**
 * Keeps a reply to RabbitMQ's direct reply-to from closing the connection more than once.
 *
 * Such a name encodes a process of the broker. RabbitMQ 3.10 closes the publisher's connection if
 * it is malformed or names a broker that is not running, which only the broker can tell. So a reply
 * that was unconfirmed during a crash is not repeated. Direct replies are at-most-once anyway.
 */
import { AmqpError } from '#amqp/error';
import { isBrokerCrash } from '#amqp/refusal';
import { replyToOf } from '#amqp/wire';
import type { AppendMessage } from './message';

const PREFIX = 'amq.rabbitmq.reply-to.';
/** Several prefetch windows. Another master may have taken the messages of the oldest ones. */
const REMEMBERED_MAX = 10_000;

/** The direct replies of one master, across sessions. */
export class DirectReplies {
  private readonly crashed = new Set<string>();

  /** Calls `reply`, unless the message's last reply was a direct one that met a crash. */
  async guard(message: Pick<AppendMessage, 'properties'>, reply: () => Promise<void>): Promise<void> {
    const replyTo = replyToOf(message);
    if (!replyTo?.startsWith(PREFIX)) return reply();
    const key = `${replyTo} ${message.properties.messageId}`;
    if (this.crashed.has(key)) return;
    try {
      await reply();
    } catch (error) {
      if (error instanceof AmqpError && isBrokerCrash(error.message)) this.remember(key);
      throw error;
    }
  }

  private remember(key: string): void {
    this.crashed.add(key);
    const [oldest = key] = this.crashed;
    if (this.crashed.size > REMEMBERED_MAX) this.crashed.delete(oldest);
  }
}
