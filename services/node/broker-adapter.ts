/**
 * Implements the part of the broker adapter that both roles share.
 *
 * Each session declares and consumes one exclusive queue, the adapter's *own queue*. The queue is both a lock
 * and the address for answers. Messages that the protocol repeats are sent through an outbox, which may drop
 * them.
 *
 * - Deliveries that arrive before the `up` event are held until then, so the owner sees no message before
 *   `up`.
 * - Messages that cannot be parsed are counted, reported and dropped.
 * - A callback that throws means that an invariant of the owner is broken. It does not end the session.
 */

import type { ConsumeMessage } from 'amqplib/callback_api';
import type { Logger } from 'pino';
import { BrokerAddresses } from '#amqp/addresses';
import type { AmqpConnection } from '#amqp/connection';
import { AmqpError, describeUrl } from '#amqp/error';
import { AmqpLink, type LinkOptions, type LinkStatus } from '#amqp/link';
import { Outbox } from '#amqp/outbox';
import { losesProbe, PROBE_TYPE, SELF_PROBE } from '#amqp/probe';
import { type AmqpSession, pause } from '#amqp/session';
import type { Trace, TraceLevel } from '#amqp/trace';
import { bodyOf, type Envelope, type Malformed, propertiesOf, readWire } from '#amqp/wire';
import { logEvent } from '#process/logger';
import { missedHeartbeatsMs, type NodeSettings } from '#process/node-settings';
import type { LogEvent } from '#protocol/log-events';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { type Topology, topologyOf } from '#protocol/topology';
import type { WireMessage } from '#protocol/wire/messages';
import { BatchSizes, type SizeEvents } from './batch-sizes';

export interface AdapterOptions {
  readonly brokers: BrokerAddresses;
  /** The file with the CA certificates for the broker. Without one, those of Node.js apply. */
  readonly caFile?: string | null;
  /** The AMQP heartbeat, in seconds. */
  readonly heartbeatS: number;
  /** The number of AMQP connections in a session. */
  readonly connections: 1 | 2;
  readonly topology: Topology;
  readonly node: string;
  /**
   * The time without a message from any other node after which the brokers are probed. It grows like a
   * backoff each time the node moves to another broker and still hears nobody.
   */
  readonly silence: RetryPolicy;
}

/**
 * The minimum is longer than a change of master takes, so that a failover does not start a probe. With the
 * jitter, a node leaves a broker that is cut off from its cluster after 15 to 30 s.
 */
const SILENCE: RetryPolicy = { delayMsMin: 30_000, delayMsMax: 600_000 };

/**
 * The events of a broker adapter. No callback may block. `down` follows each `up`, unless `close` was called.
 */
export interface AdapterEvents extends SizeEvents {
  /**
   * Another process holds the exclusive queue. The event is not repeated until this adapter has been up
   * again.
   */
  locked(): void;
  /** The session has ended, and with it the exclusive queue. */
  down(error: AmqpError): void;
  /** The broker blocks publishers for this reason. Null means that it has unblocked them. */
  blockedChanged(reason: string | null): void;
  /**
   * The broker gives this node no session, for this reason in its own words. Null means that the trouble is
   * over.
   */
  troubleChanged(reason: string | null): void;
  /** A delivery was dropped because it is not a valid wire message. */
  malformed(what: Malformed): void;
  /** One of these callbacks has thrown, so an invariant of the owner is broken. */
  callbackThrew(error: unknown): void;
}

export interface AdapterStatus extends LinkStatus {
  /** Another process has the exclusive queue. */
  readonly lockedOut: boolean;
  /**
   * The number of outgoing messages dropped since the start, because the buffer was full or the session was
   * blocked or missing.
   */
  readonly dropped: number;
  /** The number of deliveries since the start that could not be parsed. */
  readonly malformed: number;
}

/** The shared part of a role's broker adapter. `Ready` is the result of setting up a session. */
export abstract class BrokerAdapter<Ready, Options extends AdapterOptions, Events extends AdapterEvents> {
  protected readonly outbox = new Outbox();
  protected readonly link: AmqpLink<Ready>;
  /** Learns the broker's size limit for one message, and keeps batches within that limit. */
  readonly sizes: BatchSizes;
  private lockedOut = false;
  private malformed = 0;
  /** The exclusive queue is not taken before this time, in milliseconds of the monotonic clock. */
  private restsUntilMs = 0;
  /**
   * The time at which the present silence began, in milliseconds of the monotonic clock. A message from
   * another node resets it, and so do a new session and the start or end of a broker alarm.
   */
  private heardAtMs = 0;
  /** The number of consecutive brokers that were left because no other node was heard. */
  private silentBrokers = 0;
  /** Called when this node's own probe has arrived. */
  private onProbe: () => void = () => undefined;
  /** The few deliveries that arrived before `up`. While this is null, deliveries are passed on at once. */
  private held: ConsumeMessage[] | null = null;

