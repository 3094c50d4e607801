/**
 * Keeps a node's control connection, which holds its inbox and its outbox. The *inbox* is an exclusive queue
 * that is named after the node id, so holding it also proves that no other process runs under that id. The
 * *outbox* publishes without confirms (shared/amqp/outbox.ts). The connection carries every wire message
 * except records, which use the role's own connections if it has any.
 *
 * A session is in one of these states:
 *
 * - *Locked out*: Another process holds the inbox. The session retries about once a second.
 * - *Unbound*: The session holds the inbox, but no master has declared the control exchange yet. It retries
 *   about once a second.
 * - *Up*: The inbox is bound and consumed. A new session follows if the connection or an essential channel
 *   ends, or if a queue is deleted.
 * - *Resting*: The node has heard the master of another log, and has ended its session (`withdraw`). The next
 *   session waits before it takes the inbox, so that another process can use the node id. The wait grows
 *   with each consecutive withdrawal, up to a limit.
 *
 * A session that is up declares nothing, because a declaration waits for seconds after a broker is lost. It
 * only renews the inbox's binding, every few seconds while no broadcast arrives. The control exchange may
 * have been deleted and declared again, which drops its bindings without notice.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel, QueueOptions } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { LockedError, probeExclusive, takeExclusive } from '#amqp/exclusive';
import { type AmqpLink, type Anchor, type AnchorSession, QUICK_RETRIES } from '#amqp/link';
import { probeQueue } from '#amqp/probe';
import { type AmqpSession, pause } from '#amqp/session';
import type { Envelope } from '#amqp/wire';
import { type AdapterEvents, type AdapterOptions, BrokerAdapter } from '#node/broker-adapter';
import type { QueueState } from '#protocol/exclusive-names';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { Broadcast, WireMessage } from '#protocol/wire/messages';

export interface ControlOptions extends AdapterOptions {
  /** The time for which a broadcast or a heartbeat may wait in a queue. It is a few heartbeat intervals. */
  readonly expiresMs: number;
  /** An inbox that got no broadcast for this long is bound again, in milliseconds. */
  readonly controlSilenceMs: number;
  /**
   * A master that stays disconnected for this time is replaced. The field is absent if the roles are fixed.
   */
  readonly disconnectTimeoutMs?: number;
}

/**
 * The callbacks of the role that uses the control connection. In these events, the exclusive queue is the
 * inbox.
 */
export interface ControlRole extends Omit<AdapterEvents, 'trace' | 'callbackThrew'> {
  /** The inbox is bound and consumed. No message comes before this. */
  up(): void;
  message(message: WireMessage, delivery: ConsumeMessage): void;
  /**
   * The callbacks that only a master has. While they are present, a promotable node asks for answers in a
   * separate queue of its own instead of the inbox (promotable-link.ts).
   */
  readonly leads?: {
    /**
     * A node that hears no other node for long suspects that its broker is cut off, and may switch to another
     * broker. Returns true if the master should stay regardless, because it can still commit or an operator
     * waits for a force.
     */
    worksAlone(): boolean;
    headersOf(message: WireMessage): Envelope['headers'];
  };
}

/** The callbacks that belong to the process, whatever its role. */
export type ControlHost = Pick<AdapterEvents, 'trace' | 'callbackThrew'>;

/**
 * The inbox is bounded, because its process may be stopped in a debugger. An overflow does no harm:
 * announcements repeat, and records that were lost are fetched again.
 */
export const INBOX: QueueOptions = {
  durable: false,
  exclusive: true,
  autoDelete: true,
  arguments: { 'x-max-length-bytes': 64 * 1024 * 1024 },
};
const LOCK_RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 1000 };
/**
 * The backoff after a withdrawal. A node withdraws when it hears the master of another log, and reconnects
 * after the backoff to see whether its own master has returned.
 */
const WITHDRAWN: RetryPolicy = { delayMsMin: 1_000, delayMsMax: 15_000 };
const CLOSE_TIMEOUT_MS = 1_000;

/** The control connection of a secondary with a fixed role. A promotable node extends it. */
export class ControlLink extends BrokerAdapter<void, ControlOptions, AdapterEvents> implements Anchor {
  /** The session that is up, or null. */
  protected session: AmqpSession | null = null;
  /**
   * Holds the present role. It is a separate object because the constructor needs it before `super`, where
   * `this` is not available.
   */
  private readonly slot: { role: ControlRole | null };
  /** Resolves when the sessions of all former roles are closed. */
  private retiring: Promise<unknown> = Promise.resolve();
  private waitsForExchange = false;
  private broadcastAtMs = 0;
  /** The number of consecutive withdrawals. */
  private withdrawals = 0;

