/**
 * Connects a secondary's state machine (core/) to the outside world. The driver turns messages and ticks into
 * events, performs the effects that the machine returns, and reports how they ended.
 *
 * The driver decides nothing about the log. It supplies the clock, random numbers, the store, the broker and
 * the injected faults. The parts that it shares with the master are in services/node/driver.ts.
 *
 * Batches reach the machine through the fault *injector*. It calls `hand` to pass a batch on, perhaps late or
 * twice, or `lose` to drop the batch. With `fail`, the machine simulates an error between the append and the
 * ack. `injector.clear` discards the batches that the injector is still holding back.
 */

import { randomUUID } from 'node:crypto';
import type { DeliveryHandle } from '#node/consumer/queue-consumer';
import { type DriverParts, NodeDriver } from '#node/driver';
import { FetchServer } from '#node/fetch-server';
import { BATCH_ENTRIES, entriesIn } from '#node/metrics/batches';
import type { RepairingRole } from '#node/repairer';
import { Distribution } from '#process/distribution';
import { logEvent } from '#process/logger';
import type { Sender, WireMessage } from '#protocol/wire/messages';
import type { PeerLog } from '#storage/log-store';
import { StorageError, TrimmedError } from '#storage/log-store';
import type { SecondaryBroker } from './broker/secondary-broker';
import type { CatchUpReport } from './catch-up-report';
import type { ReadOutcome, SecondaryEffect, SecondaryEvent } from './core/events';
import type { SecondaryMachine } from './core/secondary';
import { DeliveryHandles } from './delivery-handles';
import { type FaultInjector, hasEntries } from './faults/injector';
import type { FaultChange } from './faults/settings';
import type { LagWatch } from './lag-watch';
import type { SecondaryLines } from './replication-lines';

interface SecondaryDriverParts extends DriverParts<SecondaryEvent, SecondaryEffect> {
  readonly machine: Pick<SecondaryMachine, 'httpUrl' | 'hasSpace' | 'erasure' | 'step' | 'view'>;
  readonly broker: SecondaryBroker;
  readonly injector: FaultInjector;
  readonly catchUp: Pick<CatchUpReport, 'tick'>;
  readonly lag?: Pick<LagWatch, 'tick'>;
  readonly lines?: SecondaryLines | null;
}

type Effect<Kind extends SecondaryEffect['do']> = Extract<SecondaryEffect, { do: Kind }>;

const ROLE_ENDED: ReadOutcome = { outcome: 'failed', hindrance: 'ended', obstacle: null };

export class SecondaryDriver extends NodeDriver<SecondaryEvent, SecondaryEffect, SecondaryDriverParts> {
  /** The distribution of entries per batch, over the batches from the queue and the answers to fetches. */
  readonly batches = new Distribution(BATCH_ENTRIES);
  private readonly fetches: FetchServer;
  private readonly handles: DeliveryHandles;
  /** The callbacks of the linearizable reads that wait, by their ids. It is null once the role ends. */
  private reads: Map<string, (outcome: ReadOutcome) => void> | null = new Map();

  constructor(parts: SecondaryDriverParts) {
    super(parts);
    this.fetches = new FetchServer(parts);
    this.handles = new DeliveryHandles(parts.broker);
    if (parts.injector.settings.paused) this.dispatch({ type: 'pause', paused: true });
  }

  /**
   * Tells the master that this node leaves, and closes the broker adapter. Then waits for the pending writes,
   * and closes the store.
   */
  override async stop(): Promise<void> {
    this.release();
    this.handles.stop();
    this.parts.injector.clear();
    this.dispatch({ type: 'shutdown' });
    await super.stop();
  }

  /** Resolves once readers see everything that was acknowledged before this call, or after `timeoutMs`. */
  confirmRead(timeoutMs: number): Promise<ReadOutcome> {
    const { reads } = this;
    if (reads === null) return Promise.resolve(ROLE_ENDED);
    return new Promise((resolve) => {
      const id = randomUUID();
      reads.set(id, resolve);
      this.dispatch({ type: 'read', id, timeoutMs });
    });
  }

