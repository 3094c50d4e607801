/**
 * Wraps one AMQP channel of amqplib. Every request to the broker returns a promise that never stays pending
 * indefinitely, and the channel's end is a promise too. `ack` and `requeue` do nothing once the channel has
 * ended.
 *
 * A channel ends when the broker refuses a request, when the connection ends, or when `close` is called. A
 * declaration that may be refused therefore needs a channel of its own.
 *
 * amqplib closes a channel whose consumer throws, and it throws if a channel is used after its end. This
 * class catches both exceptions.
 *
 * Unless a method says otherwise, a request rejects with an `AmqpError`. If the broker refused the request,
 * the code is `missing`, `locked`, `mismatch` or `denied`. Otherwise the error is `timeout`, `channel-lost`,
 * or the reason why the channel or connection had ended.
 */
import type { Channel, ConfirmChannel, ConsumeMessage, Message, Options, Replies } from 'amqplib/callback_api';
import { type AmqpConnection, closedHere } from './connection';
import { AmqpError, amqpErrorOf } from './error';
import { withLongs } from './longs';
import { Settlements } from './settlements';

/**
 * When the broker does not answer a request for this long, the connection is dropped. The bound is
 * long because the declaration of a quorum queue waits for a majority of the queue's nodes.
 */
const REQUEST_TIMEOUT_MS = 30_000;
/** A request that takes this long is reported as slow. A healthy broker answers much sooner. */
const SLOW_REQUEST_MS = 2_000;
/**
 * Acks are batched. A batch is sent when it has `ACKED_TOGETHER` deliveries, or after `ACK_DELAY_MS`. With a
 * small prefetch count, the batch shrinks to that count divided by `ACK_BATCHES_PER_PREFETCH`, so that the
 * consumer does not run dry.
 */
export const ACKED_TOGETHER = 16;
const ACK_BATCHES_PER_PREFETCH = 4;
export const ACK_DELAY_MS = 50;

/** Options of a new channel. */
export interface ChannelOptions {
  /** Enables publisher confirms, which `publishConfirmed` needs. */
  readonly confirm?: boolean;
  /**
   * The high-water mark of the channel's write buffer, in frames. The buffer is a `PassThrough` stream, whose
   * writable and readable sides each hold this many frames before `publish` returns false.
   */
  readonly highWaterMark?: number;
}

interface ConsumeOptions {
  /** The consumer's name on its channel, for `cancel`. By default, the broker chooses a name. */
  readonly consumerTag?: string;
  readonly noAck: boolean;
  /** The arguments of basic.consume, such as a stream's offset. */
  readonly arguments?: Readonly<Record<string, string | number>>;
  readonly onMessage: (message: ConsumeMessage) => void;
  /**
   * Called when the broker cancels the consumer (basic.cancel), because the queue was deleted or has moved to
   * another broker.
   */
  readonly onCancel: () => void;
  /**
   * Called if `onMessage` or `onCancel` throws, which is a bug of the owner. The delivery stays unsettled.
   */
  readonly onThrow: (error: unknown) => void;
}

/** The properties of a queue, as in queue.declare. */
export interface QueueOptions {
  readonly durable: boolean;
  readonly exclusive: boolean;
  readonly autoDelete: boolean;
  readonly arguments: Readonly<Record<string, string | number | boolean>>;
}

/** The counts in queue.declare-ok: the messages that are ready for delivery, and the consumers. */
export type QueueCounts = Pick<Replies.AssertQueue, 'messageCount' | 'consumerCount'>;

type Reply<T> = (error: unknown, value?: T) => void;

/** One channel on one `AmqpConnection`; `purpose` names it in error messages. */
export class AmqpChannel {
  private readonly ending = Promise.withResolvers<AmqpError>();
  /** Resolves with the reason when the channel has ended; never rejects. */
  readonly ended = this.ending.promise;
  private endReason: AmqpError | null = null;
  private channel: Channel | null = null;
  /**
   * `close` was called, and the channel waits for close-ok. Deliveries and settlements are ignored meanwhile.
   */
  private closing = false;
  private readonly settlements = new Settlements();
  private ackedTogether = 1;
  private ackTimer: NodeJS.Timeout | null = null;

