/**
 * Reads the end of the committed stream, so that a master can continue it. AMQP 0-9-1 cannot ask for the last
 * message. Instead, a consumer with the offset `last` receives the last chunk (the messages that the broker
 * wrote together), and then whatever follows.
 *
 * The broker sends a chunk in one go, but only some time after it has accepted the consumer. An empty stream
 * therefore looks like a slow stream. So if nothing arrives, stream.ts publishes an entry and waits again.
 * The stream is then certainly not empty, and a message must arrive.
 */
import type { AmqpChannel } from '#amqp/channel';
import { type AmqpSession, pause } from '#amqp/session';
import type { ResumeToken } from '#protocol/resume-token';
import { tokenIn } from './resume';

/**
 * A stream refuses a consumer without a prefetch count. The count need not depend on the messages' size,
 * because a chunk has only a few large messages.
 */
const PREFETCH = 200;
const CLOSE_TIMEOUT_MS = 1_000;

/** The end of one stream, as one consumer sees it. */
export class StreamEnd {
  /** The resume tokens of the entries that have been delivered. */
  readonly tokens: ResumeToken[] = [];
  private delivered = 0;
  private readonly firstDelivery = Promise.withResolvers<void>();

  private constructor(private readonly channel: AmqpChannel) {}

  /** Starts to consume the stream at its last chunk. Rejects with an `AmqpError`. */
  static async open(session: AmqpSession, stream: string, threw: (error: unknown) => void): Promise<StreamEnd> {
    const channel = await session.openChannel('consume', 'end of the stream');
    const end = new StreamEnd(channel);
    await channel.prefetch(PREFETCH);
    await channel.consume(stream, {
      noAck: false,
      arguments: { 'x-stream-offset': 'last' },
      onMessage: (message) => {
        end.take(message.properties.headers?.eventId);
        channel.ack(message);
      },
      onCancel: () => void channel.close(CLOSE_TIMEOUT_MS),
      onThrow: threw,
    });
    return end;
  }

  /**
   * Waits for the first message. Returns false if none arrives before `withinMs` pass, the channel ends or
   * the signal aborts.
   */
  async waitForFirstMessage(withinMs: number, signal: AbortSignal): Promise<boolean> {
    await Promise.race([this.firstDelivery.promise, this.channel.ended, pause(withinMs, signal)]);
    return this.delivered > 0;
  }

  /**
   * Resolves when the broker has sent everything that it had. The broker's reply to a request arrives behind
   * all earlier deliveries, so a harmless request is repeated until a round trip brings no new message.
   * Rejects with an `AmqpError`.
   */
  async readAll(): Promise<void> {
    for (let seen = -1; seen < this.delivered;) {
      seen = this.delivered;
      await this.channel.prefetch(PREFETCH);
    }
  }

  close(): Promise<void> {
    return this.channel.close(CLOSE_TIMEOUT_MS);
  }

  private take(eventId: unknown): void {
    this.delivered += 1;
    const token = tokenIn(eventId);
    if (token !== null) this.tokens.push(token);
    this.firstDelivery.resolve();
  }
}