  /** Ends the reads that wait, because this role ends and its core will answer them no more. */
  release(): void {
    for (const resolve of this.reads?.values() ?? []) resolve(ROLE_ENDED);
    this.reads = null;
  }

  /**
   * Handles a control message or the answer to a fetch. Such an answer is a batch, so the injected faults
   * apply to it. The messages of a snapshot transfer or a repair bypass both the faults and the machine.
   */
  receiveControl(message: WireMessage, replyTo: string | null): void {
    if (this.handleOutsideCore(message, replyTo)) return undefined;
    const passToMachine = (fail: boolean) => this.dispatch({ type: 'wire', message, replyTo, fail });
    if (message.type !== 'entries') return passToMachine(false);
    this.batches.observe(entriesIn(message.records));
    const { injector, machine, lines } = this.parts;
    // A starting node consumes its queue only after the answer to a fetch has shown that its log matches the
    // master's. The answer's header is enough for that, so the machine gets a copy without records at once.
    // Otherwise a queued entry would wait for the injected delay of this answer, and then for its own.
    if (injector.settings.delayMs > 0 && !machine.view.matchesMaster && hasEntries(message))
      this.dispatch({ type: 'wire', message: { ...message, records: [] }, replyTo, fail: false });
    // With LOG_REPLICATION, `arrive` logs the batch, and returns a listener that logs the faults injected
    // into it.
    const injected = lines?.arrive(message, 'fetched');
    injector.take({ hasEntries: hasEntries(message), hand: passToMachine, lose: () => undefined, injected });
  }

  /** Handles a delivery from this node's entries queue. */
  receiveDelivery(message: WireMessage, handle: DeliveryHandle): void {
    if (message.type === 'entries') this.batches.observe(entriesIn(message.records));
    const tag = this.handles.add(handle);
    const passToMachine = (fail: boolean) => this.dispatch({ type: 'delivery', message, tag, fail });
    const injected = this.parts.lines?.arrive(message, handle.isRedelivered ? 'redelivered' : 'queued');
    this.parts.injector.take({
      hasEntries: hasEntries(message),
      hand: passToMachine,
      lose: () => this.handles.settle(tag),
      injected,
    });
  }

  /**
   * Handles the end of the broker session. Unsettled deliveries are forgotten, because the broker redelivers
   * them.
   */
  becomeDown(): void {
    this.parts.injector.clear();
    this.handles.clear();
    this.dispatch({ type: 'down' });
  }

  setFaults(change: FaultChange): void {
    const { injector, logger } = this.parts;
    injector.change(change);
    logEvent(logger, 'warn', 'faults.injected', { ...injector.settings });
    if (change.paused === true) injector.clear();
    if (change.paused !== undefined) this.dispatch({ type: 'pause', paused: change.paused });
  }

  protected override get sender(): Sender {
    const { epoch, identity: log } = this.parts.machine.view;
    // Only a snapshot transfer uses these fields, and it ignores the reign.
    return { epoch, reign: '', log };
  }

  /**
   * Describes the log that this node is catching up with, or is null if the node follows no master. On a full
   * disk, the store deletes the set-aside records that this other log also holds.
   */
  protected override get peerLog(): PeerLog | null {
    const { view } = this.parts.machine;
    const { identity: log, epoch, head: lastSeq, status } = view;
    const isFollowing = ['ok', 'catching-up', 'joining'].includes(status) && view.leaderAt(performance.now()) !== null;
    return isFollowing && log !== null ? { log, epoch, lastSeq } : null;
  }

