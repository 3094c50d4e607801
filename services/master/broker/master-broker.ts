/**
 * Connects a master to the broker: takes the lock, declares the exchanges and the members' queues, publishes
 * batches, and receives the other nodes' messages.
 *
 * The lock is in lock.ts, and the declaring in declarations.ts. Each session (shared/amqp/session.ts) passes
 * through these states:
 *
 *     locked out   Another process has the lock, or may have it. The master retries at least once a second.
 *     declaring    The master has the lock, and declares exchanges, queues and bindings. If an exchange
 *                  exists with other settings, the master reports that and retries.
 *     up           The master works until a connection or an essential channel ends, or until the replies
 *                  queue or an exchange is deleted. The next session then starts over.
 *
 * Without a session, batches are rejected and other messages are dropped. Neither is buffered, because only
 * the caller knows what must still arrive.
 *
 * A promotable node also has a *control connection*, which carries announcements, votes and acks. Such a node
 * can therefore lead while the master's session is down. The control connection is the session's *anchor*:
 * the session uses the same broker, and ends when the control connection ends (shared/amqp/link.ts).
 *
 * Fetched records use the master's session as soon as it is connected, because they would delay the
 * announcements and acks on the control connection. The master sends such records to members, and receives
 * them when it repairs its own log.
 */
import { once } from 'node:events';
import type { ConsumeMessage } from 'amqplib/callback_api';
import { AmqpError, amqpErrorOf } from '#amqp/error';
import type { LinkOptions } from '#amqp/link';
import type { AmqpSession } from '#amqp/session';
import { bodyOf, type Envelope, replyToOf, sentAtOf } from '#amqp/wire';
import { type AdapterEvents, type AdapterOptions, type AdapterStatus, BrokerAdapter } from '#node/broker-adapter';
import { AnswerQueue } from '#node/control/answer-queue';
import type { PromotableLink } from '#node/control/promotable-link';
import { SharedHomes } from '#node/control/shared-homes';
import { type Broadcast, type EntriesMessage, type WireMessage, withAnswerQueue } from '#protocol/wire/messages';
import type { MasterTracing } from '../tracing';
import { type DeclarationOptions, Declarations } from './declarations';
import { acquireLock, isLockHeld, YIELD_MS, YIELD_TO_OTHERS_MS } from './lock';
import type { EntriesPublisher } from './publisher';
import { type SessionWork, WorkLink } from './session-work';
import { HeardStandbys, StandbyListener } from './standby-listener';
import { MasterTopology, type MemberQueueSettings } from './topology';

export interface MasterBrokerOptions extends AdapterOptions, MemberQueueSettings, DeclarationOptions {
  /** The control connection of a promotable node, or undefined if the node's role is fixed. */
  readonly control?: PromotableLink | undefined;
  /**
   * Returns true while this master can work without hearing other nodes. A node that hears nobody normally
   * suspects its broker and may switch to another, but such a master stays.
   */
  readonly worksAlone: () => boolean;
  /**
   * The time after which the broker drops an undelivered broadcast, in milliseconds. It is a few heartbeat
   * intervals long.
   */
  readonly controlExpiresMs: number;
  /** The source of a batch's trace headers. Without it, entries are not traced. */
  readonly tracing?: Pick<MasterTracing, 'headersOf'> | null;
}

/**
 * The events of a master's broker adapter. The "exclusive queue" of `AdapterEvents` is the lock. When the
 * session goes `down`, its pending batches are rejected.
 */
export interface MasterBrokerEvents extends AdapterEvents {
  /**
   * The master holds the lock and has declared everything. `freshBroker` is true if the entries exchange did
   * not exist before. Messages from the lock's queue are held back until after this event.
   */
  up(state: { readonly freshBroker: boolean }): void;
  /** The control connection has come up or gone down. A master with a fixed role never gets this event. */
  controlChanged(isUp: boolean): void;
  /**
   * A wire message has arrived.
   * @param sentAt the time of sending by the sender's clock, in milliseconds, or null if the message has no
   * timestamp
   * @param mayBeOvertaken true if the master is promotable and the message did not come over its control
   * connection. A message that was sent later may then have arrived first.
   */
  message(message: WireMessage, replyTo: string | null, sentAt: number | null, mayBeOvertaken: boolean): void;
}

