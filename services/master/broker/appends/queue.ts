/**
 * Consumes the queue `<log>.appends` (APPEND_QUEUE) while the master accepts appends. Each delivery is an
 * append with the same ids, availability conditions and limits as over HTTP.
 *
 * The master polls its own readiness, and *opens* the queue when it is ready: it starts a consumer, and an
 * *intake* (intake.ts) that submits the consumer's deliveries in order. The master *closes* the queue when it
 * is not ready and the intake holds no delivery. It also does so when the intake has ended, for example
 * because a write failed.
 *
 * Closing ends the consumer's channel, and the broker redelivers the unsettled messages. A classic queue puts
 * them back in their original positions, but a quorum queue puts them behind the messages that were returned
 * earlier. If a consumer took only some of the returned messages and returned them again, they would land
 * behind the rest. So for a quorum queue, the prefetch count is fixed and does not adapt to the sizes of the
 * messages. Each consumer then takes all returned messages at once.
 */
import { AmqpError } from '#amqp/error';
import { type AmqpSession, pause } from '#amqp/session';
import type { Problem } from '#http/problem';
import { ownBytes } from '#protocol/own-bytes';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { appendsQueueArguments, type QueueType, rejectedAppendsQueueArguments } from '#protocol/topology';
import { declareClientQueue } from '../client-queue';
import { QueuePublisher } from '../queue-publisher';
import type { SessionWork } from '../session-work';
import { DirectReplies } from './direct-replies';
import { FormerConsumer, keepsLostDeliveries, RETURNED_AFTER_MS } from './former-consumer';
import { Intake, type IntakeOptions } from './intake';
import type { AppendMessage } from './message';
import { Screening } from './screening';
import { userOf } from './user-grant';

/** The interval at which the master's readiness is polled. */
const POLL_MS = 100;
/** The pause after an intake has ended, so that a lasting fault causes few redeliveries. */
const REOPEN_AFTER_MS = 1_000;
/**
 * The highest prefetch count. It matches the number of small appends that a busy log has in flight, so that
 * group commits do not run short of appends.
 */
const PREFETCH = 1_000;
/**
 * A quorum queue's prefetch count is chosen so that messages of MAX_MESSAGE_BYTES add up to about this size.
 */
const FIXED_PREFETCH_BYTES = 128 * 1024 * 1024;
const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };
/** A warning is cleared after this time without another failure. */
const STABLE_AFTER_MS = 2_000;
/**
 * The minimum interval between two warnings about rejected messages, because a broken publisher can send
 * thousands a second. The rejections in between are logged at debug level.
 */
const REJECTION_WARNING_MS = 10_000;
const PAUSED = `paused for up to ${RETURNED_AFTER_MS / 1000} s, because another consumer may hold earlier appends`;

interface AppendQueueOptions extends IntakeOptions {
  readonly queueType: QueueType;
  /** Called with an unexpected error, which means that an invariant is broken. */
  readonly fail: (error: unknown) => void;
}

/**
 * The properties of the queue that the declarations have revealed. The queue may have existed with other
 * settings, and it has the broker's default type if its declaration named none.
 */
interface QueueTraits {
  readonly isClassic: boolean;
  /**
   * Whether the broker may drop a message after a few redeliveries. That is assumed for any quorum queue that
   * was not declared with this log's arguments.
   */
  readonly hasDeliveryLimit: boolean;
}

export class AppendQueue implements SessionWork {
  /** The number of messages that were copied to the rejected queue. */
  rejected = 0;
  private warnedAt = Number.NEGATIVE_INFINITY;
  private session: AmqpSession | null = null;
  /** The current intake, or null while the queue is closed. */
  private intake: Intake | null = null;
  /** Resolves when the channel of the last intake that ended is closed. */
  private closing: Promise<void> = Promise.resolve();
  private trouble: string | null = null;
  /** Creates the consumers, and rejects messages whose delivery makes the broker close the connection. */
  private readonly screening = new Screening();
  private readonly directReplies = new DirectReplies();

  constructor(private readonly options: AppendQueueOptions) {}

  get queue(): string {
    return this.options.topology.appendsQueue;
  }

  get warnings(): readonly string[] {
    const trouble = this.trouble ?? this.screening.trouble;
    return trouble === null ? [] : [`appends from the queue: ${trouble}`];
  }

  attach(session: AmqpSession): void {
    this.session = session;
    this.serve(session).catch(this.options.fail);
  }

  async detach(): Promise<void> {
    this.session = null;
    await this.close();
  }

