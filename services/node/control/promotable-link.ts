/**
 * Keeps the control connection of a promotable node. The connection belongs to the process and outlives each
 * role. `role.leads` is defined only while the role is that of a master. A master gets its answers, such as
 * acks, in a *reply queue*. The connection holds that queue beside the inbox in either role, so an election
 * needs no declaration.
 *
 * The link connects to the node's *home broker* first, which is normally the broker on the same host
 * (home-broker.ts). After a switch to another broker, the link returns home when it can. That move can keep
 * the node from voting for seconds, so the link moves only after an announcement of a *working master*: one
 * that is not stalled, not stepping down and not newly elected.
 */
import { randomInt, randomUUID } from 'node:crypto';
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel, QueueOptions } from '#amqp/channel';
import { AmqpError, describeUrl } from '#amqp/error';
import { PROBE_TYPE, probeQueue } from '#amqp/probe';
import { AmqpSession, pause } from '#amqp/session';
import { bodyOf, type Envelope, propertiesOf } from '#amqp/wire';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { Broadcast, WireMessage } from '#protocol/wire/messages';
import { ControlLink } from './control-link';
import { findHomeBroker } from './home-broker';
import { HOME_HEADER, homeNameOf } from './shared-homes';

/**
 * The reply queue is bounded like the inbox. Acks and heartbeats are repeated, so the oldest may be dropped.
 */
const REPLY_QUEUE: QueueOptions = {
  durable: false,
  exclusive: true,
  autoDelete: false,
  arguments: { 'x-max-length-bytes': 64 * 1024 * 1024 },
};
/**
 * The backoff between two attempts to return home. A host's broker is often up some seconds after its node.
 */
const HOME_RETRY: RetryPolicy = { delayMsMin: 2_000, delayMsMax: 10_000 };
/** A node that is at home checks at this interval whether its broker is still its home. */
const AT_HOME_MS = 60_000;
const CLOSE_TIMEOUT_MS = 1_000;

export class PromotableLink extends ControlLink {
  private replyQueue = '';
  private home: string | null = null;
  private starting: Promise<void> | null = null;
  /** The callbacks of `hearsEcho`, by the correlation id of the broadcast that each one waits for. */
  private readonly echoes = new Map<string, () => void>();
  /** The reign that was announced last, and the monotonic time of its first announcement. */
  private announced = { reign: '', sinceMs: 0 };
  /** Called at each announcement of a working master, which may be this node. */
  private onWorkingMaster: () => void = () => undefined;
  /**
   * This node's latest announcement as a master, or null if there is none. `repeatAnnouncement` clears it, so
   * that it is repeated at most once.
   */
  private lastAnnouncement: WireMessage | null = null;
  /** The monotonic time at which the last session ended, or 0 if none has. */
  private disconnectedAtMs = 0;

  override start(): void {
    const { brokers } = this.options;
    this.starting ??= this.findHome().then((home) => {
      brokers.turnTo(home);
      super.start();
    });
  }

  /**
   * Broadcasts a probe, and resolves with true when it has come back. A node whose own broadcast does not
   * return could also have missed a master that leads without the lock. Resolves with false if the outbox
   * drops the probe or the signal aborts.
   */
  async hearsEcho(signal: AbortSignal): Promise<boolean> {
    const correlationId = randomUUID();
    const to = { exchange: this.options.topology.controlExchange, routingKey: '' };
    const properties = { type: PROBE_TYPE, correlationId, expiration: this.options.expiresMs };
    if (!this.outbox.send({ ...to, body: Buffer.alloc(0), properties })) return false;
    const isHeard = await new Promise<boolean>((resolve) => {
      this.echoes.set(correlationId, () => resolve(true));
      signal.addEventListener('abort', () => resolve(false), { once: true });
    });
    this.echoes.delete(correlationId);
    return isHeard;
  }

  /**
   * The name under which other hosts know this node's home broker. It is null while the node uses another
   * broker, or if there are too few brokers to spread the nodes.
   */
  get homeName(): string | null {
    const { current, count } = this.options.brokers;
    return this.home === current ? homeNameOf(current, count) : null;
  }

  override broadcast(message: Broadcast): boolean {
    this.watchMaster(message);
    return super.broadcast(message);
  }

  protected override post(...args: Parameters<ControlLink['post']>): boolean {
    const [, message] = args;
    if (message.type === 'announce') this.lastAnnouncement = message;
    return super.post(...args);
  }

  protected override async setUp(session: AmqpSession): Promise<void> {
    await this.repeatAnnouncement(session);
    await super.setUp(session);
  }

  protected override becomeDown(error: AmqpError): void {
    this.disconnectedAtMs = performance.now();
    super.becomeDown(error);
  }

  protected override read(queue: string, delivery: ConsumeMessage): WireMessage | null {
    const message = super.read(queue, delivery);
    this.watchMaster(message);
    return message;
  }

  /**
   * Adds the home broker's name to each heartbeat. The master warns if a majority of the nodes has the same
   * home broker (shared-homes.ts).
   */
  protected override headersOf(message: WireMessage): Envelope['headers'] {
    const home = message.type === 'heartbeat' ? this.homeName : null;
    return home === null ? super.headersOf(message) : { [HOME_HEADER]: home };
  }

  protected override get replyTo(): string {
    return this.role?.leads === undefined ? this.ownQueue : this.replyQueue;
  }