/** The result of setting up a session. */
interface Ready {
  readonly freshBroker: boolean;
  readonly publisher: EntriesPublisher;
}

const WITHOUT_SESSION =
  'this master lacks the lock or its queues: members fetch their entries, and any append queue or committed stream waits';
const LOCK_UNDECIDED =
  'this master cannot tell whether another process has the lock, and waits: check the brokers for an alarm';

export class MasterBroker extends BrokerAdapter<Ready, MasterBrokerOptions, MasterBrokerEvents> {
  /** The standby masters that answer this master's announcements. */
  readonly standbys: HeardStandbys;
  /** Warns if a majority of the nodes prefers the same broker, whose loss would interrupt appends. */
  private readonly homes = new SharedHomes(() => this.options.members());
  private readonly topology: MasterTopology;
  private readonly declarations: Declarations;
  /**
   * Receives the leader's announcements while another process has the lock. Only a master with a fixed role
   * uses it, because a promotable node hears them on its control connection.
   */
  private readonly standbyListener: StandbyListener;
  /** The queue in which a promotable master receives the records that it has fetched for a repair. */
  private readonly answers: AnswerQueue;
  /** The current session while it is up, and null otherwise. */
  private active: { readonly session: AmqpSession; readonly publisher: EntriesPublisher } | null = null;
  /** The last attempt to take the lock found no holder, but could not rule out that there is one. */
  private isUndecided = false;
  /** The links of the optional tasks: the append queue and the committed stream (session-work.ts). */
  private readonly works: WorkLink[] = [];
  /** The nodes whose queues have yet to be deleted. Each new session retries the deletion. */
  private readonly leftBehind = new Set<string>();
  /** `close` was called, so this node is no longer a master. The session may still be closing. */
  private isClosed = false;
  private readonly closed = new AbortController();
  /**
   * The session over which a promotable master sends fetched records. It may have ended, or not be up yet.
   */
  private recordsSession: AmqpSession | null = null;

  constructor(options: MasterBrokerOptions, events: MasterBrokerEvents) {
    const { node, topology, control } = options;
    const troubleChanged = (): void => events.troubleChanged(this.status().trouble);
    const linkOptions =
      control === undefined ? {} : { anchor: control, connections: anchoredConnections(options), purpose: 'publish' };
    super(options, { ...events, troubleChanged }, topology.repliesQueue, linkOptions, control?.sizes);
    this.topology = new MasterTopology(topology, options, events.trace);
    this.declarations = new Declarations(this.topology, options, {
      trace: events.trace,
      tellTrouble: (reason) => this.tellTrouble(reason),
    });
    this.standbys = new HeardStandbys(options.controlExpiresMs);
    this.standbyListener = new StandbyListener(topology, node, {
      heard: (delivery) => this.receive(topology.controlQueue(node), delivery),
      threw: (error) => events.callbackThrew(error),
    });
    this.answers = new AnswerQueue(topology.controlQueue(node), {
      delivery: (queue, delivery) => this.take(queue, delivery),
      callbackThrew: (error) => events.callbackThrew(error),
    });
  }

  /** Adds an optional task, which runs whenever this master holds the lock. Must be called before `start`. */
  accompany(work: SessionWork): void {
    const options = { ...this.options, anchor: this.link, connections: anchoredConnections(this.options) };
    this.works.push(new WorkLink(work, options, this.events));
  }

