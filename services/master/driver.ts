/**
 * Performs the effects of the master's state machine (core/master.ts), and reports their results back to it
 * as events. The driver makes no decisions about the log. It supplies what the machine lacks: a clock, random
 * numbers, the store, the broker and the waiting clients.
 *
 * The effects that both roles have are performed by the base class, in services/node/driver.ts.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { AmqpError } from '#amqp/error';
import { type DriverParts, NodeDriver } from '#node/driver';
import { FetchServer } from '#node/fetch-server';
import { BATCH_ENTRIES, entriesIn } from '#node/metrics/batches';
import type { RepairingRole } from '#node/repairer';
import { Distribution } from '#process/distribution';
import { logEvent } from '#process/logger';
import type { Sender, WireMessage } from '#protocol/wire/messages';
import type { PeerLog } from '#storage/log-store';
import type { MasterBroker } from './broker/master-broker';
import type { QueueWatch } from './broker/queue-watch';
import type { MasterEffect, MasterEvent } from './core/events';
import type { MasterMachine } from './core/master';
import type { MasterView } from './core/view';
import { BatchPersistence } from './replication/batch-persistence';
import { CatchUpPace } from './replication/catch-up-pace';
import type { AppendRequests } from './requests/append-requests';
import type { PendingRequests } from './requests/pending-requests';
import type { Retention } from './retention/retention';

export interface MasterDriverParts extends DriverParts<MasterEvent, MasterEffect> {
  readonly machine: Pick<MasterMachine, 'httpUrl' | 'hasSpace' | 'erasure' | 'step'> & {
    readonly view: Pick<
      MasterView,
      | 'canDrain'
      | 'catchUpSource'
      | 'commit'
      | 'head'
      | 'leadership'
      | 'members'
      | 'epoch'
      | 'identity'
      | 'mayUseReserve'
      | 'outline'
      | 'first'
    >;
  };
  readonly broker: MasterBroker;
  /** The watcher of the members' queues, or null if MANAGEMENT_URL is not set. */
  readonly queues: Pick<QueueWatch, 'start' | 'stop'> | null;
  /** The retention policy, or null if the log is trimmed only on request. */
  readonly retention: Pick<Retention, 'start' | 'stop'> | null;
  readonly requests: Pick<AppendRequests, 'answer' | 'took' | 'load'>;
  readonly pending: Pick<PendingRequests, 'reply'>;
}

type Effect<Kind extends MasterEffect['do']> = Extract<MasterEffect, { do: Kind }>;

/**
 * How long a graceful shutdown keeps replicating. That is about half of the time that a shutdown may take
 * (shared/process/lifecycle.ts), because closing the broker connection and the store needs the rest.
 */
const DRAIN_MS_MAX = 5_000;
const DRAIN_CHECK_MS = 10;

export class MasterDriver extends NodeDriver<MasterEvent, MasterEffect, MasterDriverParts> {
  /**
   * The monotonic time until which a graceful shutdown keeps replicating, or null if no shutdown has begun.
   */
  private drainUntil: number | null = null;
  /** The distribution of the number of entries per published batch. */
  readonly batches = new Distribution(BATCH_ENTRIES);
  /** The number of fetches that this node has sent as a candidate that lacked records. */
  fetchesSent = 0;
  private readonly fetches: FetchServer;
  /** Delays the answers to a member that is catching up, so that capacity is left for appends. */
  private readonly pace = new CatchUpPace();
  /**
   * Decides whether a batch is published as a persistent message. It is transient while all members keep
   * acking a sustained load.
   */
  private readonly persistence = new BatchPersistence(() => this.parts.machine.view.members);
  private isConfirming = false;
  private isStopped = false;
  /** The timer of the latest `wake` effect, with which the core asks for a `flush` event after a delay. */
  private wakeTimer: NodeJS.Timeout | undefined;

  constructor(parts: MasterDriverParts) {
    super(parts);
    this.fetches = new FetchServer(parts);
  }

  override start(httpUrl: string): void {
    super.start(httpUrl);
    this.parts.queues?.start();
    this.parts.retention?.start();
  }

  override async stop(): Promise<void> {
    this.parts.queues?.stop();
    this.parts.retention?.stop();
    await this.drain();
    this.isStopped = true;
    clearTimeout(this.wakeTimer);
    await super.stop();
  }

