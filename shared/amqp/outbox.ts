/**
 * Sends messages without confirms and with bounded memory. It is meant for messages that the protocol
 * repeats, for which a late message is worse than none.
 *
 * The outbox drops and counts a message if it has no session, if the broker blocks the connection, or if the
 * outbox is *full*. It is full from the moment at which the channel's buffer passes its high-water mark until
 * the buffer has drained. That buffer holds twice `FRAMES_MAX` frames (`ChannelOptions.highWaterMark`) of at
 * most 128 KiB, so the outbox holds at most 32 MiB plus one message.
 */
import type { Options } from 'amqplib/callback_api';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import type { AmqpChannel } from './channel';
import { AmqpError } from './error';
import type { AmqpSession } from './session';

/**
 * The channel's high-water mark. Its buffer has a writable and a readable side, and each holds this many
 * frames.
 */
const FRAMES_MAX = 128;

interface OutgoingMessage {
  /** The name of the exchange, or '' for the default exchange. */
  readonly exchange: string;
  /**
   * For the default exchange, the name of the queue. If that queue does not exist, the broker drops the
   * message silently.
   */
  readonly routingKey: string;
  readonly body: Buffer;
  readonly properties: Options.Publish;
}

/** The outbox of one node; it survives the sessions that it is attached to. */
export class Outbox {
  /** The total number of messages that were dropped. */
  dropped = 0;
  private lane: { readonly session: AmqpSession; readonly channel: AmqpChannel } | null = null;
  private full = false;

  /**
   * Opens the outbox's channel, whose end also ends the session. Rejects with an `AmqpError`.
   * @param prepare runs after the channel has opened, and before the outbox begins to use it
   */
  async attach(
    session: AmqpSession,
    purpose: string,
    prepare?: (channel: AmqpChannel) => Promise<void>,
  ): Promise<void> {
    const channel = await session.openEssential('publish', purpose, { highWaterMark: FRAMES_MAX });
    await prepare?.(channel);
    channel.onDrain(() => {
      if (this.lane?.channel === channel) this.full = false;
    });
    this.lane = { session, channel };
    this.full = false;
  }

  /** Makes the outbox drop all messages until the next `attach`. */
  detach(): void {
    this.lane = null;
  }

  /**
   * Sends a message. Returns false when it was dropped; true only means that it was handed to the
   * channel.
   */
  send({ exchange, routingKey, body, properties }: OutgoingMessage): boolean {
    const lane = this.lane;
    if (lane === null || this.full || lane.session.publish.isBlocked || body.length > MESSAGE_BYTES_MAX)
      return this.drop();
    try {
      this.full = !lane.channel.publish(exchange, routingKey, body, properties);
      return true;
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
      return this.drop();
    }
  }

  private drop(): false {
    this.dropped += 1;
    return false;
  }
}
