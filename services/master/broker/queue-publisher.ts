/**
 * Publishes to queues by name, with publisher confirms, on a channel of its own. The append queue uses it for
 * replies and rejected messages, and the committed stream for its entries.
 *
 * RabbitMQ also confirms a message for a queue that does not exist. If the message is mandatory, the broker
 * returns it first. A return does not say which confirm it belongs to, so the publisher fails the next
 * mandatory confirm and closes. Its owner then declares the queue again, and publishes whatever was not
 * confirmed.
 */
import type { Options } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';

const CLOSE_TIMEOUT_MS = 1_000;

export class QueuePublisher {
  private isQueueMissing = false;
  private endReason: AmqpError | null = null;

  constructor(private readonly channel: AmqpChannel) {
    channel.onReturn(() => {
      this.isQueueMissing = true;
    });
  }

  /** Rejects with an `AmqpError` when the session ends. */
  static async open(session: AmqpSession, purpose: string): Promise<QueuePublisher> {
    return new QueuePublisher(await session.openChannel('publish', purpose, { confirm: true }));
  }

  get isOpen(): boolean {
    return this.channel.isOpen;
  }

  /** The broker's frame size. The broker closes the connection if a message's properties exceed it. */
  get frameBytesMax(): number {
    return this.channel.frameBytesMax;
  }

  /** The reason why the publisher has ended, or null while it is open. */
  get reason(): AmqpError | null {
    return this.endReason ?? this.channel.reason;
  }

  /**
   * Resolves when the broker has confirmed the message. Rejects with an `AmqpError`: `nacked`, the reason for
   * the channel's end, or `returned` if the message is mandatory and a queue is missing.
   */
  publish(queue: string, body: Buffer, options: Options.Publish): Promise<void> {
    return new Promise((resolve, reject) => {
      this.channel.publishConfirmed({ exchange: '', routingKey: queue }, body, options, (error) => {
        if (error !== null) reject(error);
        else if (options.mandatory === true && this.isQueueMissing) reject(this.endWithout(queue));
        else resolve();
      });
    });
  }

  close(): Promise<void> {
    return this.channel.close(CLOSE_TIMEOUT_MS);
  }

  /** Closes the publisher because this queue is missing. Returns the reason for the publisher's end. */
  endWithout(queue: string): AmqpError {
    this.endReason ??= new AmqpError(`the queue ${queue} is gone`, { code: 'returned', blastRadius: 'channel' });
    void this.close();
    return this.endReason;
  }
}