  /**
   * Keeps replicating, so that the next master has the entries that this one acknowledged with w=1. It ends
   * at `drainUntil`, or once all entries are committed or this master can no longer commit them (`canDrain`).
   */
  private async drain(): Promise<void> {
    const { view } = this.parts.machine;
    if (this.drainUntil === null) return;
    while (view.canDrain && performance.now() < this.drainUntil) await delay(DRAIN_CHECK_MS);
    const { commit, head } = view;
    if (view.leadership !== null && commit < head)
      logEvent(this.parts.logger, 'warn', 'leader.undrained', { commit, head });
  }

  /**
   * Answers all waiting clients, and makes the core refuse further requests.
   * @param why `deposed` if this node continues as a secondary, and absent if it stops
   */
  release(why?: 'deposed'): void {
    if (why === undefined) this.drainUntil ??= performance.now() + DRAIN_MS_MAX;
    this.dispatch(why === undefined ? { type: 'shutdown' } : { type: 'shutdown', why });
  }

  /**
   * Orders every node, including this one, to abandon its damaged record at `index`, during a force. A node
   * that finds no intact copy sets aside its log from that record's unit on.
   */
  abandon(index: number): void {
    const order = { type: 'abandon', ...this.sender, index } as const;
    this.parts.broker.sendControl(order);
    this.repairer.receive(order, null);
  }

  /**
   * Tells the core that this node holds the lock, and that the topology is declared.
   * @param freshBroker true if the broker had no entries exchange, which is evidence that no log exists yet
   */
  becomeUp({ freshBroker }: { readonly freshBroker: boolean }): void {
    this.dispatch({ type: 'up', freshBroker, reign: freshReign() });
  }

  /** Tells the core that the control connection of a promotable node has come up or gone down. */
  setControl(isUp: boolean): void {
    this.dispatch(isUp ? { type: 'controlUp', reign: freshReign() } : { type: 'controlDown' });
  }

  /**
   * Tells the core whether large HTTP requests are in progress, which can block the event loop. A call after
   * `stop` is ignored, because such a request can outlive the role.
   */
  setBusy(isBusy: boolean): void {
    if (!this.isStopped) this.dispatch({ type: 'busy', isBusy });
  }

  /**
   * Passes a wire message to the core, unless it belongs to a snapshot transfer or a repair.
   * @param mayBeOvertaken true if a promotable master received the message through the lock's queue. The
   * sender's later messages may then have arrived first, over the control connection.
   */
  receive(message: WireMessage, replyTo: string | null, mayBeOvertaken = false): void {
    if (message.type === 'ack') this.persistence.recordAck(message.node, performance.now());
    if (!this.handleOutsideCore(message, replyTo)) this.dispatch({ type: 'wire', message, replyTo, mayBeOvertaken });
  }

  protected override get sender(): Sender {
    const { epoch, identity } = this.parts.machine.view;
    return { ...epoch, log: identity };
  }

  /**
   * The end of the log from which this candidate fetches missing records, or null if it fetches none. On a
   * full disk, the store may delete the set-aside records that this peer also holds.
   */
  protected override get peerLog(): PeerLog | null {
    const source = this.parts.machine.view.catchUpSource;
    if (source === null || source.last.log === null) return null;
    return { log: source.last.log, epoch: source.last.epoch, lastSeq: source.lastSeq };
  }

  protected override repairingRole(): RepairingRole {
    const { settings, machine, broker } = this.parts;
    const { view } = machine;
    return {
      facts: () => ({
        node: settings.nodeId,
        sender: this.sender,
        outline: view.outline,
        first: view.first,
        // A suspect node gives no records to another node's repair. Only a secondary can be suspect, by being
        // foreign or by differing from the master.
        isSuspect: false,
      }),
      ask: (_, message) => broker.sendControl(message),
    };
  }

  protected override sendSnapshot(to: string | null, message: WireMessage): void {
    if (to !== null) this.parts.broker.sendTo(to, message);
  }

  protected override tick(): void {
    this.dispatch({ type: 'tick', reign: freshReign(), random: Math.random(), syncs: this.parts.store.syncCount });
  }

