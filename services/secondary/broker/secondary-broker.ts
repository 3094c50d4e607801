/**
 * Connects a secondary to RabbitMQ. By default it uses two connections:
 *
 * - The control connection (services/node/control) carries announcements, acks, votes and fetch requests.
 * - The backlog connection only consumes: this node's entries queue (its *backlog*), and the answers to
 *   fetches.
 *
 * If the broker that hosts the entries queue is lost, the backlog connection can stall for seconds. The node
 * can still vote and fetch meanwhile. That connection also never publishes, so a broker alarm does not block
 * it, and the broker still reads its settlements.
 *
 * Only the master declares the members' entries queues. A secondary finds its queue, or reports it as
 * missing.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import { AmqpLink } from '#amqp/link';
import { PROBE_TYPE } from '#amqp/probe';
import { readWire, replyToOf } from '#amqp/wire';
import type { AdapterEvents, AdapterStatus } from '#node/broker-adapter';
import { type DeliveryHandle, QueueConsumer } from '#node/consumer/queue-consumer';
import { AnswerQueue } from '#node/control/answer-queue';
import { ControlLink, type ControlOptions } from '#node/control/control-link';
import { type Broadcast, type WireMessage, withAnswerQueue } from '#protocol/wire/messages';
import type { SecondaryTracing } from '../tracing';

export interface SecondaryBrokerOptions extends ControlOptions {
  /**
   * The control connection that the process shares among its roles. Without it, this adapter opens its own.
   */
  readonly control?: ControlLink | undefined;
  /** The most deliveries that may be unsettled at a time. The default is `PREFETCH`. */
  readonly prefetch?: number;
  /** Receives the headers of each batch. It is null or absent if tracing is off. */
  readonly tracing?: Pick<SecondaryTracing, 'arrive'> | null;
}

/**
 * The callbacks of the adapter. The inherited `locked` and `down` are about an exclusive queue, which for a
 * secondary is its control queue (its inbox). If a callback throws, its delivery stays unsettled.
 */
export interface SecondaryBrokerEvents extends AdapterEvents {
  /** The control queue is bound and consumed. No message arrives before this call. */
  up(): void;
  /** A message has arrived outside the entries queue: a control message, or the answer to a fetch. */
  control(message: WireMessage, replyTo: string | null): void;
  /** A message has arrived in the entries queue. The receiver must settle or requeue it. */
  delivery(message: WireMessage, handle: DeliveryHandle): void;
  /**
   * This node has no entries queue: it is not a member (yet), or the queue was deleted. The adapter stops
   * consuming until `consumeEntries` is called again.
   */
  entriesMissing(): void;
}

export interface SecondaryBrokerStatus extends AdapterStatus {
  /** The entries queue is being consumed. */
  readonly consuming: boolean;
  /** The number of deliveries since the start that the broker marked as redelivered. */
  readonly redelivered: number;
}

const PREFETCH = 64;

export class SecondaryBroker {
  private readonly control: ControlLink;
  private readonly backlog: AmqpLink<void>;
  private readonly entries: QueueConsumer;
  private readonly answers: AnswerQueue;
  private isClosed = false;
  private redelivered = 0;
  private malformed = 0;

  constructor(
    private readonly options: SecondaryBrokerOptions,
    private readonly events: SecondaryBrokerEvents,
  ) {
    const { node, topology, prefetch = PREFETCH } = options;
    const host = { trace: events.trace, callbackThrew: (error: unknown) => events.callbackThrew(error) };
    this.control = options.control ?? new ControlLink(options, host);
    const queue = { queue: topology.entriesQueue(node), prefetch, restarted: 'entries.consumer-restarted' } as const;
    this.entries = new QueueConsumer(queue, {
      ...host,
      delivery: (delivery, handle) => this.takeEntries(delivery, handle),
      missing: () => events.entriesMissing(),
    });
    this.answers = new AnswerQueue(topology.controlQueue(node), {
      ...host,
      delivery: (name, delivery) => this.takeAnswer(name, delivery),
    });
    // The `anchor` makes the backlog link connect to the same broker as the control connection. If the node
    // may open only one connection, the backlog link opens none and *borrows* the control connection.
    this.backlog = new AmqpLink<void>(
      { ...options, anchor: this.control, connections: options.connections === 1 ? 0 : 1, purpose: 'consume' },
      {
        ...host,
        setUp: async () => undefined,
        up: (_, session) => {
          this.entries.attach(session);
          // The answer queue exists to keep fetched records off the control connection, so it is of no use on
          // a borrowed connection. Without that queue, the records arrive in the inbox.
          if (!this.backlog.isBorrowing) this.answers.attach(session);
        },
        down: () => this.entries.detach(),
        blockedChanged: () => undefined,
        troubleChanged: () => undefined,
        trace: (level, event, facts) => events.trace(level === 'info' ? 'debug' : level, event, facts),
      },
    );
  }

