/**
 * Connects a master to the broker: takes the lock, declares the master's objects, publishes batches
 * and receives the nodes' messages.
 *
 * States of a session, and how each is left:
 *   *locked out*  another process has the lock, or may have it; retried every second → *declaring*
 *   *declaring*   exchanges, members' queues, bindings; an exchange that exists with other settings is reported and tried again → *up*
 *   *up*          any end of a connection or of an essential channel, the replies queue deleted, an exchange gone → the next session
 * The lock is held from *declaring* on by the consuming connection and goes with it. It only spares
 * quarrels: safety comes from epochs. A publish, a member or a send outside *up* is refused or
 * dropped, never kept for later: what must arrive is known to the caller.
 *
 * A promotable node sends and receives all other wire messages on its control connection, which is this
 * session's anchor. It can then lead before this session is up, and after it has ended. Fetched records
 * leave on this session as soon as it is connected, so that they delay no announcement. Those of a repair
 * arrive on it, so that they delay no ack.
 */
import { once } from 'node:events';
import type { ConsumeMessage } from 'amqplib/callback_api';
import { AmqpError, amqpErrorOf } from '#amqp/error';
import { LockedError, takeExclusive } from '#amqp/exclusive';
import type { LinkOptions } from '#amqp/link';
import { type AmqpSession, pause } from '#amqp/session';
import { bodyOf, type Envelope, replyToOf, sentAtOf } from '#amqp/wire';
import { type AdapterEvents, type AdapterOptions, type AdapterStatus, BrokerAdapter } from '#node/broker-adapter';
import { AnswerQueue } from '#node/control/answer-queue';
import type { PromotableLink } from '#node/control/promotable-link';
import { SharedHomes } from '#node/control/shared-homes';
import { takeLock } from '#protocol/exclusive-names';
import type { RetryPolicy } from '#protocol/retry-policy';
import { type Broadcast, type EntriesMessage, type WireMessage, withAnswerQueue } from '#protocol/wire/messages';
import type { MasterTracing } from '../tracing';
import { EntriesPublisher } from './publisher';
import { QueueRenewal } from './renewal';
import { type SessionWork, WorkLink } from './session-work';
import { HeardStandbys, StandbyListener } from './standby-listener';
import { MasterTopology, type MemberQueueSettings, REPLIES_QUEUE } from './topology';

/** The settings of a master's broker adapter. */
export interface MasterBrokerOptions extends AdapterOptions, MemberQueueSettings {
  /** The members, read at the start of each session and when the queues are repaired. */
  readonly members: () => readonly string[];
  /**
   * The control connection of a promotable node. That node's own queue is of no use while it leads,
   * and the next master declares it. Left out: the role is fixed.
   */
  readonly control?: PromotableLink | undefined;
  /** Does this master hold a log, so that the entries exchange may be declared? Read as above. */
  readonly holdsLog: () => boolean;
  /** Has this master work now that needs no other node? Then it stays with its broker. */
  readonly worksAlone: () => boolean;
  /**
   * Milliseconds for which an announcement or a vote request may wait in a queue: a few heartbeat intervals.
   */
  readonly controlExpiresMs: number;
  /** Adds headers to a batch. Left out or null: nobody traces the entries. */
  readonly tracing?: Pick<MasterTracing, 'headersOf'> | null;
}

/**
 * The events of a master's broker adapter. The exclusive queue is the replies queue, the lock. After `down`
 * the pending batches are rejected too.
 */
export interface MasterBrokerEvents extends AdapterEvents {
  /**
   * The lock is held and everything is declared. `freshBroker`: the entries exchange did not exist.
   * No message comes before this event.
   */
  up(state: { readonly freshBroker: boolean }): void;
  /** The control connection is up, or down. Only with `control`. */
  controlChanged(isUp: boolean): void;
  /**
   * @param sentAt by the sender's clock, in milliseconds; null: it does not say
   * @param mayBeOvertaken it came through the lock's queue, and this master has a reply queue too
   */
  message(message: WireMessage, replyTo: string | null, sentAt: number | null, mayBeOvertaken: boolean): void;
}

interface Ready {
  readonly freshBroker: boolean;
  readonly publisher: EntriesPublisher;
}

const WITHOUT_SESSION =
  'this master lacks the lock or its queues: members fetch their entries, and any append queue or committed stream waits';
