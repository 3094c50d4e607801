/**
 * Consumes a durable queue on a channel of its own, which may end and be reopened without affecting the rest
 * of the session. A secondary consumes its backlog this way, and a master the appends that clients publish.
 *
 * | State | Event | Next state |
 * | --- | --- | --- |
 * | off | `start` is called. | starting |
 * | starting | The broker accepts the consumer. | consuming |
 * | starting | The queue does not exist, which is reported. | off |
 * | starting | Any other failure occurs. | waiting |
 * | consuming | The channel ends, as after a consumer timeout. | waiting |
 * | consuming | The broker cancels the consumer, because the queue was deleted or moved. | waiting |
 * | waiting | The backoff is over. | starting |
 * | any | `stop` is called. | off |
 * | any but off | The session ends. | starting, in the next session |
 *
 * Delivery tags count per channel, and settling an unknown tag ends the channel. So a delivery remembers its
 * channel, and is settled there or not at all. The broker redelivers whatever was not settled.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { type AmqpError, amqpErrorOf } from '#amqp/error';
import { type AmqpSession, pause } from '#amqp/session';
import type { Trace } from '#amqp/trace';
import type { WaitingClient } from '#http/wait-signal';
import type { LogEvent } from '#protocol/log-events';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { BoundedConsumer } from './bounded-consumer';
import { PrefetchWindow } from './prefetch';

/**
 * One delivery, which can be acknowledged (`settle`) or requeued. Only the first such call has an effect, and
 * only while the channel is open.
 *
 * The handle is also a `WaitingClient`, so work on a delivery stops like work for an HTTP client that has
 * left. The client "leaves" when the channel ends, because the broker then redelivers the message.
 */
export class DeliveryHandle implements WaitingClient {
  hasLeft = false;
  private open = true;
  private listener: (() => void) | null = null;

  /**
   * The handle does not keep the delivery's content, which has been read already.
   * @param closed called once, when the delivery is acknowledged or requeued
   */
  constructor(
    private readonly channel: Pick<AmqpChannel, 'ack' | 'requeue'>,
    private readonly delivery: Pick<ConsumeMessage, 'fields'>,
    private readonly closed: () => void,
  ) {}

  get isRedelivered(): boolean {
    return this.delivery.fields.redelivered;
  }

  onLeave(listener: (() => void) | null): void {
    this.listener = listener;
  }

  /** Called when the channel has ended. */
  leave(): void {
    this.hasLeft = true;
    this.listener?.();
  }

  settle(): void {
    if (this.close()) this.channel.ack(this.delivery);
  }

  requeue(): void {
    if (this.close()) this.channel.requeue(this.delivery);
  }

  private close(): boolean {
    const wasOpen = this.open;
    this.open = false;
    if (wasOpen) this.closed();
    return wasOpen;
  }
}

interface QueueConsumerOptions {
  readonly queue: string;
  /** The largest prefetch count. A lower count applies to large deliveries (prefetch.ts). */
  readonly prefetch: number;
  /** If true, `prefetch` applies to deliveries of any size. */
  readonly isPrefetchFixed?: boolean;
  /** The event that is logged when consumption has ended and is about to start again. */
  readonly restarted: LogEvent;
}

interface QueueConsumerEvents {
  delivery(delivery: ConsumeMessage, handle: DeliveryHandle): void;
  /**
   * The queue does not exist, and the master has to declare it. Consumption is off until the next `start`.
   */
  missing(): void;
  callbackThrew(error: unknown): void;
  trace: Trace;
}

const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5000 };
/** A consumer that ends within this time counts as a failed attempt, so the backoff keeps growing. */
const STABLE_AFTER_MS = 2000;
const CLOSE_TIMEOUT_MS = 1000;

export class QueueConsumer {
  private session: AmqpSession | null = null;
  private wanted = false;
  /**
   * The running consumption, or null. Each launch creates a new object, by which the loop of an earlier
   * launch notices that it is over.
   */
  private current: { channel: AmqpChannel | null } | null = null;

  constructor(
    private readonly options: QueueConsumerOptions,
    private readonly events: QueueConsumerEvents,
  ) {}

  get consuming(): boolean {
    return this.current?.channel?.isOpen ?? false;
  }

  attach(session: AmqpSession): void {
    this.session = session;
    if (this.wanted) this.launch(session);
  }

  detach(): void {
    this.session = null;
    this.current = null;
  }

  start(): void {
    this.wanted = true;
    if (this.session !== null && this.current === null) this.launch(this.session);
  }

  /**
   * Stops consuming. Resolves when the channel is closed, or after `CLOSE_TIMEOUT_MS`. Unsettled deliveries
   * go back to the queue.
   */
  async stop(): Promise<void> {
    this.wanted = false;
    const channel = this.current?.channel;
    this.current = null;
    await channel?.close(CLOSE_TIMEOUT_MS);
  }

  private launch(session: AmqpSession): void {
    const consumption = { channel: null };
    this.current = consumption;
    this.keepConsuming(session, consumption).catch((error: unknown) => this.events.callbackThrew(error));
  }

  private async keepConsuming(session: AmqpSession, consumption: { channel: AmqpChannel | null }): Promise<void> {
    for (let attempt = 1; this.current === consumption; attempt += 1) {
      const startedMs = performance.now();
      const error = await this.consumeOnce(session, consumption);
      if (this.current !== consumption || !session.isOpen) return;
      if (error.code === 'missing') return this.becomeMissing();
      if (performance.now() - startedMs >= STABLE_AFTER_MS) attempt = 1;
      const level = attempt === 1 ? 'warn' : 'debug';
      this.events.trace(level, this.options.restarted, {
        code: error.code,
        reason: error.message,
      });
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  /** Consumes on a new channel, and resolves with the reason why that ended. Never rejects. */
  private async consumeOnce(session: AmqpSession, consumption: { channel: AmqpChannel | null }): Promise<AmqpError> {
    try {
      const channel = await session.openChannel('consume', this.options.queue);
      consumption.channel = channel;
      // The consumption may have been stopped while the channel was opening.
      if (this.current !== consumption) await channel.close(CLOSE_TIMEOUT_MS);
      else await this.consumeOn(channel);
      return await channel.ended;
    } catch (error) {
      return amqpErrorOf(error, { what: `consume ${this.options.queue}`, on: 'channel' });
    }
  }

  private async consumeOn(channel: AmqpChannel): Promise<void> {
    const { queue, prefetch, isPrefetchFixed } = this.options;
    const unsettled = new Set<DeliveryHandle>();
    void channel.ended.then(() => {
      for (const handle of unsettled) handle.leave();
    });
    const consumer = new BoundedConsumer(channel, queue, new PrefetchWindow(prefetch, isPrefetchFixed), {
      delivery: (delivery, settled) => {
        const { fields } = delivery;
        const handle: DeliveryHandle = new DeliveryHandle(channel, { fields }, () => {
          unsettled.delete(handle);
          settled();
        });
        unsettled.add(handle);
        this.events.delivery(delivery, handle);
      },
      cancelled: () => void channel.close(CLOSE_TIMEOUT_MS),
      threw: (error) => this.events.callbackThrew(error),
    });
    await consumer.begin();
  }

  private becomeMissing(): void {
    this.wanted = false;
    this.current = null;
    this.events.missing();
  }
}
