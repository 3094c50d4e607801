/**
 * Provides what the simulated processes of masters and secondaries share: the event loop, the tick, the
 * broker connection, and the handling of fetches, repairs and snapshots.
 *
 * An instance lives from the start of a node's role until a kill or a change of role. Its callbacks go
 * through `enter`, which discards them once the process has ended, and queues them while it is frozen
 * (SIGSTOP).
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
  step<Effect extends { do: string }>(
    process: SimProcess,
    event: { type: string },
    run: (now: number) => Effect[],
  ): Effect[];
  ticked(process: SimProcess): void;
  changeRole(process: SimProcess, role: 'master' | 'secondary', delayMs: number): void;
  installSnapshot(process: SimProcess): void;
  /** Whether an injected fault keeps the node from connecting to the broker. */
  isBarred(node: string): boolean;
  halted(node: string, why: string): void;
  renewStore(node: string): void;
}

/** The state that the views of both machines expose. */
export interface Shown {
  readonly outline: OutlineView;
  readonly durableIndex: number;
  readonly commit: number;
  /** The seq of the first entry that readers see. */
  readonly firstVisible: number;
  /** The seq of the first entry that this node retains, according to its own records. */
  readonly first: number;
  /** The log that the node follows, or null if the node is blank. */
  readonly identity: Identity | null;
}