const LOCK_UNDECIDED =
  'this master cannot tell whether another process has the lock, and waits: check the brokers for an alarm';

const LOCK_RETRY: RetryPolicy = { delayMsMin: 50, delayMsMax: 1000 };
const REPAIR_RETRY: RetryPolicy = { delayMsMin: 200, delayMsMax: 5000 };
/** Time for which a yielded lock stays free: longer than the longest delay of `LOCK_RETRY`. */
const YIELD_MS = 1500;
/**
 * The same for nodes of another log. Where any of them may lead, they connect again after a pause, and wait
 * for five seconds more, because they have met this master (succession.ts).
 */
const YIELD_TO_OTHERS_MS = 10_000;
/** A broker that answers at all does so sooner, and `npm run force` waits no longer than 5 s for its answer. */
const LOCK_ANSWER_MS = 3000;

/** The broker adapter of a master. */
export class MasterBroker extends BrokerAdapter<Ready, MasterBrokerOptions, MasterBrokerEvents> {
  readonly standbys: HeardStandbys;
  private readonly homes = new SharedHomes(() => this.options.members());
  private readonly topology: MasterTopology;
  private readonly standbyListener: StandbyListener;
  private readonly answers: AnswerQueue;
  private active: { readonly session: AmqpSession; readonly publisher: EntriesPublisher } | null = null;
  private lastMismatch: string | null = null;
  /** The last attempt to take the lock found no holder, and could not rule one out. */
  private isUndecided = false;
  private repairing: Promise<void> | null = null;
  private readonly works: WorkLink[] = [];
  /** Former members whose queues are still to be deleted. */
  private readonly leftBehind = new Set<string>();
  /** The role has ended, and its session may still be closing. */
  private isClosed = false;
  private readonly closed = new AbortController();
  /** The session for fetched records, where the control connection carries the rest. */
  private sending: AmqpSession | null = null;

