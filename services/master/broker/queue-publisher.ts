/**
 * Publishes to queues by their names, with publisher confirms, on a channel of its own.
 *
 * RabbitMQ confirms a message for a queue that does not exist, after it has returned it if the
 * message is mandatory. A return does not say whose confirm follows, so it ends the publisher: its
 * owner declares the queue again and publishes what was not confirmed.
 */
import type { Options } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';

const CLOSE_TIMEOUT_MS = 1_000;

/** The publisher of one channel. */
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

  /** A message's properties must fit into this, or the broker closes the connection. */
  get frameBytesMax(): number {
    return this.channel.frameBytesMax;
  }

  /** Why it ended; null while it is open. */
  get reason(): AmqpError | null {
    return this.endReason ?? this.channel.reason;
  }

  /**
   * Resolves when the broker has confirmed the message. Rejects with an `AmqpError`: `nacked`; for a
   * mandatory message `returned`, when a queue is gone; or the reason of the channel's end.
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

  /** Ends it because this queue is gone. @returns the reason */
  endWithout(queue: string): AmqpError {
    this.endReason ??= new AmqpError(`the queue ${queue} is gone`, { code: 'returned', blastRadius: 'channel' });
    void this.close();
    return this.endReason;
  }
}