  /** Starts to connect, and keeps reconnecting until `close` is called. */
  start(): void {
    this.control.attach({ ...this.events, message: (message, delivery) => this.takeControl(message, delivery) });
    this.backlog.start();
  }

  /**
   * Stops the adapter, after which no callback is called. If the control connection is the adapter's own,
   * this also sends the buffered messages and closes it, which frees the node id.
   */
  async close(): Promise<void> {
    this.isClosed = true;
    const stopped = this.entries.stop();
    // If the backlog link has borrowed the control connection, `leave` keeps that connection open. So the
    // next role need not reconnect.
    await this.control.detach(this.backlog, async () => void (await Promise.all([stopped, this.backlog.leave()])));
    if (this.options.control === undefined) await this.control.close();
  }

  status(): SecondaryBrokerStatus {
    const status = this.control.status();
    const { redelivered, entries } = this;
    return { ...status, malformed: status.malformed + this.malformed, consuming: entries.consuming, redelivered };
  }

  /**
   * Sentences for the operator about anything that hinders this node at the broker although it is connected.
   */
  get warnings(): readonly string[] {
    const { trouble } = this.backlog.status();
    const fetching = trouble === null ? [] : [`this node cannot consume its queue, and fetches instead: ${trouble}`];
    return [...this.control.warnings, ...fetching];
  }

  /**
   * Sends a message to one queue. Returns false if the message was dropped, in which case the protocol
   * repeats it.
   * @param queue the name of the queue, or null for the master's lock queue
   */
  sendTo(queue: string | null, message: WireMessage): boolean {
    // A node that stops tells the master that it leaves, and then closes this adapter. A later message, such
    // as the ack of a slow write, would make the master think that the node is back.
    if (this.isClosed) return false;
    const to = queue ?? this.options.topology.repliesQueue;
    return this.control.sendTo(to, withAnswerQueue(message, this.answers.name));
  }

  /**
   * Sends a message to every connected node. Returns false if it was dropped, in which case the protocol
   * repeats it.
   */
  broadcast(message: Broadcast): boolean {
    return this.control.broadcast(withAnswerQueue(message, this.answers.name));
  }

  /**
   * Consumes the entries queue, in this session and all later ones, until `stopEntries` is called or
   * `entriesMissing` is reported. A repeated call changes nothing.
   */
  consumeEntries(): void {
    this.entries.start();
  }

  /**
   * Stops consuming the entries queue, to which the unsettled deliveries return. Resolves when the broker has
   * closed the channel, or after a second at most.
   */
  stopEntries(): Promise<void> {
    return this.entries.stop();
  }

  /**
   * Acknowledges a delivery to the broker. Does nothing if its channel is closed or it is already settled.
   */
  settle(handle: DeliveryHandle): void {
    handle.settle();
  }

  /**
   * Returns a delivery to the queue. The broker redelivers it at once, so a caller that keeps failing must
   * back off before this call, or it would spin. Does nothing if the channel is closed or the delivery is
   * already settled.
   */
  requeue(handle: DeliveryHandle): void {
    handle.requeue();
  }

  /**
   * Sends the buffered messages, ends the session, and reconnects only after a backoff. That leaves the node
   * id to another process for a while.
   */
  withdraw(): Promise<void> {
    return this.control.withdraw();
  }

  /** Resets the backoff of `withdraw`. */
  forgetWithdrawals(): void {
    this.control.forgetWithdrawals();
  }

  private takeControl(message: WireMessage, delivery: ConsumeMessage): void {
    if (message.type === 'entries') this.options.tracing?.arrive(delivery.properties.headers);
    this.events.control(message, replyToOf(delivery));
  }

  private takeAnswer(queue: string, delivery: ConsumeMessage): void {
    if (this.isClosed) return;
    const read = readWire(queue, delivery);
    if ('message' in read) return this.takeControl(read.message, delivery);
    this.malformed += 1;
    this.events.malformed(read.malformed);
  }

  private takeEntries(delivery: ConsumeMessage, handle: DeliveryHandle): void {
    const { topology, node, tracing } = this.options;
    // A probe is an empty message whose sender only tests whether this queue is alive (shared/amqp/probe.ts).
    if (delivery.properties.type === PROBE_TYPE) return handle.settle();
    if (delivery.fields.redelivered) this.redelivered += 1;
    const read = readWire(topology.entriesQueue(node), delivery);
    if ('malformed' in read) {
      this.malformed += 1;
      this.events.malformed(read.malformed);
      return handle.settle();
    }
    tracing?.arrive(delivery.properties.headers);
    this.events.delivery(read.message, handle);
  }
}
