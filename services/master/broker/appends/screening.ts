/**
 * Finds the messages of the append queue that the broker cannot deliver, so that they can be rejected.
 *
 * RabbitMQ 4 converts an AMQP 1.0 message when it delivers it to an AMQP 0-9-1 consumer. For some values,
 * such as a UUID among the application properties, the conversion crashes and the broker closes the
 * connection. The consumer never sees that message, which can only be read over AMQP 1.0.
 *
 *     consuming   The normal state. Screening begins when the connection ends with such a crash.
 *     screening   The master gets one message at a time and settles it before the next, so that a crash
 *                 identifies its message. Consuming resumes when the queue is empty, or after as many
 *                 messages as the consumer prefetches.
 *     sweeping    After a get has crashed, the master holds the first messages over AMQP 1.0, and passes the
 *                 unconvertible ones on (unconvertible.ts). The others return to the queue, and screening
 *                 continues.
 *
 * A sweep appends nothing, because the conversion to AMQP 1.0 drops headers of an AMQP 0-9-1 message, such
 * as a table in `rlog-headers`.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { Hold } from '#amqp/amqp10/hold';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { isBrokerCrash } from '#amqp/refusal';
import type { AmqpSession } from '#amqp/session';
import type { Problem } from '#http/problem';
import { DeliveryHandle, QueueConsumer } from '#node/consumer/queue-consumer';
import { unconvertibleAmong } from './unconvertible';

/** A single crash may have another cause than the message. */
const CRASHES_MIN = 2;
/** After this time a crash identifies no message, because another master may have consumed the queue since. */
const CRASH_VALID_MS = 30_000;
const CLOSE_TIMEOUT_MS = 1_000;
const STUCK =
  'a message that the broker cannot convert blocks the queue, and the extra connection for moving it has failed';

type ConsumerOptions = ConstructorParameters<typeof QueueConsumer>[0];
type ConsumerEvents = ConstructorParameters<typeof QueueConsumer>[1];
type Consumer = Pick<QueueConsumer, 'attach' | 'start' | 'stop'>;

interface SweepOptions {
  readonly isClassic: boolean;
  /**
   * The number of messages to hold. For a quorum queue it must be the consumer's prefetch count, so that the
   * returned messages are all taken at once, and keep their order (queue.ts).
   */
  readonly count: number;
}

/** A delivery that was read over AMQP 1.0, and must be rejected with this problem. */
export class UnconvertibleDelivery extends DeliveryHandle {
  constructor(
    readonly problem: Problem,
    ...handle: ConstructorParameters<typeof DeliveryHandle>
  ) {
    super(...handle);
  }
}

/** The state of one queue's screening, which outlives the sessions that the crashes end. */
export class Screening {
  /** The number of messages to get one by one before consuming resumes, or 0 while consuming. */
  left = 0;
  /** The number of consecutive gets that have crashed. */
  crashes = 0;
  /** The time of the last crash of a get, by `performance.now()`. */
  crashedAt = Number.NEGATIVE_INFINITY;
  /** The reason why the last sweep has failed. It is null again once a sweep or a get succeeds. */
  trouble: string | null = null;

  /** Returns a consumer for one session, which screens the queue first if necessary. */
  consumer(options: ConsumerOptions, events: ConsumerEvents, sweep: SweepOptions): Consumer {
    return new ScreeningConsumer(this, options, events, sweep);
  }
}

class ScreeningConsumer implements Consumer {
  private readonly consumer: QueueConsumer;
  private readonly stopping = new AbortController();
  private session: AmqpSession | null = null;
  private channel: AmqpChannel | null = null;

  constructor(
    private readonly state: Screening,
    private readonly options: ConsumerOptions,
    private readonly events: ConsumerEvents,
    private readonly sweepOptions: SweepOptions,
  ) {
    this.consumer = new QueueConsumer(options, events);
  }