  private constructor(
    private readonly connection: AmqpConnection,
    readonly purpose: string,
  ) {}

  /** Opens a channel. Rejects with an `AmqpError` when the connection ends or has ended. */
  static async open(connection: AmqpConnection, purpose: string, options: ChannelOptions = {}): Promise<AmqpChannel> {
    const made = new AmqpChannel(connection, purpose);
    await made.request('open', (reply) => made.watch(create(connection, options, reply)));
    return made;
  }

  get isOpen(): boolean {
    return this.endReason === null && !this.closing;
  }

  /** The reason why the channel has ended, or null until then. */
  get reason(): AmqpError | null {
    return this.endReason;
  }

  /**
   * The size of the largest frame that the broker accepts. A message's properties must fit into one frame.
   */
  get frameBytesMax(): number {
    return (this.connection.model.connection as unknown as { readonly frameMax: number }).frameMax;
  }

  declareQueue(queue: string, options: QueueOptions): Promise<void> {
    return this.request(`declare queue ${queue}`, (reply) => this.raw().assertQueue(queue, options, reply));
  }

  /** Rejects with `missing` when there is no such queue. */
  async checkQueue(queue: string): Promise<QueueCounts> {
    let counts: QueueCounts = { messageCount: 0, consumerCount: 0 };
    await this.request(`look for queue ${queue}`, (reply) =>
      this.raw().checkQueue(queue, (error, found) => {
        counts = found;
        reply(error);
      }),
    );
    return counts;
  }

  /** Deletes a queue. Succeeds when there is none. */
  deleteQueue(queue: string): Promise<void> {
    return this.request(`delete queue ${queue}`, (reply) => this.raw().deleteQueue(queue, {}, reply));
  }

  bindQueue(queue: string, exchange: string): Promise<void> {
    return this.request(`bind ${queue} to ${exchange}`, (reply) =>
      this.raw().bindQueue(queue, exchange, '', {}, reply),
    );
  }

  unbindQueue(queue: string, exchange: string): Promise<void> {
    return this.request(`unbind ${queue}`, (reply) => this.raw().unbindQueue(queue, exchange, '', {}, reply));
  }

  declareFanout(exchange: string): Promise<void> {
    return this.request(`declare exchange ${exchange}`, (reply) =>
      this.raw().assertExchange(exchange, 'fanout', { durable: true }, reply),
    );
  }

  declareTopic(exchange: string): Promise<void> {
    return this.request(`declare exchange ${exchange}`, (reply) =>
      this.raw().assertExchange(exchange, 'topic', { durable: true }, reply),
    );
  }

  /** Rejects with `missing` when there is no such exchange. */
  checkExchange(exchange: string): Promise<void> {
    return this.request(`look for exchange ${exchange}`, (reply) => this.raw().checkExchange(exchange, reply));
  }

  /** Sets how many unsettled deliveries each later consumer may hold, 1 or more (basic.qos). */
  prefetch(count: number): Promise<void> {
    this.ackedTogether = Math.min(ACKED_TOGETHER, Math.ceil(count / ACK_BATCHES_PER_PREFETCH));
    return this.request('prefetch', (reply) => this.raw().prefetch(count, false, reply));
  }

  consume(queue: string, { onMessage, onCancel, onThrow, ...options }: ConsumeOptions): Promise<void> {
    const take = (message: ConsumeMessage | null) => {
      try {
        if (message === null) return onCancel();
        if (!this.isOpen) return;
        if (!options.noAck) this.settlements.recordDelivered(message.fields.deliveryTag);
        onMessage(message);
      } catch (error) {
        onThrow(error);
      }
    };
    return this.request(`consume ${queue}`, (reply) => this.raw().consume(queue, take, options, reply));
  }