  override start(): void {
    const { events } = this;
    this.options.control?.attach({
      ...events,
      up: () => events.controlChanged(true),
      down: () => events.controlChanged(false),
      message: (message, delivery) => {
        this.homes.record(delivery);
        events.message(message, replyToOf(delivery), sentAtOf(delivery), false);
      },
      // The presence of `leads` tells the control connection that this node has the master's role.
      leads: { worksAlone: () => this.worksAlone(), headersOf: (message) => this.headersOf(message) },
    });
    super.start();
    for (const work of this.works) work.start();
  }

  override async close(): Promise<void> {
    this.isClosed = true;
    this.closed.abort();
    const close = async (): Promise<void> => {
      await Promise.all(this.works.map((work) => work.close()));
      await super.close();
    };
    await (this.options.control?.detach(this.link, close) ?? close());
  }

  override status(): AdapterStatus {
    const own = super.status();
    const control = this.options.control?.status();
    if (control === undefined) return own;
    const { up, lockedOut, trouble, malformed } = own;
    return { ...control, up, lockedOut, trouble: control.trouble ?? trouble, malformed: control.malformed + malformed };
  }

  /**
   * Publishes a batch to every member's queue. Resolves when the broker has confirmed the batch, even if
   * there is no member. While the broker blocks publishers, the promise stays pending.
   *
   * Rejects with an `AmqpError` whose code is `too-large`, `overloaded`, `not-up`, the reason for the
   * channel's end, or one of these:
   *
   * - `nacked`: A queue refused the batch, but the others have it. A queue that keeps refusing is recreated
   *   (renewal.ts).
   * - `returned`: No queue was bound. The queues are bound again before the promise rejects.
   */
  publishEntries(message: EntriesMessage, persistent = true): Promise<void> {
    const { active } = this;
    const { redeclaring } = this.declarations;
    if (active === null) return Promise.reject(notUp());
    if (redeclaring !== null) return redeclaring.then(() => this.publishOn(active, message, persistent));
    return this.publishOn(active, message, persistent);
  }

  /**
   * Declares the entries exchange and the members' queues after a bootstrap. Batches wait for the
   * declaration. Returns false if there is no session or the declaration fails; the next session then
   * declares everything.
   */
  async declareLog(): Promise<boolean> {
    const { active } = this;
    if (active === null) return false;
    try {
      await this.declarations.redeclare(active.session);
      return true;
    } catch (error) {
      active.session.end(amqpErrorOf(error, { what: 'declaring', on: 'channel' }));
      return false;
    }
  }

  private async publishOn(
    { publisher, session }: NonNullable<MasterBroker['active']>,
    message: EntriesMessage,
    persistent: boolean,
  ): Promise<void> {
    if (!session.isOpen) throw notUp();
    const body = bodyOf(message);
    const { limit } = this.sizes;
    // `limit` is what this node has learnt about the broker's `max_message_size`. If that does not decide
    // whether the batch fits, a trial message finds out.
    if (!limit.isKnown(body.length)) await this.sizes.learn(body.length);
    if (body.length > limit.bytesMax) {
      // The caller retries with fewer records. A single record cannot be split, so it is reported.
      const [only, second] = message.records;
      if (only !== undefined && second === undefined) this.sizes.noteTooLarge(only);
      throw new AmqpError(`a batch of ${body.length} bytes`, { code: 'too-large', blastRadius: 'delivery' });
    }
    const mandatory = this.options.members().length > 0;
    const headers = this.headersOf(message);
    const envelope = this.envelope({ persistent, expiresMs: null, headers });
    await publisher.publish({ message, body, envelope, mandatory });
    this.sizes.noteAccepted(body.length);
  }

  /**
   * Sends a message to every connected node. The message expires in a queue after `controlExpiresMs`. Returns
   * false if it was dropped, which the protocol tolerates by repeating it.
   */
  sendControl(message: Broadcast): boolean {
    const { topology, controlExpiresMs, control } = this.options;
    // A fetch names the queue `answers`, so that the fetched records stay off the control connection.
    if (control !== undefined) return control.broadcast(withAnswerQueue(message, this.answers.name));
    return this.post({ exchange: topology.controlExchange, routingKey: '' }, message, controlExpiresMs);
  }

