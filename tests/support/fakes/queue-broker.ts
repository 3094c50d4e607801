/**
 * A broker with queues and streams in memory, for parts that work on sessions. It is no kinder than
 * RabbitMQ: it hands out again what a channel left unsettled, forgets confirms with the channel,
 * confirms what it could not route, and gives a new consumer of a stream a whole chunk.
 */
import type { ConsumeMessage, Options } from 'amqplib/callback_api';
import type { HoldRequest } from '#amqp/amqp10/hold';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';

type Settled = (error: AmqpError | null) => void;
type ConsumeOptions = Parameters<AmqpChannel['consume']>[1];

/** A message as it lies in a queue. */
export interface QueuedMessage {
  readonly content: Buffer;
  readonly properties: Options.Publish;
  redelivered: boolean;
  /** If true, `content` is a whole AMQP 1.0 message, and its delivery over AMQP 0-9-1 ends the session. */
  readonly isUnconvertible?: true;
}

interface Consumer {
  readonly take: (message: QueuedMessage) => void;
  readonly cancelled: () => void;
  hasSpace(): boolean;
}

class FakeQueue {
  readonly messages: QueuedMessage[] = [];
  /** Of a stream: where its last chunk begins. */
  lastChunk = 0;
  /** Messages that consumers hold. */
  held = 0;
  readonly consumers = new Set<Consumer>();

  constructor(readonly isStream: boolean) {}

  add(message: QueuedMessage): void {
    if (this.isStream) for (const { take } of this.consumers) take(message);
    this.messages.push(message);
    this.deliver();
  }

  giveBack(messages: readonly QueuedMessage[]): void {
    for (const message of messages) message.redelivered = true;
    this.messages.unshift(...messages);
    this.deliver();
  }

  deliver(): void {
    if (this.isStream) return;
    for (const consumer of this.consumers)
      while (consumer.hasSpace() && this.messages.length > 0) consumer.take(this.messages.shift() as QueuedMessage);
  }
}

export class QueueBroker {
  readonly queues = new Map<string, FakeQueue>();
  /** What the next publishes to a stream are answered with; nothing: they are confirmed. */
  readonly nacks: boolean[] = [];
  /** Publishes after which the channel ends before a confirm; infinite: none. */
  publishesLeft = Number.POSITIVE_INFINITY;

  /** The reason why AMQP 1.0 connections fail, or null if they work. */
  holdFailure: string | null = null;

  /** A session as `AmqpLink` makes it, and how it ends. */
  connect(): { readonly session: AmqpSession; end(): void } {
    const over = new AbortController();
    const channels: FakeChannel[] = [];
    const hold = async (request: HoldRequest) => ((await open()) as unknown as FakeChannel).hold(request);
    const consume = { reason: null as AmqpError | null, hold };
    const crash = () => {
      consume.reason = lost('541 (INTERNAL-ERROR) with message "INTERNAL_ERROR"');
      end();
    };
    const open = async () => {
      if (over.signal.aborted) throw lost();
      const channel = new FakeChannel(this, crash);
      channels.push(channel);
      return channel as unknown as AmqpChannel;
    };
    const session = {
      get isOpen() {
        return !over.signal.aborted;
      },
      signal: over.signal,
      consume,
      openChannel: open,
      onThrowAwayChannel: async <T>(_: string, step: (channel: AmqpChannel) => Promise<T>) => step(await open()),
    };
    const end = () => {
      over.abort();
      for (const channel of channels) channel.end();
    };
    return { session: session as unknown as AmqpSession, end };
  }

  /** Publishes as a client does. */
  publish(queue: string, text: string | Buffer, properties: Options.Publish = {}): void {
    this.queueOf(queue).add({ content: Buffer.from(text), properties, redelivered: false });
  }

  /** Deletes a queue, and tells its consumers. */
  delete(name: string): void {
    const queue = this.queues.get(name);
    this.queues.delete(name);
    for (const { cancelled } of queue?.consumers ?? []) cancelled();
  }

  queueOf(name: string): FakeQueue {
    const queue = this.queues.get(name) ?? new FakeQueue(false);
    this.queues.set(name, queue);
    return queue;
  }
}

class FakeChannel {
  readonly frameBytesMax = 131_072;
  reason: AmqpError | null = null;
  readonly ended: Promise<AmqpError>;
  private readonly unsettled = new Map<number, { queue: FakeQueue; message: QueuedMessage }>();
  private readonly unconfirmed = new Set<Settled>();
  private readonly consumers = new Map<string, { queue: FakeQueue; consumer: Consumer }>();
  private resolveEnded: (error: AmqpError) => void = () => undefined;
  private returned: () => void = () => undefined;
  private lastTag = 0;
  private prefetched = 0;

  constructor(
    private readonly broker: QueueBroker,
    private readonly crash: () => void,
  ) {
    this.ended = new Promise((resolve) => {
      this.resolveEnded = resolve;
    });
  }

  get isOpen(): boolean {
    return this.reason === null;
  }

  async declareQueue(name: string, options: { arguments: Record<string, unknown> }): Promise<void> {
    const isStream = options.arguments['x-queue-type'] === 'stream';
    if (!this.broker.queues.has(name)) this.broker.queues.set(name, new FakeQueue(isStream));
  }