  /** Gets one message (basic.get). Returns null if the queue has no message ready. */
  async get(queue: string): Promise<ConsumeMessage | null> {
    let message = null as ConsumeMessage | null;
    await this.request(`get from ${queue}`, (reply) =>
      this.raw().get(queue, { noAck: false }, (error, got) => {
        if (got) message = got as unknown as ConsumeMessage;
        reply(error);
      }),
    );
    if (message !== null) this.settlements.recordDelivered(message.fields.deliveryTag);
    return message;
  }

  /** Cancels a consumer. Its unsettled deliveries stay on this channel, and must still be settled. */
  cancel(consumerTag: string): Promise<void> {
    return this.request(`cancel ${consumerTag}`, (reply) => this.raw().cancel(consumerTag, reply));
  }

  /**
   * Sends a message. Returns false if the buffer has passed its high-water mark; `onDrain` reports when it
   * has drained. Throws an `AmqpError` if the channel has ended or the message cannot be encoded.
   */
  publish(exchange: string, routingKey: string, body: Buffer, options: Options.Publish): boolean {
    return this.attempt('publish', () => this.raw().publish(exchange, routingKey, body, withLongs(options)));
  }

  /**
   * Sends a message on a channel that was opened with `confirm`, and returns or throws like `publish`. Unless
   * it throws, `settled` is called exactly once: with null for a confirm, or with an `AmqpError` for a nack
   * or the channel's end.
   */
  publishConfirmed(
    { exchange, routingKey }: { readonly exchange: string; readonly routingKey: string },
    body: Buffer,
    options: Options.Publish,
    settled: (error: AmqpError | null) => void,
  ): boolean {
    const confirmed = (error: unknown) => {
      if (error === null || error === undefined) settled(null);
      else settled(this.refusalOf(error));
    };
    return this.attempt('publish', () =>
      (this.raw() as ConfirmChannel).publish(exchange, routingKey, body, withLongs(options), confirmed),
    );
  }

  /** Calls back for each mandatory message that reached no queue (basic.return). */
  onReturn(returned: (message: Message) => void): void {
    this.raw().on('return', returned);
  }

  /** Calls back when the buffer has drained after `publish` returned false. */
  onDrain(drained: () => void): void {
    this.raw().on('drain', drained);
  }

  /**
   * Acknowledges a delivery of this channel, as part of the next batch of acks. Does nothing if the channel
   * has ended.
   */
  ack({ fields }: Pick<ConsumeMessage, 'fields'>): void {
    if (!this.isOpen) return;
    this.settlements.settle(fields.deliveryTag);
    if (this.settlements.count >= this.ackedTogether) this.flushAcks();
    else this.ackTimer ??= setTimeout(() => this.flushAcks(), ACK_DELAY_MS);
  }

  /**
   * Gives a delivery of this channel back to its queue (basic.nack). Does nothing when the channel
   * has ended.
   */
  requeue(delivery: Pick<ConsumeMessage, 'fields'>): void {
    this.settlements.forget(delivery.fields.deliveryTag);
    this.sendSettlement(() => this.raw().nack(delivery as Message, false, true));
  }

  /**
   * Sends the buffered messages and acks, and closes the channel. Resolves when the broker has confirmed the
   * close, the channel has ended in another way, or `timeoutMs` has passed. Never rejects.
   */
  async close(timeoutMs: number): Promise<void> {
    if (this.endReason !== null) return;
    const overdue = setTimeout(() => this.becomeEnded(closedHere()), timeoutMs);
    this.flushAcks();
    try {
      if (!this.closing) this.raw().close();
      this.closing = true;
      await this.ended;
    } catch (cause) {
      this.becomeEnded(cause);
    } finally {
      clearTimeout(overdue);
    }
  }

  private watch(channel: Channel): void {
    this.channel = channel;
    channel.on('error', (cause: unknown) => this.becomeEnded(cause));
    channel.on('close', () => this.becomeEnded(this.connection.reason ?? 'ended'));
  }

