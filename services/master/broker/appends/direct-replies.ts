/**
 * Prevents a bad direct reply-to address from closing the connection again at every redelivery.
 *
 * Such an address (`amq.rabbitmq.reply-to.…`) encodes a process of the broker. RabbitMQ 3.10 closes the
 * publisher's connection if the address is malformed or names a broker that is not running, and only the
 * broker can tell that. So if a direct reply was unconfirmed when the broker closed the connection in this
 * way, the reply is not repeated. Direct replies are delivered at most once anyway.
 */
import { AmqpError } from '#amqp/error';
import { isBrokerCrash } from '#amqp/refusal';
import { replyToOf } from '#amqp/wire';
import type { AppendMessage } from './message';

const PREFIX = 'amq.rabbitmq.reply-to.';
/**
 * The number of failed replies to remember, which covers several prefetch windows. The oldest are forgotten
 * first. Their messages may never be redelivered here, because another master may have consumed them.
 */
const REMEMBERED_MAX = 10_000;

/** Remembers which direct replies have failed, across the sessions of one master. */
export class DirectReplies {
  private readonly crashed = new Set<string>();

  /**
   * Calls `reply`, unless the broker crashed the connection during an earlier direct reply to this message.
   */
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
