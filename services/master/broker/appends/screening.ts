/**
 * Removes messages that the broker cannot deliver from the append queue.
 *
 * RabbitMQ 4 converts an AMQP 1.0 message when it delivers it to an AMQP 0-9-1 consumer. For some
 * values, such as a UUID among the application properties, the conversion crashes and the broker
 * closes the connection. The consumer never sees that message, so it cannot reject it. Only a get
 * without acknowledgement removes it, because the queue drops it before the conversion.
 *
 *     consuming   → screening, when the connection ends with such a crash
 *     screening   gets and finishes one message at a time, so that a crash identifies its message
 *                 → discarding, after CRASHES_MIN gets in a row have crashed
 *                 → consuming, when the queue is empty or `prefetch` messages have passed
 *     discarding  gets one message without acknowledgement → screening
 *
 * A quorum queue puts a returned message behind the other returned ones, so the get that should
 * discard may receive a readable message. Its handle is a `RemovedDelivery`.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { isBrokerCrash } from '#amqp/refusal';
import type { AmqpSession } from '#amqp/session';
import { DeliveryHandle, QueueConsumer } from '#node/consumer/queue-consumer';

/** One crash may have another cause, and discarding cannot be undone. */
const CRASHES_MIN = 2;
const CLOSE_TIMEOUT_MS = 1_000;

type ConsumerOptions = ConstructorParameters<typeof QueueConsumer>[0];
type ConsumerEvents = ConstructorParameters<typeof QueueConsumer>[1];
type Consumer = Pick<QueueConsumer, 'attach' | 'start' | 'stop'>;

/** A delivery that has already left its queue: the broker does not redeliver it. */
export class RemovedDelivery extends DeliveryHandle {}

/** What is known of one queue across sessions. */
export class Screening {
  /** Messages to pass one by one before consuming resumes; 0 while consuming. */
  left = 0;
  /** Gets in a row that have crashed. */
  crashes = 0;

  /** A `QueueConsumer` for one session that screens the queue first, if necessary. */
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

  /** The owner also calls this when the session has ended. */
  async stop(): Promise<void> {
    this.isStopped = true;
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
    // The consumer handles a missing queue and a lost channel.
    if (!this.isStopped && session.isOpen) this.consumer.start();
  }

  /** Resolves when the next message is settled, or its channel has ended. */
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
    this.state.crashes = 0;
    // The queue must answer first: a crash then has its cause in the message.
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