  /**
   * Declares and consumes the queue, and retries after errors of the broker, until the session ends or is
   * detached.
   */
  private async serve(session: AmqpSession): Promise<void> {
    for (let attempt = 1; this.isCurrent(session); attempt += 1) {
      try {
        const traits = await this.declare(session);
        if (!traits.isClassic && keepsLostDeliveries(session.consume.brokerVersion)) await this.untilAlone(session);
        await this.watch(session, traits);
      } catch (error) {
        if (!(error instanceof AmqpError)) throw error;
        // The backoff starts over if the previous failure has been resolved.
        if (this.trouble === null) attempt = 1;
        if (this.isCurrent(session)) this.noteTrouble('appends.queue-failed', error.message);
      }
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  private isCurrent(session: AmqpSession): boolean {
    return this.session === session && session.isOpen;
  }

  private async declare(session: AmqpSession): Promise<QueueTraits> {
    const { topology, queueType, trace } = this.options;
    const { appendsQueue: queue, rejectedAppendsQueue } = topology;
    const hasOurArguments = await declareClientQueue(
      session,
      { queue, settings: appendsQueueArguments(queueType) },
      trace,
    );
    const rejected = { queue: rejectedAppendsQueue, settings: rejectedAppendsQueueArguments(queueType) };
    await declareClientQueue(session, rejected, trace);
    if (hasOurArguments && queueType === 'quorum') return { isClassic: false, hasDeliveryLimit: false };
    // AMQP reveals a queue's type only by refusing a declaration with another type.
    const isClassic = await declareClientQueue(session, { queue, settings: { 'x-queue-type': 'classic' } }, trace);
    if (!isClassic) trace('warn', 'appends.delivery-limit', { queue });
    return { isClassic, hasDeliveryLimit: !isClassic };
  }

  /**
   * Resolves when no earlier consumer can hold appends, or the session was detached.
   *
   * Since RabbitMQ 4.3, a quorum queue leaves its deliveries with a consumer for a while after that
   * consumer's broker is lost. If this master consumed at once, later appends would overtake those
   * deliveries.
   */
  private untilAlone(session: AmqpSession): Promise<void> {
    return session.onThrowAwayChannel('former consumer', async (channel) => {
      const former = new FormerConsumer();
      const since = performance.now();
      while (this.isCurrent(session)) {
        const verdict = former.judge(await channel.checkQueue(this.queue), performance.now());
        if (verdict === 'paused') this.noteTrouble('appends.paused', PAUSED);
        else if (performance.now() - since >= STABLE_AFTER_MS) this.trouble = null;
        if (verdict === 'gone') return;
        await pause(POLL_MS, session.signal);
      }
    });
  }

  /**
   * Opens and closes the queue as the master's readiness changes. Resolves when the session ends or is
   * detached. Rejects if the publisher's channel ends while the session goes on.
   */
  private async watch(session: AmqpSession, traits: QueueTraits): Promise<void> {
    const publisher = await QueuePublisher.open(session, 'answers');
    const since = performance.now();
    while (publisher.isOpen && this.isCurrent(session)) {
      if (performance.now() - since >= STABLE_AFTER_MS) this.trouble = null;
      const { ready } = this.options.master.readiness();
      const wasOver = this.intake?.isOver === true;
      if (wasOver || (!ready && this.intake?.held === 0)) await this.close();
      else if (ready) this.intake ??= this.open(session, publisher, traits);
      await pause(wasOver ? REOPEN_AFTER_MS : POLL_MS, session.signal);
    }
    if (!this.isCurrent(session)) return;
    await this.close();
    if (publisher.reason !== null) throw publisher.reason;
  }

  private open(session: AmqpSession, publisher: QueuePublisher, { isClassic, hasDeliveryLimit }: QueueTraits): Intake {
    const { topology, messageBytesMax, trace, fail } = this.options;
    const queue = topology.appendsQueue;
    const fixedPrefetch = Math.min(PREFETCH, Math.ceil(FIXED_PREFETCH_BYTES / messageBytesMax));
    const prefetch = isClassic ? PREFETCH : fixedPrefetch;
    const close = () => {
      this.closing = consumer.stop();
    };
    const intake = new Intake(this.options, {
      publisher,
      hasDeliveryLimit,
      directReplies: this.directReplies,
      onRejected: (message, problem) => this.noteRejected(message, problem),
      close,
    });
    const consumer = this.screening.consumer(
      { queue, prefetch, isPrefetchFixed: !isClassic, restarted: 'appends.consumer-restarted' },
      {
        delivery: (message, handle) => void intake.take(withOwnBody(message), handle).catch(fail),
        // The queue is gone. Ending the publisher makes `watch` reject, and `serve` then declares the queue
        // again.
        missing: () => void publisher.endWithout(queue),
        callbackThrew: fail,
        trace,
      },
      { isClassic, count: fixedPrefetch },
    );
    consumer.attach(session);
    consumer.start();
    return intake;
  }

  private close(): Promise<void> {
    this.intake?.end();
    this.intake = null;
    return this.closing;
  }

  private noteRejected(message: AppendMessage, { kind }: Problem): void {
    this.rejected += 1;
    const isDue = performance.now() - this.warnedAt >= REJECTION_WARNING_MS;
    if (isDue) this.warnedAt = performance.now();
    const facts = { problem: kind.name, user: userOf(message), total: this.rejected };
    this.options.trace(isDue ? 'warn' : 'debug', 'appends.rejected', facts);
  }

  private noteTrouble(event: 'appends.paused' | 'appends.queue-failed', reason: string): void {
    this.options.trace(reason === this.trouble ? 'debug' : 'warn', event, { reason });
    this.trouble = reason;
  }
}

/** Detaches the body from amqplib's read buffer, because a delivery can wait long for its write concern. */
function withOwnBody(message: AppendMessage): AppendMessage {
  const { buffer, byteOffset, length } = ownBytes(message.content);
  return { ...message, content: Buffer.from(buffer, byteOffset, length) };
}