  /**
   * Declares and binds the inbox. After a reconnection, it first broadcasts a probe.
   *
   * A channel's first message to a queue of a lost broker stalls the channel for up to 7 s. Without the
   * probe, that first message could be a vote. With it, the stall overlaps with the inbox's declaration,
   * which is also slow after a broker is lost.
   */
  protected override async takeInbox(session: AmqpSession, outgoing: AmqpChannel): Promise<void> {
    const { controlExchange } = this.options.topology;
    if (this.disconnectedAtMs > 0) {
      await outgoing.declareFanout(controlExchange);
      outgoing.publish(controlExchange, '', Buffer.alloc(0), { type: PROBE_TYPE, expiration: '0' });
    }
    await super.takeInbox(session, outgoing);
  }

  /** This node may have to become the master before there is one, so it declares the exchange too. */
  protected override async declare(session: AmqpSession): Promise<void> {
    const queue = this.newReplyQueue();
    const channel = await session.openEssential('consume', 'reply queue');
    await channel.declareFanout(this.options.topology.controlExchange);
    await channel.declareQueue(queue, REPLY_QUEUE);
    await channel.consume(queue, {
      noAck: true,
      onMessage: (delivery) => {
        if (this.session === session && this.role?.leads !== undefined) this.receive(queue, delivery);
      },
      onCancel: () => void channel.close(CLOSE_TIMEOUT_MS),
      onThrow: (error) => this.events.callbackThrew(error),
    });
    this.replyQueue = queue;
  }

  protected override receive(queue: string, delivery: ConsumeMessage): void {
    if (delivery.properties.type === PROBE_TYPE) this.echoes.get(String(delivery.properties.correlationId))?.();
    super.receive(queue, delivery);
  }

  protected override becomeUp(ready: undefined, session: AmqpSession): void {
    super.becomeUp(ready, session);
    if (this.options.brokers.count > 1)
      this.returnHome(session).catch((error: unknown) => this.events.callbackThrew(error));
  }

  /**
   * Repeats a master's last announcement after a short disconnection, which restarts the voters' election
   * timers. That must precede the declarations, which can take longer than the disconnection itself. The
   * announcement is repeated only once, so a master that gets no session is still replaced. Nothing is
   * repeated after `disconnectTimeoutMs`, the time after which a disconnected master is replaced.
   */
  private async repeatAnnouncement(session: AmqpSession): Promise<void> {
    const { topology, expiresMs, disconnectTimeoutMs = 0 } = this.options;
    const message = this.role?.leads === undefined ? null : this.lastAnnouncement;
    this.lastAnnouncement = null;
    if (message === null || performance.now() - this.disconnectedAtMs > disconnectTimeoutMs) return;
    const envelope = { ...this.envelope({ persistent: false, expiresMs }), replyTo: this.replyQueue };
    await session.onThrowAwayChannel('announcement', async (channel) =>
      channel.publish(topology.controlExchange, '', bodyOf(message), propertiesOf(message, envelope)),
    );
  }

  /** Returns a new name for a reply queue: the lock's name followed by random digits. */
  private newReplyQueue(): string {
    return `${this.options.topology.repliesQueue}.${randomInt(10 ** 14, 2 ** 48)}`;
  }

  private async findHome(): Promise<string> {
    this.home = await findHomeBroker(this.options.brokers.all, this.home);
    return this.home;
  }

  /**
   * Calls `onWorkingMaster` if the message is the announcement of a working master. A master that names a
   * `successor` is stepping down. A new master does not count for `expiresMs` (a few heartbeat intervals),
   * because it may need this node to commit its epoch.
   */
  private watchMaster(message: WireMessage | null): void {
    if (message?.type !== 'announce' || message.stalled === true || message.successor !== undefined) return;
    const now = performance.now();
    if (message.reign !== this.announced.reign) this.announced = { reign: message.reign, sinceMs: now };
    if (now - this.announced.sinceMs >= this.options.expiresMs) this.onWorkingMaster();
  }

  /**
   * Resolves with whether a working master announces itself within `expiresMs`. An earlier announcement does
   * not count, because the master may have failed since.
   */
  private hearsWorkingMaster(signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      this.onWorkingMaster = () => resolve(true);
      void pause(this.options.expiresMs, signal).then(() => resolve(false));
    });
  }

  /**
   * Closes the session as soon as the node can safely move to its home broker. Runs for as long as the
   * session lasts.
   */
  private async returnHome(session: AmqpSession): Promise<void> {
    const { brokers } = this.options;
    let isHome = false;
    for (let attempt = 1; ; attempt += 1) {
      await pause(isHome ? AT_HOME_MS : retryDelayMs(HOME_RETRY, attempt, Math.random()), session.signal);
      if (!session.isOpen) return;
      const home = await this.findHome();
      isHome = home === brokers.current;
      if (isHome || !(await this.isUsable(home))) continue;
      if (!(await this.hearsWorkingMaster(session.signal)) || !session.isOpen) continue;
      this.events.trace('info', 'broker.returning-home', { url: describeUrl(home) });
      brokers.turnTo(home);
      return session.close(CLOSE_TIMEOUT_MS);
    }
  }

  /** Resolves with whether the broker at `url` accepts declarations and reaches the broker that is in use. */
  private async isUsable(url: string): Promise<boolean> {
    let trial: AmqpSession | null = null;
    try {
      const connection = await this.link.dial(url, 'home');
      trial = new AmqpSession(connection, connection);
      await trial.onThrowAwayChannel('home', (channel) => channel.declareQueue(this.newReplyQueue(), REPLY_QUEUE));
      return (await probeQueue(trial, this.ownQueue)) === 'alive';
    } catch (error) {
      if (error instanceof AmqpError) return false;
      throw error;
    } finally {
      await trial?.close(CLOSE_TIMEOUT_MS);
    }
  }
}
