/**
 * One start of a node: a machine, its driver's part, its connections. What was planned for a process
 * that has ended does not happen; what comes to one that is stopped (SIGSTOP) waits until it goes
 * on.
 */
import type { Identity } from '#protocol/identity';
import type { DropEffect, Dropped } from '#protocol/log/drops';
import { LogOutline, type OutlineView } from '#protocol/log/outline';
import { Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import { fittingRecords } from '#protocol/wire/batch-size';
import type { Sender, WireMessage } from '#protocol/wire/messages';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import { Violation } from '../checks/violation';
import type { BrokerModel } from './broker';
import type { Connection } from './connection';
import type { ControlSession, ControlUser } from './control-session';
import type { DiskModel } from './disk';
import { type Envelope, pack } from './envelope';
import { REPLIES } from './exclusive-queues';
import type { Faults } from './faults';
import { asOlderNodeSends, hasFormatRecord } from './older-release';

/** The part of the world (world.ts) that a process uses. */
export interface ProcessHost {
  readonly now: number;
  readonly timeline: Timeline;
  readonly random: SeededRandom;
  readonly faults: Faults;
  readonly broker: BrokerModel;
  readonly processes: ReadonlyMap<string, SimProcess>;
  readonly options: {
    readonly asBytes: boolean;
    readonly tickMs: number;
    readonly isPromotable?: boolean;
    readonly messageBytesMax?: number | undefined;
  };
  readonly olderNodes: ReadonlySet<string>;
  step<Effect extends { do: string }>(
    process: SimProcess,
    event: { type: string },
    run: (now: number) => Effect[],
  ): Effect[];
  ticked(process: SimProcess): void;
  changeRole(process: SimProcess, role: 'master' | 'secondary', delayMs: number): void;
  installSnapshot(process: SimProcess): void;
  isBarred(node: string): boolean;
  halted(node: string, why: string): void;
  renewStore(node: string): void;
}

/** What every machine shows of itself. */
export interface Shown {
  readonly outline: OutlineView;
  readonly durableIndex: number;
  readonly commit: number;
  /** Seq of the first entry that readers see. */
  readonly firstVisible: number;
  /** Seq of the first entry that is retained by the records of this node. */
  readonly first: number;
  /** The log that it follows; null: it is blank. */
  readonly identity: Identity | null;
}

/**
 * Longest time that a snapshot takes, in milliseconds: some are so slow that the records come from a
 * queue before.
 */
const SNAPSHOT_MS = 400;
const SLOW_SNAPSHOT_MS = 5_000;

interface Serving {
  readonly to: string;
  readonly node: string;
  readonly header: Omit<Extract<WireMessage, { type: 'entries' }>, 'records'>;
  readonly lastIndex: number;
  readonly limit: number;
}

export abstract class SimProcess<Host extends ProcessHost = ProcessHost> implements ControlUser {
  isAlive = true;
  /** Bytes of the records that it has sent in answer to fetches. */
  servedBytes = 0;
  /** Since when the session stands and says what it has to; null: it does not. */
  private upSince: number | null = null;
  /** The role's connection: the lock and the durable queues. It ends with the control session. */
  protected connection: Connection | null = null;
  protected isBlocked = false;
  private frozen = false;
  private isConnectDue = false;
  private backlog: (() => void)[] = [];
  private readonly serving = new Set<string>();
  private readonly repair = new Repair();
  /** Base of the snapshot that is on its way; null: none. */
  private awaited: number | null = null;
  /** Records that the last snapshot stands for. */
  snapshot: readonly LogRecord[] = [];

  constructor(
    protected readonly world: Host,
    readonly node: string,
    readonly disk: DiskModel,
    /** Null: a master with a fixed role, whose one session carries everything. */
    protected readonly control: ControlSession | null,
  ) {}

  /** The session stands. */
  get isUp(): boolean {
    return this.upSince !== null;
  }

  set isUp(isUp: boolean) {
    if (isUp !== this.isUp) this.upSince = isUp ? this.world.now : null;
  }

  /** For how long it could be heard, in milliseconds. */
  get steadyMs(): number {
    return this.upSince === null || this.frozen || this.isBlocked ? 0 : this.world.now - this.upSince;
  }

  /** Stopped by SIGSTOP. */
  get isFrozen(): boolean {
    return this.frozen;
  }

  protected get isOlder(): boolean {
    return this.world.olderNodes.has(this.node);
  }

  /** Seq of the last entry that readers see. */
  abstract readonly head: number;
  abstract readonly leads: boolean;
  abstract readonly machine: object;
  abstract readonly shown: Shown;
  protected abstract tick(): void;
  protected abstract tell(event: Dropped | { readonly type: 'snapshotTaken'; readonly outline: OutlineView }): void;
  abstract receiveControl(envelope: Envelope): void;
  /** The role's connection stands, or has ended. */
  protected abstract settle(connection: Connection): void;
  protected abstract becomeDown(): void;
  /** The queue that this node wants answers in. */
  protected abstract readonly replyTo: string;

  /** The epoch that it follows. */
  protected abstract readonly sender: Sender;
  /** The queue that the fetch of a repair has to go to, to reach this node. */
  protected abstract routeTo(node: string): string;

  begin(): void {
    this.ticking();
    this.later(1 + this.world.random.below(3), () =>
      this.control === null ? this.connect() : this.control.attach(this),
    );
  }

  controlChanged(state: 'up' | 'down' | 'locked'): void {
    if (state === 'up') this.connect();
    if (state === 'down') this.disconnect(0);
  }

  controlBlocked(isBlocked: boolean): void {
    this.setBlocked(isBlocked);
  }

  /** The role ends as by kill -9. */
  end(): void {
    this.isAlive = false;
    this.backlog = [];
    this.control?.detach();
    if (this.connection !== null) this.world.broker.abandon(this.connection);
    this.disk.crash();
  }

  freeze(): void {
    this.frozen = true;
  }

  thaw(): void {
    if (!this.frozen) return;
    this.frozen = false;
    if (this.upSince !== null) this.upSince = this.world.now;
    const backlog = this.backlog;
    this.backlog = [];
    for (const run of backlog) this.enter(run);
  }

  /** A turn of this process's event loop. */
  enter(run: () => void): void {
    if (!this.isAlive) return;
    if (this.frozen) this.backlog.push(run);
    else run();
  }

  later(ms: number, run: () => void): void {
    this.world.timeline.after(ms, () => this.enter(run));
  }

  soon(run: () => void): void {
    this.later(1 + this.world.random.below(3), run);
  }

  /** Looks for the broker, for ever. */
  connect(): void {
    if (this.connection !== null || this.isConnectDue || this.control?.up === null) return;
    const opened = this.world.isBarred(this.node)
      ? null
      : this.world.broker.connect(this.node, () => this.enter(() => this.closed(opened)));
    if (opened === null) return this.connectAfter(this.retryMs);
    this.connection = opened;
    this.settle(opened);
  }

  protected retry(run: () => void): void {
    this.later(this.retryMs, run);
  }

  private get retryMs(): number {
    return 1 + this.world.random.below(this.world.faults.reconnectMs);
  }

  private connectAfter(ms: number): void {
    this.isConnectDue = true;
    this.later(ms, () => {
      this.isConnectDue = false;
      this.connect();
    });
  }

  /** The connection for wire messages; null: they are dropped. */
  private get outbox(): Connection | null {
    if (this.isBlocked) return null;
    return this.control === null ? (this.isUp ? this.connection : null) : this.control.up;
  }

  /** The connection for answers to fetches; null: they are dropped. */
  get recordsOutbox(): Connection | null {
    return this.outbox;
  }

  protected send(to: string | 'control exchange', message: WireMessage): void {
    const { outbox, replyTo } = this;
    if (outbox === null) return;
    this.post(
      outbox,
      to,
      pack(this.isOlder ? asOlderNodeSends(message) : message, replyTo, this.world.options.asBytes),
    );
  }

  /** As the store's readers do it: what is there when it is read, one answer at a time to each. */
  protected serve({ to, node, header, lastIndex, limit }: Serving, withChecksum: boolean): void {
    if (this.serving.has(node)) return;
    this.serving.add(node);
    const { generation } = this.disk;
    this.soon(() => {
      this.serving.delete(node);
      const { recordsOutbox: connection, replyTo, disk } = this;
      // Dropped meanwhile: whoever asks again is told so.
      if (connection === null || header.prevIndex < disk.base) return;
      const hole = disk.holes.find(({ next }) => next > header.prevIndex)?.next ?? Number.POSITIVE_INFINITY;
      const read = disk.view.slice(header.prevIndex, Math.min(lastIndex, header.prevIndex + limit, hole - 1));
      const records = fittingRecords(read, this.world.options.messageBytesMax ?? Number.POSITIVE_INFINITY);
      const message = withChecksum
        ? { ...header, records, prevChecksum: disk.checksumAt(header.prevIndex) }
        : { ...header, records };
      // A log that was truncated meanwhile may not fit its header any more; then the codec has its say.
      const asBytes = this.world.options.asBytes || generation !== disk.generation;
      for (const { bytes } of records) this.servedBytes += bytes.length;
      this.post(connection, to, pack(message, replyTo, asBytes));
    });
  }

  /** As services/node/repairer.ts. @returns false for a message that the machine takes */
  protected takeRepairMessage(message: WireMessage, replyTo: string | null): boolean {
    if (message.type === 'fetch' && this.isOlder) return message.node === this.node;
    const effects = this.repair.receive(this.world.now, message, replyTo, this.repairFacts);
    for (const effect of effects ?? []) this.performRepair(effect);
    return effects !== null;
  }

  private get repairFacts(): RepairFacts {
    const { node, sender, shown, disk } = this;
    const { holes, base: baseIndex, hardState } = disk;
    const ofStore = { holes, lacksIndex: false, baseIndex, commit: hardState.commit, isTakingSnapshot: false };
    return { node, isSuspect: false, sender, outline: shown.outline, first: shown.first, ...ofStore };
  }

  private performRepair(effect: RepairEffect): void {
    if (effect.do === 'ask') this.send(this.routeTo(effect.node), effect.message);
    else if (effect.do === 'patch') this.soon(() => this.disk.patch(effect.records));
    else if (effect.do === 'send') this.send(effect.to, effect.message);
    else if (effect.do === 'serve') this.serve(effect, effect.withChecksum);
    else if (effect.do === 'drop') this.drop(effect);
    else throw new Violation('R1', `${this.node} does not repair a record in place: ${JSON.stringify(effect)}`);
  }

  protected drop(effect: DropEffect): void {
    const { disk } = this;
    const exact = effect.isExact && { exactIndex: effect.index };
    disk.drop(effect, () => this.enter(() => this.tell({ type: 'dropped', baseIndex: disk.base, ...exact })));
  }

  /** The pieces come one after the other, from a node that may go away or drop more meanwhile. */
  protected takeSnapshot({ to, baseIndex }: { readonly to: string | null; readonly baseIndex: number }): void {
    if (this.awaited === baseIndex) return;
    this.awaited = baseIndex;
    const { random } = this.world;
    this.later(5 + random.below(random.chance(0.3) ? SLOW_SNAPSHOT_MS : SNAPSHOT_MS), () => {
      if (this.awaited !== baseIndex) return;
      this.awaited = null;
      const { exclusive, hosts } = this.world.broker;
      const owner = exclusive.connectionOf(to ?? REPLIES);
      if (owner === null || this.outbox === null || !hosts.areLinked(owner.host, this.outbox.host)) return;
      const source = this.world.processes.get(owner.node);
      if (source === undefined || source.disk.base !== baseIndex) return;
      this.snapshot = source.disk.durableRecords.slice(0, baseIndex);
      if (this.isOlder && hasFormatRecord(this.snapshot)) return;
      const outline = new LogOutline();
      for (const record of this.snapshot) outline.append(record);
      this.tell({ type: 'snapshotTaken', outline });
    });
  }

  protected setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
    if (this.upSince !== null) this.upSince = this.world.now;
  }

  /** The broker's alarm is told to a connection that publishes. A control session is told by the world. */
  tellBlocked(blocked: boolean): void {
    if (this.control !== null) return;
    this.connection?.down(() => this.enter(() => this.setBlocked(blocked)));
  }

  /** Ends the session, and begins another after a while. */
  protected disconnect(pauseMs: number): void {
    const { connection } = this;
    if (connection === null) return;
    this.world.broker.abandon(connection);
    this.closed(connection, pauseMs);
  }

  private post(connection: Connection, to: string, envelope: Envelope): void {
    const route = () => {
      if (to === 'control exchange') this.world.broker.exclusive.broadcast(connection, envelope);
      else this.world.broker.exclusive.send(connection, to, envelope);
    };
    connection.up(route, { envelope, via: to.startsWith(REPLIES) ? 'replies' : 'control' });
  }

  private closed(connection: Connection | null, pauseMs = this.retryMs): void {
    if (connection === null || this.connection !== connection) return;
    this.connection = null;
    if (this.isBlocked && this.control === null) this.setBlocked(false);
    this.becomeDown();
    this.connectAfter(pauseMs);
  }

  private ticking(): void {
    this.world.timeline.after(this.world.options.tickMs, () => {
      if (!this.isAlive) return;
      if (!this.frozen) {
        if (this.disk.damaged.size > 0)
          for (const effect of this.repair.tick(this.world.now, this.repairFacts)) this.performRepair(effect);
        this.tick();
        if (this.isAlive) this.world.ticked(this);
      }
      this.ticking();
    });
  }
}