  /**
   * An adapter may have an *anchor*, which is the link of the node's control connection. The adapter then
   * does not choose a broker, but connects to the anchor's. So it leaves two tasks to the anchor's adapter:
   * reporting the broker's alarms, and leaving a silent broker.
   * @param ownQueue the name of the exclusive queue. A session may take a fallback name instead
   * (shared/amqp/exclusive.ts).
   * @param overrides link options that replace or add to those of `options`
   * @param sizes the anchor's batch sizes, which this adapter shares. An adapter without an anchor omits
   * them.
   */
  protected constructor(
    protected readonly options: Options,
    protected readonly events: Events,
    protected ownQueue: string,
    overrides: Partial<Pick<LinkOptions, 'anchor' | 'connections' | 'purpose'>> = {},
    sizes?: BatchSizes,
  ) {
    const { brokers, caFile = null, heartbeatS, connections, node } = options;
    const isAnchored = sizes !== undefined;
    this.sizes = sizes ?? new BatchSizes(events);
    this.link = new AmqpLink<Ready>(
      { brokers, caFile, heartbeatS, connections, node, ...overrides },
      {
        setUp: (session) => {
          if (!isAnchored) this.sizes.attach(session);
          return this.setUp(session);
        },
        up: (ready, session) => {
          this.becomeUp(ready, session);
          if (!isAnchored) this.leaveSilentBroker(session).catch((error: unknown) => events.callbackThrew(error));
        },
        down: (error) => this.becomeDown(error),
        blockedChanged: (reason) => {
          this.heardAtMs = performance.now();
          if (!isAnchored) events.blockedChanged(reason);
        },
        troubleChanged: (reason) => events.troubleChanged(reason),
        quickRetryMs: () => this.quickRetryMs(),
        callbackThrew: (error) => events.callbackThrew(error),
        trace: events.trace,
      },
    );
  }

  /** Starts to connect and to take the exclusive queue. It tries again until `close`. */
  start(): void {
    this.link.start();
  }

  /**
   * Sends the buffered messages and frees the exclusive queue, within two seconds. The only
   * callback that may follow is `blockedChanged(null)`.
   */
  close(): Promise<void> {
    return this.link.close();
  }

  status(): AdapterStatus {
    const { lockedOut, malformed } = this;
    return { ...this.link.status(), lockedOut, dropped: this.outbox.dropped, malformed };
  }

  protected abstract setUp(session: AmqpSession): Promise<Ready>;

  /** Called when `setUp` has succeeded. An implementation must call `reportUp`. */
  protected abstract becomeUp(ready: Ready, session: AmqpSession): void;

  /** Handles a delivery from `queue` that is not a probe. */
  protected abstract take(queue: string, delivery: ConsumeMessage): void;

  /** Returns the delay of the first attempts to reconnect, or null if they back off as usual. */
  protected quickRetryMs(): number | null {
    return null;
  }

  /** Sentences for the operator about problems at the broker that do not end the session. */
  get warnings(): readonly string[] {
    return this.sizes.warning === null ? [] : [this.sizes.warning];
  }

  /** Reports that a problem at the broker keeps this session from its work. Null clears the report. */
  protected tellTrouble(reason: string | null): void {
    this.link.tellTrouble(reason);
  }

  protected becomeDown(error: AmqpError): void {
    this.outbox.detach();
    // If a message was too large, the broker's error names the limit, which later batches must respect.
    this.sizes.limit.noteRefusal(error);
    this.events.down(error);
  }

  /** Calls `tell` to report `up`, then passes on the deliveries that came before. */
  protected reportUp(tell: () => void): void {
    this.lockedOut = false;
    this.call(tell);
    const held = this.held ?? [];
    this.held = null;
    for (const delivery of held) this.call(() => this.receive(this.ownQueue, delivery));
  }

  /** Logs and reports that another process holds the exclusive queue, unless that is known already. */
  protected becomeLockedOut(level: TraceLevel, event: LogEvent, queue: string): void {
    if (this.lockedOut) return;
    this.lockedOut = true;
    this.events.trace(level, event, { queue });
    this.call(() => this.events.locked());
  }

  /** Does not take the exclusive queue for `delayMs`, so that another process can. */
  protected restFor(delayMs: number): void {
    this.restsUntilMs = performance.now() + delayMs;
  }

  /** Waits until the delay of `restFor` is over, or the session ends. */
  protected async rest(session: AmqpSession): Promise<void> {
    const restMs = this.restsUntilMs - performance.now();
    if (restMs > 0) await pause(restMs, session.signal);
  }

  protected async consumeOwnQueue(session: AmqpSession, purpose: string): Promise<void> {
    const queue = this.ownQueue;
    const channel = await session.openEssential('consume', purpose);
    this.held = [];
    await channel.consume(queue, {
      noAck: true,
      onMessage: (delivery) => (this.held === null ? this.receive(queue, delivery) : this.held.push(delivery)),
      onCancel: () => session.end(cancelled(queue)),
      onThrow: (error) => this.events.callbackThrew(error),
    });
  }

  protected receive(queue: string, delivery: ConsumeMessage): void {
    const { type, correlationId } = delivery.properties;
    // A probe is an empty test message, and does not end a silence. Only the probe that `findUnlinkedBroker`
    // sends to this node's own queue is awaited here.
    if (type === PROBE_TYPE) return correlationId === SELF_PROBE ? this.onProbe() : undefined;
    this.heardAtMs = performance.now();
    this.silentBrokers = 0;
    this.take(queue, delivery);
  }

