/**
 * Consumes a durable queue on one channel, with a prefetch count that follows a `PrefetchWindow`
 * (prefetch.ts). RabbitMQ limits only the number of unsettled deliveries, so the window bounds their bytes by
 * changing the count or by asking for a pause.
 *
 * A consumer's prefetch count (`basic.qos`) is fixed when the consumer begins. To change the count or to
 * pause, this class cancels the AMQP consumer and later begins a new one. The deliveries of a cancelled
 * consumer stay with the channel, and are settled there.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { PrefetchWindow } from './prefetch';

interface Callbacks {
  /** The receiver must call `settled` when it has acknowledged or requeued the delivery. */
  delivery(delivery: ConsumeMessage, settled: () => void): void;
  /** The broker cancelled the consumer. */
  cancelled(): void;
  threw(error: unknown): void;
}

export class BoundedConsumer {
  /** The number of the latest AMQP consumer, which makes its tag unique. */
  private number = 0;
  private isConsuming = false;
  private isChanging = false;

  constructor(
    private readonly channel: AmqpChannel,
    private readonly queue: string,
    private readonly window: PrefetchWindow,
    private readonly callbacks: Callbacks,
  ) {}

  /** Begins to consume. Rejects with an `AmqpError` if the broker refuses. */
  begin(): Promise<void> {
    return this.runExclusively(() => this.consume());
  }

  private get tag(): string {
    return `consumer-${this.number}`;
  }

  private take(delivery: ConsumeMessage): void {
    const bytes = delivery.content.length;
    this.window.noteDelivered(bytes);
    this.callbacks.delivery(delivery, () => {
      this.window.noteSettled(bytes);
      this.adjust();
    });
    this.adjust();
  }

  private adjust(): void {
    if (this.isChanging || !this.needsChange) return;
    this.runExclusively(() => this.change()).catch((error: unknown) => {
      // An `AmqpError` has ended the channel too, and the channel's owner learns of it that way.
      if (!(error instanceof AmqpError)) this.callbacks.threw(error);
    });
  }

  /** Whether the window asks to cancel the running consumer, or to begin one if none runs. */
  private get needsChange(): boolean {
    return this.channel.isOpen && (this.isConsuming ? this.window.mustEnd : this.window.hasSpace);
  }

  private async change(): Promise<void> {
    if (this.isConsuming) await this.channel.cancel(this.tag);
    this.isConsuming = false;
    if (this.needsChange) await this.consume();
  }

  private async consume(): Promise<void> {
    this.number += 1;
    // The flag is set first, because deliveries may arrive before the broker's answer to `consume`.
    this.isConsuming = true;
    await this.channel.prefetch(this.window.begin());
    await this.channel.consume(this.queue, {
      consumerTag: this.tag,
      noAck: false,
      onMessage: (delivery) => this.take(delivery),
      onCancel: () => this.callbacks.cancelled(),
      onThrow: (error) => this.callbacks.threw(error),
    });
  }

  /**
   * Runs `step` while no other change may begin. Then checks whether the deliveries in between call for the
   * next change.
   */
  private async runExclusively(step: () => Promise<void>): Promise<void> {
    this.isChanging = true;
    try {
      await step();
    } finally {
      this.isChanging = false;
    }
    this.adjust();
  }
}
