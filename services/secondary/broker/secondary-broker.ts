/**
 * A secondary's side of the broker: the control connection (services/node/control), and a connection
 * that only consumes its backlog and fetched records. A backlog whose broker is lost can stall that one for seconds; the
 * node then votes and fetches all the same. It also never publishes, so the broker reads its
 * settlements during an alarm.
 *
 * The master alone declares members' queues; a secondary finds its queue or reports that it is missing.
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

/** `ControlOptions`, and what a secondary needs. */
export interface SecondaryBrokerOptions extends ControlOptions {
  /** The control connection of the process. Left out: this role has its own. */
  readonly control?: ControlLink | undefined;
  /** Unsettled deliveries at a time. Default 64. */
  readonly prefetch?: number;
  /** Reads the headers of a batch. Left out or null: nobody traces the entries. */
  readonly tracing?: Pick<SecondaryTracing, 'arrive'> | null;
}

/**
 * The exclusive queue is the control queue of this node id. A callback that throws leaves its
 * delivery unsettled.
 */
export interface SecondaryBrokerEvents extends AdapterEvents {
  /** The control queue is bound and consumed. No message comes before this. */
  up(): void;
  /** From the control exchange, or straight to this node: an answer to its fetch. */
  control(message: WireMessage, replyTo: string | null): void;
  /** From this node's backlog; to be settled or requeued. */
  delivery(message: WireMessage, handle: DeliveryHandle): void;
  /**
   * This node has no queue: it is not a member (yet), or the queue was deleted. Consumption is off
   * until `consumeEntries` is called again.
   */
  entriesMissing(): void;
}

export interface SecondaryBrokerStatus extends AdapterStatus {
  /** The entries queue is being consumed. */
  readonly consuming: boolean;
  /** Since the start: deliveries that the broker marked as delivered before. */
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
    this.backlog = new AmqpLink<void>(
      { ...options, anchor: this.control, connections: options.connections === 1 ? 0 : 1, purpose: 'consume' },
      {
        ...host,
        setUp: async () => undefined,
        up: (_, session) => {
          this.entries.attach(session);
          if (!this.backlog.isBorrowing) this.answers.attach(session);
        },
        down: () => this.entries.detach(),
        blockedChanged: () => undefined,
        troubleChanged: () => undefined,
        trace: (level, event, facts) => events.trace(level === 'info' ? 'debug' : level, event, facts),
      },
    );
  }

  /** Starts to connect. It tries again until `close`. */
  start(): void {
    this.control.attach({ ...this.events, message: (message, delivery) => this.takeControl(message, delivery) });
    this.backlog.start();
  }

  /** Sends the buffered messages, and frees the node id unless the process keeps it. No callback follows. */
  async close(): Promise<void> {
    this.isClosed = true;
    const stopped = this.entries.stop();
    // The next role needs no reconnection, even with one connection.
    await this.control.detach(this.backlog, async () => void (await Promise.all([stopped, this.backlog.leave()])));
    if (this.options.control === undefined) await this.control.close();
  }

  status(): SecondaryBrokerStatus {
    const status = this.control.status();
    const { redelivered, entries } = this;
    return { ...status, malformed: status.malformed + this.malformed, consuming: entries.consuming, redelivered };
  }

  /** Things that keep the broker from its work although the session lives, for people. */
  get warnings(): readonly string[] {
    const { trouble } = this.backlog.status();
    const fetching = trouble === null ? [] : [`this node cannot consume its queue, and fetches instead: ${trouble}`];
    return [...this.control.warnings, ...fetching];
  }

  /**
   * False: dropped, and repeated by the protocol.
   * @param queue null: the one under the lock's name
   */
  sendTo(queue: string | null, message: WireMessage): boolean {
    // The master would take any message after the leave for a sign of life, such as the ack of a write that ends late.
    if (this.isClosed) return false;
    const to = queue ?? this.options.topology.repliesQueue;
    return this.control.sendTo(to, withAnswerQueue(message, this.answers.name));
  }

  /** To every node that is connected. False: dropped, and repeated by the protocol. */
  broadcast(message: Broadcast): boolean {
    return this.control.broadcast(withAnswerQueue(message, this.answers.name));
  }

  /**
   * Consumes this node's backlog, from now on and in every later session, until `stopEntries` or
   * `entriesMissing`. Calling it again while it runs changes nothing.
   */
  consumeEntries(): void {
    this.entries.start();
  }

  /**
   * Consumes nothing any more; what was not settled goes back to the queue. Resolves when the
   * broker agreed, a second at most.
   */
  stopEntries(): Promise<void> {
    return this.entries.stop();
  }

  /**
   * Tells the broker that a delivery is done with. Nothing happens when its channel has gone, or
   * the second time.
   */
  settle(handle: DeliveryHandle): void {
    handle.settle();
  }

  /**
   * Gives a delivery back. The broker hands it out again at once, so a caller that fails again and
   * again spins unless it waits before this call (capped exponential backoff). Nothing happens when
   * its channel has gone, or after it was settled.
   */
  requeue(handle: DeliveryHandle): void {
    handle.requeue();
  }

  /** As `ControlLink.withdraw`. */
  withdraw(): Promise<void> {
    return this.control.withdraw();
  }

  /** As `ControlLink.forgetWithdrawals`. */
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
