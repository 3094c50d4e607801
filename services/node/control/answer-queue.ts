/**
 * Holds the queue in which a node receives the records that it has fetched. The queue is not consumed on the
 * control connection, so that megabytes on a narrow link delay no announcement or ack. While the queue is
 * unavailable, the records go to the node's inbox (control-link.ts).
 */
import { randomInt } from 'node:crypto';
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';
import { INBOX } from './control-link';

const CLOSE_TIMEOUT_MS = 1_000;

interface AnswerEvents {
  delivery(queue: string, delivery: ConsumeMessage): void;
  callbackThrew(error: unknown): void;
}

export class AnswerQueue {
  private consumed: { readonly name: string; readonly channel: AmqpChannel } | null = null;

  /** @param prefix the name of the inbox. The queue's name is this prefix, a dot and 15 random digits. */
  constructor(
    private readonly prefix: string,
    private readonly events: AnswerEvents,
  ) {}

  /** The queue's name, or null while the queue is not being consumed. */
  get name(): string | null {
    return this.consumed?.channel.isOpen === true ? this.consumed.name : null;
  }

  /**
   * Declares and consumes the queue in the background. When a cluster has just lost a broker, the others can
   * take seconds to answer a declaration.
   */
  attach(session: AmqpSession): void {
    this.consume(session).catch((error: unknown) => {
      if (!(error instanceof AmqpError)) this.events.callbackThrew(error);
    });
  }

  private async consume(session: AmqpSession): Promise<void> {
    const name = `${this.prefix}.${randomInt(10 ** 14, 2 ** 48)}`;
    const channel = await session.openChannel('consume', 'answers');
    await channel.declareQueue(name, INBOX);
    await channel.consume(name, {
      noAck: true,
      onMessage: (delivery) => this.events.delivery(name, delivery),
      onCancel: () => void channel.close(CLOSE_TIMEOUT_MS),
      onThrow: (error) => this.events.callbackThrew(error),
    });
    this.consumed = { name, channel };
  }
}