  constructor(options: MasterBrokerOptions, events: MasterBrokerEvents) {
    const { node, topology, control } = options;
    const troubleChanged = (): void => events.troubleChanged(this.status().trouble);
    const shape = control === undefined ? {} : { anchor: control, connections: spareOf(options), purpose: 'publish' };
    super(options, { ...events, troubleChanged }, topology.repliesQueue, shape, control?.sizes);
    this.topology = new MasterTopology(topology, options, events.trace);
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

  /** Does this work too, whenever the lock is held. Has to be called before `start`. */
  accompany(work: SessionWork): void {
    const options = { ...this.options, anchor: this.link, connections: spareOf(this.options) };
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
   * Publishes a batch to every member's queue. Resolves when the broker has confirmed it, also if
   * there is no member. Rejects with an AmqpError: `nacked` (the other queues have it; one that
   * refuses for seconds is renewed), `returned` (the queues are bound again first),
   * `too-large`, `overloaded`, `not-up`, or the reason of the channel's end. While the broker
   * blocks publishers, the promise stays pending.
   */
  publishEntries(message: EntriesMessage, persistent = true): Promise<void> {
    const { active, repairing } = this;
    if (active === null) return Promise.reject(notUp());
    if (repairing !== null) return repairing.then(() => this.publishOn(active, message, persistent));
    return this.publishOn(active, message, persistent);
  }

  /**
   * Declares the entries exchange and the queues of a bootstrapped log. Batches wait for the declaration.
   * @returns false when the session has ended with an error; the next session declares them
   */
  async declareLog(): Promise<boolean> {
    const { active } = this;
    if (active === null) return false;
    try {
      await this.repair(active.session);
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
    if (!limit.isKnown(body.length)) await this.sizes.learn(body.length);
    if (body.length > limit.bytesMax) {
      // The next try has fewer records, unless it is one already.
      const [only, second] = message.records;
      if (only !== undefined && second === undefined) this.sizes.noteTooLarge(only);
      throw new AmqpError(`a batch of ${body.length} bytes`, { code: 'too-large', blastRadius: 'delivery' });
    }
    const mandatory = this.options.members().length > 0;
    const headers = this.headersOf(message);
    const envelope = this.envelope({ persistent, expiresMs: null, headers });
    await publisher.publish({ message, body, envelope, mandatory });
    this.sizes.noteTaken(body.length);
  }

  /**
   * Sends a message to every node that is connected. It expires in the queue after
   * `controlExpiresMs`.
   * @returns false when it was dropped; the protocol repeats it
   */
  sendControl(message: Broadcast): boolean {
    const { topology, controlExpiresMs, control } = this.options;
    if (control !== undefined) return control.broadcast(withAnswerQueue(message, this.answers.name));
    return this.post({ exchange: topology.controlExchange, routingKey: '' }, message, controlExpiresMs);
  }

  /**
   * Sends a message to one queue.
   * @returns false when it was dropped; the protocol repeats it
   */
  sendTo(queue: string, message: WireMessage): boolean {
    const { control } = this.options;
    const isBulk = message.type === 'entries' && this.sending?.isOpen === true;
    if (control !== undefined && !isBulk) return control.sendTo(queue, message);
    return this.post({ exchange: '', routingKey: queue }, message, null);
  }

  /** As `BatchSizes.learn`, but it resolves at the end of the role at the latest. */
  async learnSize(bytes: number): Promise<void> {
    const learnt = new AbortController();
    const isOver = AbortSignal.any([learnt.signal, this.closed.signal]);
    if (isOver.aborted) return;
    await Promise.race([this.sizes.learn(bytes), once(isOver, 'abort')]).finally(() => learnt.abort());
  }

  /**
   * Declares and binds the queue of a member. Rejects with an AmqpError: `mismatch`, `not-up`, or
   * the reason of the session's end.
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
    const isFetched = this.active === null && this.options.control?.status().up === true;
    const { connected, blocked } = this.link.status();
    // On a single connection, an alarm suspends the attempt before it has an outcome.
    const isUndecided = this.active === null && connected && (this.isUndecided || blocked);
    const own = [...(isFetched ? [WITHOUT_SESSION] : []), ...(isUndecided ? [LOCK_UNDECIDED] : [])];
    return [...super.warnings, ...own, ...this.topology.warnings, ...works, ...homes];
  }

  /**
   * Unbinds and deletes the queue of a former member, with its messages. Rejects with an AmqpError:
   * `not-up`, or the reason of the session's end. The next session then tries again.
   */
  async removeMember(node: string): Promise<void> {
    this.leftBehind.add(node);
    if (this.active === null) throw notUp();
    await this.topology.removeMember(this.active.session, node);
    this.leftBehind.delete(node);
  }

  /**
   * Asks the broker whether this process still holds the lock. A process that was cut off may believe
   * so for as long as its connection seems to live. Resolves with true also without a session: then
   * this process does not believe it. A promotable node must also hear its own broadcast, or it could
   * have missed a master that leads without the lock.
   * @returns false when another process has the lock, nobody has it, or no answer came in time
   */
  async confirmLock(): Promise<boolean> {
    if (this.active === null) return true;
    const { session } = this.active;
    const waits = new AbortController();
    const overdue = pause(LOCK_ANSWER_MS, waits.signal).then(() => false);
    const answer = session
      .onThrowAwayChannel('lock', (channel) => channel.checkQueue(this.ownQueue))
      .then(
        () => true,
        (error: unknown) => {
          session.end(amqpErrorOf(error, { what: 'asking for the lock', on: 'channel' }));
          return false;
        },
      );
    const echo = this.options.control?.hearsEcho(waits.signal) ?? true;
    const isHeld = await Promise.race([Promise.all([answer, echo]).then((all) => all.every(Boolean)), overdue]);
    waits.abort();
    return isHeld;
  }

  /** Ends the session and does not take the lock for a while, so that another process can. */
  yieldLock(isOutnumbered = false): void {
    this.restFor(isOutnumbered ? YIELD_TO_OTHERS_MS : YIELD_MS);
    const reason = 'this master releases the lock temporarily';
    this.active?.session.end(new AmqpError(reason, { code: 'closed', blastRadius: 'connection' }));
  }

  protected override async setUp(session: AmqpSession): Promise<Ready> {
    if (this.options.control !== undefined && !this.link.isBorrowing) {
      await this.outbox.attach(session, 'answers');
      this.sending = session;
      this.sizes.prefer(session);
      this.answers.attach(session);
    }
    await this.takeLock(session);
    const freshBroker = await this.topology.isFresh(session);
    await this.declareAll(session);
    const entries = await session.openEssential('publish', 'entries', { confirm: true });
    const exchange = this.options.topology.entriesExchange;
    const renewal = new QueueRenewal(
      session,
      () => this.memberQueues(),
      (queue) => this.renewQueue(session, queue),
    );
    const publisher = new EntriesPublisher(entries, exchange, {
      bindAgain: () => this.repair(session),
      noteConfirmed: () => renewal.noteConfirmed(),
      noteWaiting: (oldest, how) => renewal.noteWaiting(oldest, how),
      noteRefused: (batch) => renewal.noteRefused(batch),
    });
    if (this.options.control === undefined) await this.outbox.attach(session, 'control');
    await this.consumeOwnQueue(session, 'replies');
    return { freshBroker, publisher };
  }

  /** Entries name the requests that appended them, also when a node has fetched them. */
  protected override headersOf(message: WireMessage): Envelope['headers'] {
    return message.type === 'entries' ? this.options.tracing?.headersOf(message.records) : undefined;
  }

  private async takeLock(session: AmqpSession): Promise<void> {
    await this.rest(session);
    const { repliesQueue } = this.options.topology;
    const retriable = (error: AmqpError) => error.code === 'locked';
    const onFailure = (error: AmqpError) => {
      if (this.isClosed) return;
      const isUndecided = error instanceof LockedError && !error.isHeld;
      if (isUndecided && !this.isUndecided) this.events.trace('info', 'lock.undecided', { queue: repliesQueue });
      this.isUndecided = isUndecided;
      // A standby's session never gets further, so an earlier trouble would stay for ever.
      if (!isUndecided) this.tellTrouble(null);
      this.becomeLockedOut('info', 'lock.waiting', repliesQueue);
      if (this.options.control !== undefined) return;
      this.standbyListener.listen(session).catch((error: unknown) => this.events.callbackThrew(error));
    };
    this.ownQueue = await session.persist('lock', { policy: LOCK_RETRY, retriable, onFailure }, () =>
      takeExclusive(session, repliesQueue, REPLIES_QUEUE, takeLock),
    );
    this.isUndecided = false;
    await this.standbyListener.close();
  }

  private async declareAll(session: AmqpSession): Promise<void> {
    const retriable = (error: AmqpError) => error.code === 'mismatch';
    const options = { policy: REPAIR_RETRY, retriable, onFailure: (error: AmqpError) => this.reportMismatch(error) };
    await session.persist('declare', options, (channel) =>
      this.options.holdsLog()
        ? this.topology.declareAll(session, channel, this.options.members())
        : this.topology.declareControl(channel),
    );
    this.lastMismatch = null;
    this.tellTrouble(null);
  }

  /** Declares everything again. Several returned batches share one repair. */
  private repair(session: AmqpSession): Promise<void> {
    this.repairing ??= this.declareAll(session).finally(() => {
      this.repairing = null;
    });
    return this.repairing;
  }

  private memberQueues(): readonly string[] {
    return this.options.members().map((node) => this.options.topology.entriesQueue(node));
  }

  private async renewQueue(session: AmqpSession, queue: string): Promise<void> {
    await this.topology.discard(session, queue);
    await this.declareAll(session);
  }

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
    if (this.options.control !== undefined) this.leftBehind.add(this.options.node);
    for (const node of this.options.members()) this.leftBehind.delete(node);
    for (const node of this.leftBehind) void this.dropQueue(node);
  }

  protected override becomeDown(error: AmqpError): void {
    this.active = null;
    if (!this.isClosed) super.becomeDown(error);
  }

  /** A queue that stays costs the broker space, up to its bound. */
  private async dropQueue(node: string): Promise<void> {
    try {
      await this.removeMember(node);
    } catch (error) {
      if (error instanceof AmqpError) return;
      this.events.callbackThrew(error);
    }
  }

  private reportMismatch(error: AmqpError): void {
    const level = error.message === this.lastMismatch ? 'debug' : 'error';
    this.lastMismatch = error.message;
    this.events.trace(level, 'exchange.mismatch', { reason: error.message });
    this.tellTrouble(error.message);
  }
}

/** The connections of a session that has an anchor. */
function spareOf({ connections }: AdapterOptions): LinkOptions['connections'] {
  return connections === 1 ? 0 : 1;
}

function notUp(): AmqpError {
  return new AmqpError('there is no session with the broker', { code: 'not-up', blastRadius: 'delivery' });
}