/** The longest time that the transfer of a snapshot normally takes, in milliseconds. */
const SNAPSHOT_MS = 400;
/** The longest time for a slow transfer, during which the records may arrive from a queue first. */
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
  /** The bytes of the records that this process has sent in answer to fetches. */
  servedBytes = 0;
  /**
   * The time from which `steadyMs` counts, or null while the session is down. It is set when the session
   * comes up, after a freeze, and when an alarm begins or ends.
   */
  private upSince: number | null = null;
  /**
   * The role's connection, which carries the lock and the durable queues. It is closed when the control
   * session goes down.
   */
  protected connection: Connection | null = null;
  protected isBlocked = false;
  private frozen = false;
  private isConnectDue = false;
  private backlog: (() => void)[] = [];
  /** The nodes whose fetches are being answered. */
  private readonly serving = new Set<string>();
  private readonly repair = new Repair();
  /** The base index of the snapshot that is being transferred, or null if none is. */
  private awaitedSnapshotBase: number | null = null;
  /** The records that the last received snapshot stands for. */
  snapshot: readonly LogRecord[] = [];

  constructor(
    protected readonly world: Host,
    readonly node: string,
    readonly disk: DiskModel,
    /**
     * The control session. It is null for a master with a fixed role, whose one connection carries
     * everything.
     */
    protected readonly control: ControlSession | null,
  ) {}

  /** True while the session is up: a master has taken the lock, or a secondary's control session is up. */
  get isUp(): boolean {
    return this.upSince !== null;
  }

  set isUp(isUp: boolean) {
    if (isUp !== this.isUp) this.upSince = isUp ? this.world.now : null;
  }

  /** The time for which this process has been able to send without interruption, in milliseconds. */
  get steadyMs(): number {
    return this.upSince === null || this.frozen || this.isBlocked ? 0 : this.world.now - this.upSince;
  }

  /** True while the process is stopped, as by SIGSTOP. */
  get isFrozen(): boolean {
    return this.frozen;
  }

  /** The seq of the last entry that readers see. */
  abstract readonly head: number;
  abstract readonly leads: boolean;
  abstract readonly machine: object;
  abstract readonly shown: Shown;
  protected abstract tick(): void;
  /** Dispatches an event that both kinds of machine accept. */
  protected abstract tell(event: Dropped | { readonly type: 'snapshotTaken'; readonly outline: OutlineView }): void;
  abstract receiveControl(envelope: Envelope): void;
  /** Sets up the role's queues on a connection that has just been opened. */
  protected abstract setUp(connection: Connection): void;
  /** Handles the end of the role's connection. */
  protected abstract becomeDown(): void;
  /** The queue to which other nodes should send their answers. */
  protected abstract readonly replyTo: string;

  /** The epoch and the log that this node names in its messages. */
  protected abstract readonly sender: Sender;
  /** Returns the queue or exchange through which a repair's fetch reaches `node`. */
  protected abstract routeTo(node: string): string;

  begin(): void {
    this.scheduleTick();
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

  /** Ends the process abruptly, as `kill -9` does. */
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

  /**
   * Calls `run` as a turn of this process's event loop. It waits during a freeze, and is dropped after the
   * end.
   */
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

  /**
   * Opens the role's connection, and retries until that succeeds. Does nothing while the control session is
   * down.
   */
  connect(): void {
    const isControlDown = this.control !== null && this.control.up === null;
    if (this.connection !== null || this.isConnectDue || isControlDown) return;
    const opened = this.world.isBarred(this.node)
      ? null
      : this.world.broker.connect(this.node, () => this.enter(() => this.closed(opened)));
    if (opened === null) return this.connectAfter(this.retryMs);
    this.connection = opened;
    this.setUp(opened);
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

  /**
   * The connection for outgoing wire messages. While it is null, they are dropped. `control.up` is the
   * control session's connection, or null while that session is not up.
   */
  private get outbox(): Connection | null {
    if (this.isBlocked) return null;
    if (this.control !== null) return this.control.up;
    return this.isUp ? this.connection : null;
  }

  /** The connection for answers to fetches. While it is null, they are dropped. */
  get recordsOutbox(): Connection | null {
    return this.outbox;
  }

  protected send(to: string | 'control exchange', message: WireMessage): void {
    const { outbox, replyTo } = this;
    if (outbox === null) return;
    this.post(outbox, to, pack(message, replyTo, this.world.options.asBytes));
  }

  /**
   * Answers a fetch after a short delay, with the records that the store holds by then. Further fetches of
   * the same node are ignored until that time.
   */
  protected serve({ to, node, header, lastIndex, limit }: Serving, withChecksum: boolean): void {
    if (this.serving.has(node)) return;
    this.serving.add(node);
    // The disk's `generation` rises whenever records may have been removed.
    const { generation } = this.disk;
    this.soon(() => {
      this.serving.delete(node);
      const { recordsOutbox: connection, replyTo, disk } = this;
      // If the records were dropped meanwhile, nothing is sent. The node is told so when it asks again.
      if (connection === null || header.prevIndex < disk.base) return;
      // The answer ends before the first damaged record. `next` is the index of a hole's first missing
      // record.
      const firstDamaged = disk.holes.find(({ next }) => next > header.prevIndex)?.next ?? Number.POSITIVE_INFINITY;
      const read = disk.view.slice(header.prevIndex, Math.min(lastIndex, header.prevIndex + limit, firstDamaged - 1));
      const records = fittingRecords(read, this.world.options.messageBytesMax ?? Number.POSITIVE_INFINITY);
      const message = withChecksum
        ? { ...header, records, prevChecksum: disk.checksumAt(header.prevIndex) }
        : { ...header, records };
      // After a truncation, the records may no longer fit the header. The message then goes through the
      // codec, which can reject it as it would in production.
      const asBytes = this.world.options.asBytes || generation !== disk.generation;
      for (const { bytes } of records) this.servedBytes += bytes.length;
      this.post(connection, to, pack(message, replyTo, asBytes));
    });
  }

  /**
   * Handles a message that belongs to a repair, as services/node/repairer.ts does. Returns false if the
   * message is for the machine instead.
   */
  protected takeRepairMessage(message: WireMessage, replyTo: string | null): boolean {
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

  /**
   * Performs an effect of the repair. Throws if the repair wants to set records aside or to replace the
   * indexes. Rule R1 (checks/README.md) expects every damaged record to be repaired from a copy.
   */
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
    // An *exact* drop must delete every record up to `index`, and not only whole files.
    const exact = effect.isExact && { exactIndex: effect.index };
    disk.drop(effect, () => this.enter(() => this.tell({ type: 'dropped', baseIndex: disk.base, ...exact })));
  }

  /**
   * Fetches a snapshot from the owner of the queue `to`. If `to` is null, the source is the owner of the
   * lock's queue `REPLIES`. The fallback names of that queue (shared/protocol/exclusive-names.ts) are not
   * tried.
   *
   * One delay stands for the transfer of all pieces. Nothing arrives if the source has become unreachable,
   * has dropped more records meanwhile, or has a pending erasure.
   */
  protected takeSnapshot({ to, baseIndex }: { readonly to: string | null; readonly baseIndex: number }): void {
    if (this.awaitedSnapshotBase === baseIndex) return;
    this.awaitedSnapshotBase = baseIndex;
    const { random } = this.world;
    this.later(5 + random.below(random.chance(0.3) ? SLOW_SNAPSHOT_MS : SNAPSHOT_MS), () => {
      if (this.awaitedSnapshotBase !== baseIndex) return;
      this.awaitedSnapshotBase = null;
      const { exclusive, hosts } = this.world.broker;
      const owner = exclusive.connectionOf(to ?? REPLIES);
      if (owner === null || this.outbox === null || !hosts.areLinked(owner.host, this.outbox.host)) return;
      const source = this.world.processes.get(owner.node);
      if (source === undefined || source.disk.base !== baseIndex || !source.disk.erasure.givesSnapshots) return;
      this.snapshot = source.disk.durableRecords.slice(0, baseIndex);
      const outline = new LogOutline();
      for (const record of this.snapshot) outline.append(record);
      this.tell({ type: 'snapshotTaken', outline });
    });
  }

  protected setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
    if (this.upSince !== null) this.upSince = this.world.now;
  }

  /**
   * Tells a master with a fixed role that the broker's alarm has begun or ended. Other processes learn of the
   * alarm through their control session.
   */
  tellBlocked(blocked: boolean): void {
    if (this.control !== null) return;
    // `down` sends from the broker down to the node, with the network's delay. It does not end the
    // connection.
    this.connection?.down(() => this.enter(() => this.setBlocked(blocked)));
  }

  /** Closes the role's connection, and reconnects after `pauseMs`. */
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
    // `up` sends from the node up to the broker, and calls `route` on arrival.
    connection.up(route, { envelope, via: to.startsWith(REPLIES) ? 'replies' : 'control' });
  }

  private closed(connection: Connection | null, pauseMs = this.retryMs): void {
    if (connection === null || this.connection !== connection) return;
    this.connection = null;
    if (this.isBlocked && this.control === null) this.setBlocked(false);
    this.becomeDown();
    this.connectAfter(pauseMs);
  }

  private scheduleTick(): void {
    this.world.timeline.after(this.world.options.tickMs, () => {
      if (!this.isAlive) return;
      if (!this.frozen) {
        if (this.disk.damaged.size > 0)
          for (const effect of this.repair.tick(this.world.now, this.repairFacts)) this.performRepair(effect);
        this.disk.erasure.tick();
        this.tick();
        if (this.isAlive) this.world.ticked(this);
      }
      this.scheduleTick();
    });
  }
}