  /**
   * Returns whether this node has work that needs no other node. It then keeps its broker, however long it
   * hears nobody.
   */
  protected worksAlone(): boolean {
    return false;
  }

  /**
   * Ends the session if its broker is cut off from the other brokers, so that the link tries the next one.
   * Runs for as long as the session lasts.
   *
   * A long silence only raises the suspicion, because the other nodes may simply be stopped. A lost probe
   * confirms it.
   */
  private async leaveSilentBroker(session: AmqpSession): Promise<void> {
    const { silence } = this.options;
    const silentMsMax = retryDelayMs(silence, this.silentBrokers + 1, Math.random());
    // A broker that blocks publishers silences all nodes, and would give none of them a new session.
    const isSuspect = (): boolean =>
      performance.now() - this.heardAtMs >= silentMsMax && !session.publish.isBlocked && !this.worksAlone();
    this.heardAtMs = performance.now();
    while (session.isOpen) {
      const leftMs = this.heardAtMs + silentMsMax - performance.now();
      await pause(leftMs > 0 ? leftMs : silentMsMax, session.signal);
      const url = session.isOpen && isSuspect() ? await this.findUnlinkedBroker(session) : null;
      if (url === null || !isSuspect()) continue;
      this.silentBrokers += 1;
      session.end(unheard(silentMsMax, url));
    }
  }

  /**
   * Sends a probe to this node's own queue through each broker address, on a separate connection. The present
   * address is included, because it may be a load balancer.
   * @returns an address that accepts a connection but does not deliver the probe, or null if there is none
   */
  private async findUnlinkedBroker(session: AmqpSession): Promise<string | null> {
    for (const url of this.options.brokers.all) {
      const arrival = new AbortController();
      this.onProbe = () => arrival.abort();
      const dial = (): Promise<AmqpConnection> => this.link.dial(url, 'probe');
      if (await losesProbe(dial, this.ownQueue, AbortSignal.any([arrival.signal, session.signal]))) return url;
    }
    return null;
  }

  /** Parses a delivery. If it is not a wire message, reports that and returns null. */
  protected read(queue: string, delivery: ConsumeMessage): WireMessage | null {
    const read = readWire(queue, delivery);
    if ('message' in read) return read.message;
    this.malformed += 1;
    this.call(() => this.events.malformed(read.malformed));
    return null;
  }

  /**
   * Sends a message through the outbox. A batch is shortened to the records that fit into one AMQP message.
   * @param expiresMs the time for which the message may wait in a queue, or null for no limit
   * @returns false if the message was dropped, in which case the protocol repeats it
   */
  protected post(
    to: { readonly exchange: string; readonly routingKey: string },
    message: WireMessage,
    expiresMs: number | null,
    replyTo: string = this.ownQueue,
  ): boolean {
    const fitting = message.type === 'entries' ? this.sizes.fitted(message) : message;
    if (fitting === null) return false;
    const headers = this.headersOf(fitting);
    const properties = propertiesOf(fitting, { ...this.envelope({ persistent: false, expiresMs, headers }), replyTo });
    return this.outbox.send({ ...to, body: bodyOf(fitting), properties });
  }

  /** Returns the AMQP headers for a message that this node posts, or undefined if it needs none. */
  protected headersOf(_message: WireMessage): Envelope['headers'] {
    return undefined;
  }

  protected envelope(kind: Pick<Envelope, 'persistent' | 'expiresMs' | 'headers'>): Envelope {
    return { node: this.options.node, replyTo: this.ownQueue, ...kind };
  }

  protected call(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.events.callbackThrew(error);
    }
  }
}

function unheard(silentMs: number, url: string): AmqpError {
  const message = `no other node was heard for ${Math.round(silentMs / 1000)} s, and messages sent through ${describeUrl(url)} do not reach this broker`;
  return new AmqpError(message, { code: 'timeout', blastRadius: 'connection' });
}

function cancelled(queue: string): AmqpError {
  return new AmqpError(`the consumer of ${queue} was cancelled`, { code: 'channel-lost', blastRadius: 'channel' });
}

/** Makes the options of a broker adapter from a node's settings. */
export function adapterOptionsOf(
  settings: NodeSettings,
  brokers = new BrokerAddresses(settings.broker.urls, settings.broker.urlsFile),
): AdapterOptions {
  const { nodeId: node, logName, broker } = settings;
  const delayMsMin = Math.max(SILENCE.delayMsMin, 4 * missedHeartbeatsMs(settings));
  return {
    brokers,
    silence: { delayMsMin, delayMsMax: Math.max(SILENCE.delayMsMax, delayMsMin) },
    caFile: broker.caFile,
    heartbeatS: broker.heartbeatS,
    connections: broker.connections,
    topology: topologyOf(logName),
    node,
  };
}

/** Logs the traces of a broker adapter. */
export function traceTo(logger: Logger): Trace {
  return (level, event, fields) => logEvent(logger, level, event, fields);
}
