/**
 * Implements the part of the broker adapter that both roles share. A session takes one exclusive queue, which
 * is the adapter's lock and its address for answers, and consumes it. Messages that the protocol repeats are
 * sent through an outbox.
 *
 * Deliveries that come before `up` are kept until then, so that no message comes before it.
 * Messages that cannot be read are counted, reported and dropped. A callback that throws is a
 * broken invariant of the owner; it does not end the session.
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

/** The settings of a broker adapter. */
export interface AdapterOptions {
  readonly brokers: BrokerAddresses;
  /** File with the authorities of the broker's certificate; left out: those that Node knows. */
  readonly caFile?: string | null;
  /** AMQP heartbeat in seconds. */
  readonly heartbeatS: number;
  readonly connections: 1 | 2;
  readonly topology: Topology;
  readonly node: string;
  /**
   * How long no other node may be heard before the broker is probed. The limit grows with each broker
   * that was left in vain.
   */
  readonly silence: RetryPolicy;
}

/** Longer than a change of master takes. */
const SILENCE: RetryPolicy = { delayMsMin: 30_000, delayMsMax: 600_000 };

/**
 * The events of a broker adapter. No callback may block. `down` follows each `up`, unless `close` was called.
 */
export interface AdapterEvents extends SizeEvents {
  /** Another process has the exclusive queue. Called once until this adapter was up again. */
  locked(): void;
  /** The session has ended, and with it the exclusive queue. */
  down(error: AmqpError): void;
  /** The broker blocks publishers for this reason; null: no longer. */
  blockedChanged(reason: string | null): void;
  /** Why the broker gives this node no session, in its words; null: it does. */
  troubleChanged(reason: string | null): void;
  /** Something that is not a wire message was dropped. */
  malformed(what: Malformed): void;
  /** One of these callbacks threw: a broken invariant of the owner. */
  callbackThrew(error: unknown): void;
}

/** The status of a broker adapter. */
export interface AdapterStatus extends LinkStatus {
  /** Another process has the exclusive queue. */
  readonly lockedOut: boolean;
  /** Messages dropped since the start: the buffer was full, or the session blocked or missing. */
  readonly dropped: number;
  /** Messages since the start that could not be read. */
  readonly malformed: number;
}

/** The shared part of a role's broker adapter. `Ready`: the result of setting up a session. */
export abstract class BrokerAdapter<Ready, Options extends AdapterOptions, Events extends AdapterEvents> {
  protected readonly outbox = new Outbox();
  protected readonly link: AmqpLink<Ready>;
  /** What the broker takes in one message, as it turns out. */
  readonly sizes: BatchSizes;
  private lockedOut = false;
  private malformed = 0;
  /** Time until which the exclusive queue is not taken, in monotonic milliseconds. */
  private restsUntilMs = 0;
  /** When a message of another node came last, or could first come, by the monotonic clock. */
  private heardAtMs = 0;
  /** Brokers in a row that were left because no other node was heard. */
  private silentBrokers = 0;
  /** Called when this node's own probe has arrived. */
  private onProbe: () => void = () => undefined;
  /** Deliveries that came before `up`, a few at most. Null: deliveries are passed on at once. */
  private held: ConsumeMessage[] | null = null;

  /**
   * @param ownQueue name of the exclusive queue; a session may replace it
   * @param shape how its sessions differ from those of `options`
   * @param sizes the batch sizes of this adapter's anchor; omitted if the adapter has no anchor
   */
  protected constructor(
    protected readonly options: Options,
    protected readonly events: Events,
    protected ownQueue: string,
    shape: Partial<Pick<LinkOptions, 'anchor' | 'connections' | 'purpose'>> = {},
    sizes?: BatchSizes,
  ) {
    const { brokers, caFile = null, heartbeatS, connections, node } = options;
    const isAnchored = sizes !== undefined;
    this.sizes = sizes ?? new BatchSizes(events);
    this.link = new AmqpLink<Ready>(
      { brokers, caFile, heartbeatS, connections, node, ...shape },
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

  /** Must call `reportUp`. */
  protected abstract becomeUp(ready: Ready, session: AmqpSession): void;

  /** Takes a delivery of another process from `queue`. */
  protected abstract take(queue: string, delivery: ConsumeMessage): void;

  /** As in `LinkRole`. */
  protected quickRetryMs(): number | null {
    return null;
  }

  /** Things that keep the broker from its work although the session lives, for people. */
  get warnings(): readonly string[] {
    return this.sizes.warning === null ? [] : [this.sizes.warning];
  }

  /** Something of the broker's keeps this session from its work; null: nothing does. */
  protected tellTrouble(reason: string | null): void {
    this.link.tellTrouble(reason);
  }

  protected becomeDown(error: AmqpError): void {
    this.outbox.detach();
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

  /** Another process has the exclusive queue. */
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
    if (type === PROBE_TYPE) return correlationId === SELF_PROBE ? this.onProbe() : undefined;
    this.heardAtMs = performance.now();
    this.silentBrokers = 0;
    this.take(queue, delivery);
  }

  /** Has this node work that needs no other node? Then it stays with its broker. */
  protected worksAlone(): boolean {
    return false;
  }

  /**
   * Ends the session, and so goes on to the next broker, when this one is cut off from the others. Long
   * silence only raises the suspicion, because the other nodes may be stopped. A broker that blocks
   * publishers silences all nodes, and gives none a new session. Runs as long as the session.
   */
  private async leaveSilentBroker(session: AmqpSession): Promise<void> {
    const { silence } = this.options;
    const silentMsMax = retryDelayMs(silence, this.silentBrokers + 1, Math.random());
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
   * Sends a probe to this node's own queue through each address, on a connection of its own. The present
   * address is among them, because it may be a load balancer.
   * @returns an address that takes a connection and does not deliver the probe; null: there is none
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

  /** Reads a wire message. @returns null when it is none, which was reported */
  protected read(queue: string, delivery: ConsumeMessage): WireMessage | null {
    const read = readWire(queue, delivery);
    if ('message' in read) return read.message;
    this.malformed += 1;
    this.call(() => this.events.malformed(read.malformed));
    return null;
  }

  /**
   * False: dropped, and repeated by the protocol. `expiresMs` null: the message may wait in a queue
   * for ever. Of a batch it sends as many records as the broker takes in one message.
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

  /** The AMQP headers of a message that this node posts; undefined: none. */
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