  protected override repairingRole(): RepairingRole {
    const { settings, machine, broker } = this.parts;
    const { view } = machine;
    return {
      facts: () => ({
        node: settings.nodeId,
        sender: view.sender,
        outline: view.outline,
        first: view.first,
        // A suspect node gives no records to another node's repair, because they may not be the master's.
        isSuspect: view.status === 'differs' || view.status === 'foreign',
      }),
      ask(node, message) {
        // A master with a fixed role receives no broadcasts, whether it leads or campaigns. So a request for
        // the leader is sent to its queue. If no leader is known, the request also goes to the lock queue
        // (`null`), where a candidate can receive it.
        const leader = view.leaderAt(performance.now())?.node;
        if (leader === node) return void broker.sendTo(view.masterQueue, message);
        broker.broadcast(message);
        if (leader === undefined) broker.sendTo(null, message);
      },
    };
  }

  protected override sendSnapshot(to: string | null, message: WireMessage): void {
    this.parts.broker.sendTo(to, message);
  }

  protected override tick(): void {
    const { machine, broker, injector, catchUp, lag } = this.parts;
    // While the injector holds batches back, the machine does not fetch merely because the master's head is
    // ahead.
    this.dispatch({ type: 'tick', random: Math.random(), heldBackBatches: injector.heldBackBatches });
    // The node follows the master of its own log, so the backoff of the effect `withdraw` is reset.
    if (machine.view.status === 'ok') broker.forgetWithdrawals();
    catchUp.tick(performance.now());
    lag?.tick(performance.now());
  }

  protected override perform(effect: SecondaryEffect): void {
    const { broker, reader } = this.parts;
    switch (effect.do) {
      case 'store':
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
      case 'withdraw':
        // The node has heard a master or candidate of another log. `moved` wakes the readers, so that they
        // notice that the node is foreign. The node then disconnects for a backoff, and leaves its node id to
        // another process meanwhile.
        reader.moved();
        return this.run(broker.withdraw());
      case 'probeDisk':
        return this.run(this.probeDisk(effect.bytes));
      case 'answerReads':
        return this.answerReads(effect);
      case 'settle':
        return this.handles.settle(effect.tag);
      case 'requeue':
        return this.handles.requeue(effect.tag, effect.afterMs);
      case 'send':
        broker.sendTo(effect.to, effect.message);
        return undefined;
      case 'broadcast':
        broker.broadcast(effect.message);
        return undefined;
      case 'serve':
        return this.run(this.fetches.serve(effect.node, () => this.answerFetch(effect)));
      case 'lookUpChecksum':
        return this.run(this.lookUpChecksum(effect.index));
      case 'consume':
        return broker.consumeEntries();
      case 'stopConsuming':
        // The broker takes back what was delivered, and delivers it again.
        this.handles.clear();
        return this.run(broker.stopEntries());
    }
  }

  /**
   * Performs the write by which the machine times the disk. A refused write counts too, because the disk has
   * answered.
   */
  private async probeDisk(bytes: number): Promise<void> {
    try {
      await this.parts.store.probe(bytes);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
    }
    this.dispatch({ type: 'diskProbed' });
  }

  private answerReads({ ids, outcome }: Effect<'answerReads'>): void {
    for (const id of ids) {
      this.reads?.get(id)?.(outcome);
      this.reads?.delete(id);
    }
  }

  private async lookUpChecksum(index: number): Promise<void> {
    const checksum = await this.retryTransient(() => this.parts.store.checksumAt(index)).catch(nullIfTrimmed);
    // The machine needs the checksum to find where its log differs from the master's
    // (core/identity/integrity.ts). If the record was trimmed meanwhile, no event is needed: at its next
    // retry, the search skips the trimmed records.
    if (checksum !== null) this.dispatch({ type: 'checksum', index, checksum });
  }

  private async answerFetch(effect: Effect<'serve'>): Promise<void> {
    this.parts.broker.sendTo(effect.to, await this.fetches.read(effect));
  }
}

function nullIfTrimmed(error: unknown): null {
  if (error instanceof TrimmedError) return null;
  throw error;
}