  private raw(): Channel {
    if (this.endReason !== null) throw this.endReason;
    if (this.channel === null) throw new Error(`channel ${this.purpose} is used before it is open`);
    return this.channel;
  }

  private becomeEnded(cause: unknown): void {
    if (this.endReason !== null) return;
    const reason = this.closing ? closedHere() : cause;
    if (this.ackTimer !== null) clearTimeout(this.ackTimer);
    this.endReason = amqpErrorOf(reason, { what: `channel ${this.purpose}`, on: 'channel' });
    this.ending.resolve(this.endReason);
  }

  /**
   * Converts the error of a failed confirm. amqplib reports "message nacked" for a nack, and "channel closed"
   * for each message that was unconfirmed when the channel ended.
   */
  private refusalOf(error: unknown): AmqpError {
    if (error instanceof Error && error.message === 'message nacked') {
      return new AmqpError('the broker refused a publish', { code: 'nacked', blastRadius: 'delivery', cause: error });
    }
    return this.endReason ?? this.connection.reason ?? amqpErrorOf(error, { what: 'publish', on: 'channel' });
  }

  private flushAcks(): void {
    if (this.ackTimer !== null) clearTimeout(this.ackTimer);
    this.ackTimer = null;
    // One ack with `multiple` covers the tags up to `upTo`. The tags in `single` need acks of their own,
    // because an older delivery is still unsettled.
    const { upTo, single } = this.settlements.take();
    if (upTo > 0) this.sendSettlement(() => this.raw().ack(deliveryOf(upTo), true));
    for (const tag of single) this.sendSettlement(() => this.raw().ack(deliveryOf(tag)));
  }

  /** A failure of `send` means only that the channel has ended. */
  private sendSettlement(send: () => void): void {
    if (!this.isOpen) return;
    try {
      send();
    } catch (cause) {
      this.becomeEnded(cause);
    }
  }

  private attempt<T>(what: string, act: () => T): T {
    try {
      return act();
    } catch (cause) {
      throw amqpErrorOf(cause, { what: `${this.purpose}: ${what}`, on: 'channel' });
    }
  }

  /**
   * Issues a request and waits for its reply. Reports a slow reply, and drops the connection after a timeout.
   */
  private request<T>(what: string, issue: (reply: Reply<T>) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        const error = timeoutOf(what);
        reject(error);
        this.connection.destroy(error);
      }, REQUEST_TIMEOUT_MS);
      let isSlow = false;
      const slow = setTimeout(() => {
        isSlow = true;
        this.connection.onSlowRequest(what);
      }, SLOW_REQUEST_MS);
      const reply = (error: unknown) => {
        clearTimeout(timer);
        clearTimeout(slow);
        if (isSlow && this.connection.isOpen) this.connection.onSlowRequest(null);
        if (error === null || error === undefined) resolve();
        else reject(amqpErrorOf(error, { what, on: 'channel' }));
      };
      try {
        issue(reply);
      } catch (cause) {
        reply(cause);
      }
    });
  }
}

function create(connection: AmqpConnection, options: ChannelOptions, reply: Reply<Channel>): Channel {
  if (connection.reason !== null) throw connection.reason;
  const settings = options.highWaterMark === undefined ? {} : { highWaterMark: options.highWaterMark };
  return options.confirm === true
    ? connection.model.createConfirmChannel(settings, reply)
    : connection.model.createChannel(settings, reply);
}

/** Returns a stub with the only field that amqplib reads to acknowledge a delivery. */
function deliveryOf(deliveryTag: number): Message {
  return { fields: { deliveryTag } } as Message;
}

function timeoutOf(what: string): AmqpError {
  const message = `${what}: no answer from the broker within ${REQUEST_TIMEOUT_MS} ms`;
  return new AmqpError(message, { code: 'timeout', blastRadius: 'connection' });
}