  /**
   * Sends a message to one queue. Returns false if it was dropped, which the protocol tolerates by repeating
   * it.
   */
  sendTo(queue: string, message: WireMessage): boolean {
    const { control } = this.options;
    const usesSession = message.type === 'entries' && this.recordsSession?.isOpen === true;
    if (control !== undefined && !usesSession) return control.sendTo(queue, message);
    return this.post({ exchange: '', routingKey: queue }, message, null);
  }

  /** Finds out whether the broker accepts a message of this size. Resolves early if the role ends. */
  async learnSize(bytes: number): Promise<void> {
    const learnt = new AbortController();
    const learntOrClosed = AbortSignal.any([learnt.signal, this.closed.signal]);
    if (learntOrClosed.aborted) return;
    await Promise.race([this.sizes.learn(bytes), once(learntOrClosed, 'abort')]).finally(() => learnt.abort());
  }

  /**
   * Declares and binds a member's queue. Rejects with an `AmqpError` if the broker refuses, or if the session
   * is not up or ends.
   */
  async ensureMember(node: string): Promise<void> {
    if (this.active === null) throw notUp();
    await this.topology.declareMember(this.active.session, node);
  }

  protected override worksAlone(): boolean {
    return this.options.worksAlone();
  }

  override get warnings(): readonly string[] {
    const works = this.works.flatMap(({ warnings }) => warnings);
    const homes = this.homes.warningsWith(this.options.control?.homeName ?? null);
    const hasOnlyControl = this.active === null && this.options.control?.status().up === true;
    const { connected, blocked } = this.link.status();
    // If the session has a single connection, a resource alarm blocks the attempt to take the lock. That
    // attempt then neither succeeds nor fails.
    const isUndecided = this.active === null && connected && (this.isUndecided || blocked);
    const own = [...(hasOnlyControl ? [WITHOUT_SESSION] : []), ...(isUndecided ? [LOCK_UNDECIDED] : [])];
    return [...super.warnings, ...own, ...this.topology.warnings, ...works, ...homes];
  }

  /**
   * Unbinds and deletes a former member's queue, with its messages. Rejects with an `AmqpError` if the broker
   * refuses, or if the session is not up or ends. The next session then tries again.
   */
  async removeMember(node: string): Promise<void> {
    this.leftBehind.add(node);
    if (this.active === null) throw notUp();
    await this.topology.removeMember(this.active.session, node);
    this.leftBehind.delete(node);
  }

  /**
   * Asks the broker whether this process still holds the lock. Returns true if no session is up, because the
   * process then does not claim to hold the lock.
   */
  async confirmLock(): Promise<boolean> {
    return this.active === null || isLockHeld(this.active.session, this.ownQueue, this.options.control);
  }

  /**
   * Ends the session and leaves the lock free for a while, so that another process can take it.
   * @param isOutnumbered true if members hold another log, and the lock is meant for one of that log's nodes
   */
  yieldLock(isOutnumbered = false): void {
    this.restFor(isOutnumbered ? YIELD_TO_OTHERS_MS : YIELD_MS);
    const reason = 'this master releases the lock temporarily';
    this.active?.session.end(new AmqpError(reason, { code: 'closed', blastRadius: 'connection' }));
  }