  constructor(options: ControlOptions, host: ControlHost) {
    const slot: ControlLink['slot'] = { role: null };
    const events: AdapterEvents = {
      ...host,
      locked: () => slot.role?.locked(),
      down: (error) => slot.role?.down(error),
      blockedChanged: (reason) => slot.role?.blockedChanged(reason),
      troubleChanged: (reason) => slot.role?.troubleChanged(reason),
      messageLimitChanged: (bytesMax) => slot.role?.messageLimitChanged(bytesMax),
      malformed: (what) => slot.role?.malformed(what),
    };
    super(options, events, options.topology.controlQueue(options.node), { connections: 1, purpose: 'control' });
    this.slot = slot;
  }

  protected get role(): ControlRole | null {
    return this.slot.role;
  }

  /** Hands the messages to this role from now on, and tells it the present state. */
  attach(role: ControlRole): void {
    this.slot.role = role;
    const { lockedOut, blocked, trouble } = this.status();
    if (this.sizes.limit.isLowered) role.messageLimitChanged(this.sizes.limit.bytesMax);
    if (trouble !== null) role.troubleChanged(trouble);
    if (lockedOut) role.locked();
    if (this.session !== null) role.up();
    if (blocked) role.blockedChanged('an alarm that began earlier');
    this.start();
  }

  /**
   * Ends a role, after which messages are dropped until the next role attaches.
   *
   * `close` closes the role's link. If that link has a connection of its own, this method does not wait for
   * `close`, which could be held up by a pending declaration. If the link shares the control connection
   * (`isBorrowing`), this method waits. A master's `close` then ends the control session too.
   */
  async detach(link: Pick<AmqpLink<unknown>, 'isBorrowing'>, close: () => Promise<void>): Promise<void> {
    const { isBorrowing } = link;
    this.slot.role = null;
    this.retiring = Promise.all([this.retiring, close()]).then(() => undefined);
    if (isBorrowing) await this.retiring;
  }

  override async close(): Promise<void> {
    await this.retiring;
    await super.close();
  }

  /**
   * Waits until this link is up, so that a role can open its own session. It first waits for the sessions of
   * former roles to close, because they may hold the lock or the last connection that the broker allows.
   */
  async whenUp(signal: AbortSignal): Promise<AnchorSession | null> {
    await this.retiring;
    return this.link.whenUp(signal);
  }

  /**
   * Sends a message to one queue. Returns false if the message was dropped, in which case the protocol
   * repeats it.
   */
  sendTo(queue: string, message: WireMessage): boolean {
    const expiresMs = message.type === 'heartbeat' ? this.options.expiresMs : null;
    return this.post({ exchange: '', routingKey: queue }, message, expiresMs, this.replyTo);
  }

  /**
   * Sends a message to every connected node. Returns false if the message was dropped, in which case the
   * protocol repeats it.
   */
  broadcast(message: Broadcast): boolean {
    const { topology, expiresMs } = this.options;
    return this.post({ exchange: topology.controlExchange, routingKey: '' }, message, expiresMs, this.replyTo);
  }

  /** Sends what is buffered, ends the session, and leaves the node id to others for a while. */
  async withdraw(): Promise<void> {
    const { session } = this;
    if (session === null) return;
    this.session = null;
    this.withdrawals += 1;
    this.restFor(retryDelayMs(WITHDRAWN, this.withdrawals, Math.random()));
    await session.close(CLOSE_TIMEOUT_MS);
  }

  /** Resets the backoff of `withdraw`. Called when the node follows the master of its own log. */
  forgetWithdrawals(): void {
    this.withdrawals = 0;
  }

  /**
   * Resolves with true if no living master holds the lock of the log, and with false if one does or that is
   * unknown. An error of the broker does not reject.
   */
  async isLockFree(): Promise<boolean> {
    // The lock is the exclusive queue `repliesQueue`. The name comes from its other use: a master with a
    // fixed role receives the members' replies there.
    return (await this.probe(this.options.topology.repliesQueue, probeExclusive)) === 'none';
  }

  /**
   * Asks the broker for the state of a queue. The result is `unknown` without a session, or after an
   * `AmqpError`.
   */
  async probe(queue: string, ask: typeof probeQueue = probeQueue): Promise<QueueState> {
    try {
      return this.session === null ? 'unknown' : await ask(this.session, queue);
    } catch (error) {
      if (error instanceof AmqpError) return 'unknown';
      throw error;
    }
  }

  /** The queue in which other nodes answer this node's messages. */
  protected get replyTo(): string {
    return this.ownQueue;
  }