  protected override perform(effect: MasterEffect): void {
    const { broker, requests, pending } = this.parts;
    switch (effect.do) {
      case 'store':
        return this.store(effect, () => this.dispatch({ type: 'written', generation: effect.generation }));
      case 'saveHardState':
      case 'truncate':
      case 'drop':
      case 'takeSnapshot':
      case 'installSnapshot':
      case 'renewStore':
      case 'visible':
      case 'halt':
      case 'trace':
        return this.performShared(effect);
      case 'declare':
        return this.run(this.declareLog());
      case 'publish':
        return this.publish(effect);
      case 'broadcast':
        broker.sendControl(effect.message);
        return undefined;
      case 'send':
        if (effect.message.type === 'fetch') this.fetchesSent += 1;
        broker.sendTo(effect.to, effect.message);
        return undefined;
      case 'serve':
        return this.run(this.fetches.serve(effect.node, () => this.answerFetch(effect)));
      case 'yield':
        return broker.yieldLock(effect.isOutnumbered);
      case 'confirmLock':
        return this.run(this.confirmLock(effect.round));
      case 'answer':
        return requests.answer(effect.request, effect.answer);
      case 'wake':
        return this.wakeAfter(effect.afterMs);
      case 'took':
        // The core has accepted only the first `count` entries of a request with several appends.
        return requests.took(effect);
      case 'load':
        // The core needs records from the store for a request, or only asks to continue a large append.
        return requests.load(effect);
      case 'reply':
        return pending.reply(effect);
      case 'ensureMember':
        return this.run(this.ensureMember(effect.node));
      case 'removeMember':
        return this.run(this.removeQueue(effect.node));
    }
  }

  private wakeAfter(ms: number): void {
    clearTimeout(this.wakeTimer);
    // Timers count whole milliseconds, and can fire up to one early.
    this.wakeTimer = setTimeout(() => this.dispatch({ type: 'flush' }), ms + 1);
  }

  /**
   * Asks the broker whether this process still holds the lock, and tells the core if it does. The event
   * repeats `round`, so that the core knows which of its questions was answered. A call is ignored while an
   * earlier one is pending, because the core asks again with each tick.
   */
  private async confirmLock(round: number | undefined): Promise<void> {
    if (this.isConfirming) return;
    this.isConfirming = true;
    const isHeld = await this.parts.broker.confirmLock();
    this.isConfirming = false;
    if (isHeld) this.dispatch({ type: 'lockConfirmed', round });
  }

  private async declareLog(): Promise<void> {
    // The permission from `rlog begin` is valid for one bootstrap. It is removed from the disk now that the
    // log exists.
    await this.retryTransient(() => this.parts.store.consumePermission());
    if (await this.parts.broker.declareLog()) this.dispatch({ type: 'declared' });
  }

  private publish({ header, publish: { id, records } }: Effect<'publish'>): void {
    this.batches.observe(entriesIn(records));
    this.parts.broker.publishEntries({ ...header, records }, this.persistence.isNeeded(performance.now())).then(
      () => this.dispatch({ type: 'confirmed', publish: id }),
      (error: unknown) => {
        const isNacked = error instanceof AmqpError && error.code === 'nacked';
        this.dispatch(
          isNacked ? { type: 'nacked', publish: id } : { type: 'unconfirmed', publish: id, random: Math.random() },
        );
      },
    );
  }

  private async answerFetch(effect: Effect<'serve'>): Promise<void> {
    const { to, node, header, lastIndex } = effect;
    const { broker, machine } = this.parts;
    const pauseMs = this.pace.pauseMs(node, performance.now(), lastIndex);
    if (pauseMs > 0) await delay(pauseMs);
    const answer = await this.fetches.read(effect);
    const isBehind = header.prevIndex + answer.records.length < lastIndex;
    // The pace forgets the nodes that are no longer members.
    this.pace.keep(machine.view.members);
    this.pace.recordAnswered(node, { at: performance.now(), lastIndex, isBehind });
    broker.sendTo(to, answer);
  }

  /**
   * Declares and binds a member's queue. A failure is only logged, because the member's next join or the next
   * broker session tries again.
   */
  private async ensureMember(node: string): Promise<void> {
    try {
      await this.parts.broker.ensureMember(node);
    } catch (err) {
      if (!(err instanceof AmqpError)) throw err;
      // A channel error means that the broker has refused the queue. The broker adapter has already reported
      // that.
      const level = err.blastRadius === 'channel' ? 'debug' : 'warn';
      logEvent(this.parts.logger, level, 'queue.declare-failed', { peer: node, reason: err.message });
    }
  }

  /**
   * Deletes a former member's queue. A failure is only logged, because the next broker session tries again.
   */
  private async removeQueue(node: string): Promise<void> {
    try {
      await this.parts.broker.removeMember(node);
    } catch (err) {
      if (!(err instanceof AmqpError)) throw err;
      const facts = { peer: node, reason: err.message };
      logEvent(this.parts.logger, 'warn', 'queue.delete-failed', facts);
    }
  }
}

/** Returns 64 random bits in hex: the reign, or random id, of an epoch that this node may campaign for. */
function freshReign(): string {
  return randomBytes(8).toString('hex');
}