  private get isStopped(): boolean {
    return this.stopping.signal.aborted;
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
    this.stopping.abort();
    // `consume` is the session's connection for consumers. Its `reason` says why it has ended, and is null
    // while it is open.
    if (isBrokerCrash(this.session?.consume.reason?.message ?? '')) this.state.left = this.options.prefetch;
    await Promise.all([this.consumer.stop(), this.channel?.close(CLOSE_TIMEOUT_MS)]);
  }

  private async screen(session: AmqpSession): Promise<void> {
    if (this.state.crashes > 0) await this.sweep(session);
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

  /** Passes on the unconvertible ones of the first messages. Resolves when the queue has the others again. */
  private async sweep(session: AmqpSession): Promise<void> {
    const { state } = this;
    const blamesLastGet = state.crashes >= CRASHES_MIN && performance.now() - state.crashedAt < CRASH_VALID_MS;
    // A hold returns further messages to the queue, after which the place of the last get's message is unknown.
    state.crashedAt = Number.NEGATIVE_INFINITY;
    const hold = await this.holdFirst(session);
    if (hold === null) return;
    const found = unconvertibleAmong(hold.messages, { ...this.sweepOptions, blamesLastGet });
    if (found.length > 0) state.crashes = 0;
    const settling = found.map(({ message, problem, accept }) =>
      this.pass(
        message,
        hold,
        (settled) => new UnconvertibleDelivery(problem, { ack: accept, requeue: () => undefined }, message, settled),
      ),
    );
    await Promise.all(settling);
    await hold.close();
  }

  /** Returns null if the messages cannot be read over AMQP 1.0. */
  private async holdFirst(session: AmqpSession): Promise<Hold | null> {
    const { state } = this;
    const { isClassic, count } = this.sweepOptions;
    const signal = AbortSignal.any([session.signal, this.stopping.signal]);
    // Some AMQP 0-9-1 messages crash the conversion to AMQP 1.0. In a classic queue, no get would reach such
    // a message behind an unconvertible one, so every sweep would fail unless it took the first alone.
    const request = { queue: this.options.queue, count: isClassic && state.trouble !== null ? 1 : count, signal };
    try {
      const hold = await session.consume.hold(request);
      state.trouble = null;
      return hold;
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
      if (signal.aborted) return null;
      const reason = `${STUCK}: ${error.message}`;
      this.events.trace(reason === state.trouble ? 'debug' : 'warn', 'appends.queue-failed', { reason });
      state.trouble = reason;
      return null;
    }
  }

  /**
   * Gets one message and passes it on. Resolves when it is settled, the channel has ended, or the queue is
   * empty.
   */
  private async passOne(session: AmqpSession, channel: AmqpChannel): Promise<void> {
    const message = await this.get(session, channel);
    this.state.trouble = null;
    this.state.left = message === null ? 0 : this.state.left - 1;
    if (message !== null) await this.pass(message, channel, (settled) => new DeliveryHandle(channel, message, settled));
  }

  /** Passes a message on. Resolves when it is settled, or its source has ended. */
  private pass(
    message: ConsumeMessage,
    source: Pick<AmqpChannel, 'ended'>,
    handleOf: (settled: () => void) => DeliveryHandle,
  ): Promise<void> {
    return new Promise((settled) => {
      const handle = handleOf(settled);
      void source.ended.then(() => {
        handle.leave();
        settled();
      });
      this.events.delivery(message, handle);
    });
  }

  private async get(session: AmqpSession, channel: AmqpChannel): Promise<ConsumeMessage | null> {
    const { queue } = this.options;
    const { crashes } = this.state;
    // Only consecutive crashes count. The count stays 0 unless this get crashes.
    this.state.crashes = 0;
    // If the queue answers this check, a crash during the get can be blamed on the message.
    await channel.checkQueue(queue);
    try {
      return await channel.get(queue);
    } catch (error) {
      if (isBrokerCrash(session.consume.reason?.message ?? '')) {
        this.state.crashes = crashes + 1;
        this.state.crashedAt = performance.now();
      }
      throw error;
    }
  }
}