  async prefetch(count: number): Promise<void> {
    await new Promise(setImmediate);
    if (this.reason !== null) throw this.reason;
    this.prefetched = count;
  }

  async consume(name: string, { consumerTag = '', onMessage, onCancel }: ConsumeOptions): Promise<void> {
    const queue = this.broker.queues.get(name);
    if (queue === undefined) throw new AmqpError('', { code: 'missing', blastRadius: 'channel' });
    const countMax = this.prefetched;
    let held = 0;
    const consumer: Consumer = {
      hasSpace: () => this.isOpen && held < countMax,
      cancelled: onCancel,
      take: (message) => {
        held += 1;
        const delivery = this.checkOut(queue, message);
        setImmediate(() => {
          if (this.isOpen && message.isUnconvertible) this.crash();
          if (this.isOpen) onMessage(delivery);
        });
      },
    };
    this.consumers.set(consumerTag, { queue, consumer });
    queue.consumers.add(consumer);
    if (queue.isStream) setImmediate(() => queue.messages.slice(queue.lastChunk).forEach(consumer.take));
    else queue.deliver();
  }

  async checkQueue(): Promise<void> {
    if (this.reason !== null) throw this.reason;
  }

  async get(name: string): Promise<ConsumeMessage | null> {
    const queue = this.broker.queueOf(name);
    const message = queue.messages.shift();
    const delivery = message === undefined ? null : this.checkOut(queue, message);
    if (message?.isUnconvertible) this.crash();
    if (this.reason !== null) throw this.reason;
    return delivery;
  }

  /** Stands in for an AMQP 1.0 connection. A convertible message arrives as a bare body. */
  hold({ queue: name, count }: HoldRequest) {
    if (this.broker.holdFailure !== null) throw lost(this.broker.holdFailure);
    const queue = this.broker.queueOf(name);
    const messages = queue.messages.splice(0, count).map((message) => {
      const delivery = this.checkOut(queue, message);
      const bytes = message.isUnconvertible ? message.content : Buffer.from('005375a000', 'hex');
      return { bytes, accept: () => this.ack(delivery) };
    });
    return { messages, ended: this.ended, close: () => this.close() };
  }

  private checkOut(queue: FakeQueue, message: QueuedMessage): ConsumeMessage {
    queue.held += 1;
    const deliveryTag = ++this.lastTag;
    this.unsettled.set(deliveryTag, { queue, message });
    return { ...message, fields: { deliveryTag, redelivered: message.redelivered } } as unknown as ConsumeMessage;
  }

  async cancel(consumerTag: string): Promise<void> {
    const found = this.consumers.get(consumerTag);
    if (found !== undefined) found.queue.consumers.delete(found.consumer);
  }

  ack({ fields }: ConsumeMessage): void {
    this.release(fields.deliveryTag);
  }

  requeue({ fields }: ConsumeMessage): void {
    const found = this.release(fields.deliveryTag);
    found?.queue.giveBack([found.message]);
  }

  private release(deliveryTag: number) {
    const found = this.unsettled.get(deliveryTag);
    if (found !== undefined) found.queue.held -= 1;
    this.unsettled.delete(deliveryTag);
    return found;
  }

  publishConfirmed(
    { routingKey }: { readonly routingKey: string },
    content: Buffer,
    properties: Options.Publish,
    settled: Settled,
  ): boolean {
    if (this.reason !== null) throw this.reason;
    const queue = this.broker.queues.get(routingKey);
    this.unconfirmed.add(settled);
    const isNacked = queue?.isStream === true && this.broker.nacks.shift() === true;
    if (queue !== undefined && !isNacked) {
      if (queue.isStream && this.unconfirmed.size === 1) queue.lastChunk = queue.messages.length;
      queue.add({ content, properties, redelivered: false });
    }
    this.broker.publishesLeft -= 1;
    if (this.broker.publishesLeft === 0) this.end();
    const error = isNacked ? new AmqpError('refused', { code: 'nacked', blastRadius: 'delivery' }) : null;
    setImmediate(() => {
      if (queue === undefined && properties.mandatory === true) this.returned();
      if (this.unconfirmed.delete(settled)) settled(error);
    });
    return true;
  }

  onReturn(returned: () => void): void {
    this.returned = returned;
  }

  async close(): Promise<void> {
    this.end();
  }

  end(): void {
    if (this.reason !== null) return;
    const reason = lost();
    this.reason = reason;
    for (const { queue, consumer } of this.consumers.values()) queue.consumers.delete(consumer);
    for (const settled of this.unconfirmed) settled(reason);
    this.unconfirmed.clear();
    const left = [...this.unsettled.keys()].flatMap((tag) => this.release(tag) ?? []);
    for (const queue of new Set(left.map((each) => each.queue)))
      if (!queue.isStream) queue.giveBack(left.filter((each) => each.queue === queue).map(({ message }) => message));
    this.resolveEnded(reason);
  }
}

function lost(reason = 'the channel ended'): AmqpError {
  return new AmqpError(reason, { code: 'channel-lost', blastRadius: 'channel' });
}