  protected override async setUp(session: AmqpSession): Promise<Ready> {
    const isSeparateFromControl = this.options.control !== undefined && !this.link.isBorrowing;
    // Fetched records need no lock, so their path is set up before the wait for it. The *outbox* is the
    // channel on which `post` sends. A node that is limited to one connection borrows the control
    // connection's session, and has no separate path for records.
    if (isSeparateFromControl) {
      await this.outbox.attach(session, 'answers');
      this.recordsSession = session;
      this.sizes.prefer(session);
      this.answers.attach(session);
    }
    await this.waitForLock(session);
    const freshBroker = await this.topology.isFresh(session);
    await this.declarations.declareAll(session);
    const publisher = await this.declarations.openPublisher(session);
    // A master with a fixed role has no control connection, so its announcements use this session.
    if (this.options.control === undefined) await this.outbox.attach(session, 'control');
    await this.consumeOwnQueue(session, 'replies');
    return { freshBroker, publisher };
  }

  /**
   * Returns the trace headers of a batch, which link its entries to the requests that appended them. Fetched
   * batches get them too.
   */
  protected override headersOf(message: WireMessage): Envelope['headers'] {
    return message.type === 'entries' ? this.options.tracing?.headersOf(message.records) : undefined;
  }

  private async waitForLock(session: AmqpSession): Promise<void> {
    // After `yieldLock`, this waits while the lock is left to other processes.
    await this.rest(session);
    const { repliesQueue } = this.options.topology;
    this.ownQueue = await acquireLock(session, repliesQueue, (isUndecided) => {
      if (this.isClosed) return;
      if (isUndecided && !this.isUndecided) this.events.trace('info', 'lock.undecided', { queue: repliesQueue });
      this.isUndecided = isUndecided;
      // A standby's session does not get past this step, so nothing else would clear an earlier failure.
      if (!isUndecided) this.tellTrouble(null);
      this.becomeLockedOut('info', 'lock.waiting', repliesQueue);
      if (this.options.control !== undefined) return;
      this.standbyListener.listen(session).catch((error: unknown) => this.events.callbackThrew(error));
    });
    this.isUndecided = false;
    await this.standbyListener.close();
  }

  /**
   * Handles a delivery from the lock's queue or the standby listener. The base class filters out probes, and
   * passes the rest to `take`.
   */
  protected override receive(queue: string, delivery: ConsumeMessage): void {
    this.standbys.record(delivery);
    super.receive(queue, delivery);
  }

  protected override take(queue: string, delivery: ConsumeMessage): void {
    const message = this.read(queue, delivery);
    if (message === null || this.isClosed) return;
    this.events.message(message, replyToOf(delivery), sentAtOf(delivery), this.options.control !== undefined);
  }

  protected override becomeUp({ freshBroker, publisher }: Ready, session: AmqpSession): void {
    if (this.isClosed) return;
    this.active = { session, publisher };
    this.reportUp(() => this.events.up({ freshBroker }));
    // A promotable master does not need its own member queue while it leads. The next master declares it
    // again.
    if (this.options.control !== undefined) this.leftBehind.add(this.options.node);
    // A removed node may have been added again before its queue was deleted. It then keeps the queue.
    for (const node of this.options.members()) this.leftBehind.delete(node);
    for (const node of this.leftBehind) void this.dropQueue(node);
  }

  protected override becomeDown(error: AmqpError): void {
    this.active = null;
    if (!this.isClosed) super.becomeDown(error);
  }

  /**
   * Deletes a node's queue and ignores errors of the broker. A queue that remains only takes space, up to its
   * size limit.
   */
  private async dropQueue(node: string): Promise<void> {
    try {
      await this.removeMember(node);
    } catch (error) {
      if (error instanceof AmqpError) return;
      this.events.callbackThrew(error);
    }
  }
}

/**
 * Returns the number of connections for a session that has an anchor. A node that is limited to one
 * connection has spent it on the anchor. The result is then 0, which means that the anchor's session is
 * borrowed.
 */
function anchoredConnections({ connections }: AdapterOptions): LinkOptions['connections'] {
  return connections === 1 ? 0 : 1;
}

function notUp(): AmqpError {
  return new AmqpError('there is no session with the broker', { code: 'not-up', blastRadius: 'delivery' });
}