  protected override async setUp(session: AmqpSession): Promise<void> {
    await this.rest(session);
    await this.outbox.attach(session, 'replies', (outgoing) => this.takeInbox(session, outgoing));
    await this.consumeOwnQueue(session, 'control');
  }

  /** Declares and binds the inbox. `_outgoing` is the channel of the outbox. */
  protected async takeInbox(session: AmqpSession, _outgoing: AmqpChannel): Promise<void> {
    const { topology, node } = this.options;
    const retriable = ({ code }: AmqpError): boolean => code === 'locked' || code === 'missing';
    const options = { policy: LOCK_RETRY, retriable, onFailure: (error: AmqpError) => this.becomeWaiting(error) };
    this.ownQueue = await session.retry('control queue', options, () =>
      takeExclusive(session, topology.controlQueue(node), INBOX),
    );
    await this.declare(session);
    await session.retry('control binding', options, (channel) =>
      channel.bindQueue(this.ownQueue, topology.controlExchange),
    );
  }

  /** Declares what the node needs beside its inbox. With fixed roles the master declares the exchange. */
  protected async declare(_session: AmqpSession): Promise<void> {
    return undefined;
  }

  protected override receive(queue: string, delivery: ConsumeMessage): void {
    const isBroadcast = delivery.fields.exchange === this.options.topology.controlExchange;
    if (isBroadcast) this.broadcastAtMs = performance.now();
    // `super.receive` counts a message as proof that the broker reaches other nodes. This node's own
    // broadcast proves no such thing, so it is dropped.
    if (!isBroadcast || delivery.properties.appId !== this.options.node) super.receive(queue, delivery);
  }

  protected override take(queue: string, delivery: ConsumeMessage): void {
    const message = this.read(queue, delivery);
    if (message !== null) this.role?.message(message, delivery);
  }

  protected override headersOf(message: WireMessage): Envelope['headers'] {
    return this.role?.leads?.headersOf(message);
  }

  /**
   * Returns the longest delay between the first attempts to reconnect, or null for the normal backoff. A
   * promotable master can be replaced once it has been disconnected for `disconnectTimeoutMs`, so the delays
   * of its first `QUICK_RETRIES` attempts add up to that time at most.
   */
  protected override quickRetryMs(): number | null {
    const { disconnectTimeoutMs: timeoutMs } = this.options;
    return this.role?.leads === undefined || timeoutMs === undefined ? null : timeoutMs / QUICK_RETRIES;
  }

  protected override worksAlone(): boolean {
    return this.role?.leads?.worksAlone() ?? false;
  }

  protected override becomeUp(_: undefined, session: AmqpSession): void {
    this.waitsForExchange = false;
    this.session = session;
    this.reportUp(() => this.role?.up());
    this.keepBound(session).catch((error: unknown) => this.events.callbackThrew(error));
  }

  protected override becomeDown(error: AmqpError): void {
    this.session = null;
    super.becomeDown(error);
  }

  private becomeWaiting(error: AmqpError): void {
    const { topology, node } = this.options;
    if (error instanceof LockedError && error.isHeld)
      this.becomeLockedOut('error', 'node.duplicate-id', topology.controlQueue(node));
    if (error.code === 'missing' && !this.waitsForExchange) {
      this.waitsForExchange = true;
      this.events.trace('info', 'broker.no-master-yet', { exchange: topology.controlExchange });
    }
  }

  /**
   * Binds the inbox again whenever no broadcast has arrived for `controlSilenceMs`. Runs for as long as the
   * session lasts.
   */
  private async keepBound(session: AmqpSession): Promise<void> {
    const { topology, controlSilenceMs } = this.options;
    while (session.isOpen) {
      await pause(controlSilenceMs, session.signal);
      // An alarm silences every node, and the broker answers no request on a blocked connection.
      if (!session.isOpen || session.publish.isBlocked) continue;
      if (performance.now() - this.broadcastAtMs < controlSilenceMs) continue;
      try {
        await session.onThrowAwayChannel('control binding', (channel) =>
          channel.bindQueue(this.ownQueue, topology.controlExchange),
        );
      } catch (error) {
        if (!(error instanceof AmqpError)) throw error;
        // If the exchange is missing, the next round retries. A missing inbox needs a new session: brokers
        // can forget the queue during a partition.
        if (error.code === 'missing' && error.message.includes('no queue')) session.end(error);
      }
    }
  }
}

/**
 * Makes the options of a control connection. `missedMs` is the time within which a running node is heard
 * from, even if one heartbeat is lost (`missedHeartbeatsMs`).
 */
export function controlOptionsOf(adapter: AdapterOptions, missedMs: number): ControlOptions {
  return { ...adapter, expiresMs: missedMs, controlSilenceMs: 2 * missedMs };
}
