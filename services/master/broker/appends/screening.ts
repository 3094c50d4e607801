/**
 * Removes messages that the broker cannot deliver from the append queue.
 *
 * RabbitMQ 4 converts an AMQP 1.0 message when it delivers it to an AMQP 0-9-1 consumer. For some values,
 * such as a UUID among the application properties, the conversion crashes and the broker closes the
 * connection. The consumer never sees that message, so it cannot reject it. Only a basic.get with `noAck`
 * removes the message, because the queue then drops it before the conversion.
 *
 *     consuming    The normal state. Screening begins when the connection ends with such a crash.
 *     screening    The master gets one message at a time and settles it before the next, so that a crash
 *                  identifies its message. Consuming resumes when the queue is empty, or after as many
 *                  messages as the consumer prefetches.
 *     discarding   After `CRASHES_MIN` gets in a row have crashed, the master gets one message with `noAck`.
 *                  Screening then continues.
 *
 * A quorum queue puts a returned message behind the other returned messages, so the discarding get may
 * receive a readable message instead. That message is passed on with a `RemovedDelivery` as its handle.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { isBrokerCrash } from '#amqp/refusal';
import type { AmqpSession } from '#amqp/session';
import { DeliveryHandle, QueueConsumer } from '#node/consumer/queue-consumer';

/** A single crash may have another cause, and discarding cannot be undone. */
const CRASHES_MIN = 2;
const CLOSE_TIMEOUT_MS = 1_000;

type ConsumerOptions = ConstructorParameters<typeof QueueConsumer>[0];
type ConsumerEvents = ConstructorParameters<typeof QueueConsumer>[1];
type Consumer = Pick<QueueConsumer, 'attach' | 'start' | 'stop'>;

/** A delivery that has already left its queue: the broker does not redeliver it. */
export class RemovedDelivery extends DeliveryHandle {}

/** The state of one queue's screening, which outlives the sessions that the crashes end. */
export class Screening {
  /** The number of messages to get one by one before consuming resumes, or 0 while consuming. */
  left = 0;
  /** The number of consecutive gets that have crashed. */
  crashes = 0;

  /** Returns a consumer for one session, which screens the queue first if necessary. */
  consumer(options: ConsumerOptions, events: ConsumerEvents): Consumer {
    return new ScreeningConsumer(this, options, events);
  }
}

class ScreeningConsumer implements Consumer {
  private readonly consumer: QueueConsumer;
  private session: AmqpSession | null = null;
  private channel: AmqpChannel | null = null;
  private isStopped = false;

  constructor(
    private readonly state: Screening,
    private readonly options: ConsumerOptions,
    private readonly events: ConsumerEvents,
  ) {
    this.consumer = new QueueConsumer(options, events);
  }

  attach(session: AmqpSession): void {
    this.session = session;
    this.consumer.attach(session);
  }

  start(): void {
    if (this.state.left === 0 || this.session === null) this.consumer.start();
    else this.screen(this.session).catch((error: unknown) => this.events.callbackThrew(error));
  }

  /**
   * Stops consuming. The owner also calls this after the session has ended, which is how a crash is noticed.
   */
  async stop(): Promise<void> {
    this.isStopped = true;
    // `consume` is the session's connection for consumers. Its `reason` says why it has ended, and is null
    // while it is open.
    if (isBrokerCrash(this.session?.consume.reason?.message ?? '')) this.state.left = this.options.prefetch;
    await Promise.all([this.consumer.stop(), this.channel?.close(CLOSE_TIMEOUT_MS)]);
  }

  private async screen(session: AmqpSession): Promise<void> {
    try {
      const channel = await session.openChannel('consume', this.options.queue);
      this.channel = channel;
      while (this.state.left > 0 && !this.isStopped) await this.passOne(session, channel);
      await channel.close(CLOSE_TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
    }
    // The ordinary consumer also starts if screening has failed, because it can handle a missing queue and a
    // lost channel.
    if (!this.isStopped && session.isOpen) this.consumer.start();
  }

  /**
   * Gets one message and passes it on. Resolves when it is settled, the channel has ended, or the queue is
   * empty.
   */
  private async passOne(session: AmqpSession, channel: AmqpChannel): Promise<void> {
    const noAck = this.state.crashes >= CRASHES_MIN;
    const message = await this.get(session, channel, noAck);
    this.state.left = message === null ? 0 : this.state.left - 1;
    if (message === null) return;
    await new Promise<void>((settled) => {
      // An acknowledgement of a removed message would close the channel.
      const handle = noAck
        ? new RemovedDelivery({ ack: () => undefined, requeue: () => undefined }, message, settled)
        : new DeliveryHandle(channel, message, settled);
      void channel.ended.then(() => {
        handle.leave();
        settled();
      });
      this.events.delivery(message, handle);
    });
  }

  private async get(session: AmqpSession, channel: AmqpChannel, noAck: boolean): Promise<ConsumeMessage | null> {
    const { queue } = this.options;
    const { crashes } = this.state;
    // Only consecutive crashes count. The count stays 0 unless this get crashes and leaves its message in the
    // queue.
    this.state.crashes = 0;
    // If the queue answers this check, a crash during the get can be blamed on the message.
    await channel.checkQueue(queue);
    try {
      return await channel.get(queue, { noAck });
    } catch (error) {
      const hasCrashed = isBrokerCrash(session.consume.reason?.message ?? '');
      if (hasCrashed && noAck) this.events.trace('error', 'appends.discarded', { queue });
      else if (hasCrashed) this.state.crashes = crashes + 1;
      throw error;
    }
  }
}
