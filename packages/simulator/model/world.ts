/**
 * Assembles a simulated cluster: the real state machines (*cores*) of masters and secondaries, on a simulated
 * clock, disks and broker. The simulation, the scenario tests and the console's lab all use it. The world has
 * no script of its own: its owner starts and kills the nodes, and advances the timeline.
 */

import type { ForcePlan } from '#master/core/election/force';
import type { Reply, Transfer } from '#master/core/events';
import { MasterMachine } from '#master/core/master';
import type { MasterCoreSettings, MasterStart } from '#master/core/settings';
import type { Timers } from '#protocol/election-timeout';
import type { EntryContent } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import { secondaryParts } from '#secondary/core/parts';
import { SecondaryMachine } from '#secondary/core/secondary';
import type { SecondarySettings, SecondaryStart } from '#secondary/core/settings';
import type { SeededRandom } from '#simulator/seeded-random';
import { Timeline } from '#simulator/timeline';
import { BrokenInvariant } from '../checks/broken-invariant';
import { RunTrace } from '../trace';
import { BrokerModel } from './broker';
import { ControlSession } from './control-session';
import { DiskModel, type DiskWatcher } from './disk';
import type { Faults } from './faults';
import { Hosts } from './hosts';
import { MasterProcess } from './master-process';
import { Promotion } from './promotion';
import { type SecondaryCore, SecondaryProcess } from './secondary-process';
import type { Shown, SimProcess } from './sim-process';

/** The factories of the state machines. A test can plant a bug by supplying other factories. */
export interface Cores {
  /** Is called with each new disk, and may change it. */
  disk?(disk: DiskModel): void;
  master(settings: MasterCoreSettings, start: MasterStart): MasterMachine;
  secondary(settings: SecondarySettings, start: SecondaryStart): SecondaryCore;
}

export const REAL_CORES: Cores = {
  master: (settings, start) => new MasterMachine(settings, start),
  secondary: (settings, start) => new SecondaryMachine(secondaryParts(settings, start)),
};

interface WorldOptions {
  readonly masters: readonly string[];
  /** The SECONDARIES setting of the masters. */
  readonly secondaries: readonly string[];
  /**
   * If true, any node may lead, and `masters` and `secondaries` both name all nodes. By default roles are
   * fixed.
   */
  readonly isPromotable?: boolean;
  /** The number of hosts, each with one broker of a cluster. The default is 1. */
  readonly hosts?: number;
  readonly openMembership: boolean;
  readonly quorumAppend: boolean;
  /**
   * If true, the machines are told that their stores are in memory. The owner must then wipe a killed node's
   * disk.
   */
  readonly inMemory?: boolean;
  /** The ID_RETENTION setting of the masters. By default ids never expire. */
  readonly idRetention?: number | null;
  /** The broker's message size limit, which makes the nodes split batches. By default there is none. */
  readonly messageBytesMax?: number | undefined;
  readonly inFlightBytesMax: number;
  readonly tickMs: number;
  /** The timers of each node. A node that is not listed has the default timers. */
  readonly timers?: Readonly<Record<string, Timers>>;
  /** If true, every wire message is encoded and decoded by the real codec. */
  readonly asBytes: boolean;
  readonly cores: Cores;
}

/** Observes the world, and throws if a rule is broken. */
export interface Watcher extends DiskWatcher {
  stepped(process: SimProcess, event: { readonly type: string }, effects: readonly { readonly do: string }[]): void;
  started(process: SimProcess): void;
  halted(node: string, why: string): void;
  /** Is called before a process ends because its node changes its role. */
  changing(process: SimProcess): void;
  /** Is called after a store has got a new id, and after an attempt to install a snapshot. */
  renewed(disk: DiskModel): void;
  /** Is called before the log on the disk is replaced by a snapshot that stands for these records. */
  installing(disk: DiskModel, snapshot: readonly LogRecord[]): void;
}

/** The delay before a node restarts after it has renewed its store or installed a snapshot. */
const RESTART_MS = 1_000;

export class World {
  readonly timeline = new Timeline();
  readonly broker: BrokerModel;
  readonly trace = new RunTrace();
  readonly disks = new Map<string, DiskModel>();
  readonly processes = new Map<string, SimProcess>();
  /** The outcomes of membership changes, by request number. */
  readonly memberChanges = new Map<number, string>();
  /** The outcomes of forces, by request number. */
  readonly forces = new Map<number, ForcePlan>();
  /** The outcomes of leadership transfers, by request number. */
  readonly transfers = new Map<number, Transfer>();
  /** The generator from which the processes draw their reign ids, delays and injected faults. */
  readonly random: SeededRandom;
  /** The node whose wall clock is ahead of the others, and by how much. It is null if all clocks agree. */
  wrongClock: { readonly node: string; readonly aheadMs: number } | null = null;
  watcher: Watcher | null = null;
  /** Is called for every step, before the watcher checks it. It must not change the world. */
  onStep: ((node: string, event: { type: string }, effects: readonly { do: string }[]) => void) | null = null;
  /** The LOG_ID setting of every node that is started from now on. Null means `auto`. */
  logId: string | null = null;
  private readonly diskRandom: SeededRandom;
  private readonly barred = new Set<string>();
  /**
   * The `Promotion` of each running promotable node, which decides when the node changes its role. It
   * outlives the node's process during such a change.
   */
  private readonly promotions = new Map<string, Promotion>();
  /** The control session of each running node. A master with a fixed role has none. */
  private readonly controls = new Map<string, ControlSession>();
  private requests = 0;

  constructor(
    readonly options: WorldOptions,
    readonly faults: Faults,
    random: SeededRandom,
  ) {
    this.random = random.split('processes');
    this.diskRandom = random.split('disks');
    const hosts = new Hosts(options.hosts ?? 1, [...new Set([...options.masters, ...options.secondaries])]);
    this.broker = new BrokerModel(this.timeline, random.split('broker'), faults, hosts);
  }

  get now(): number {
    return this.timeline.now;
  }

  /** The timestamp for an entry that is appended now. */
  get timestamp(): string {
    return `t${this.timeline.now}`;
  }

  /** Returns the time on a node's wall clock. */
  clockOf(node: string): number {
    return this.now + (this.wrongClock?.node === node ? this.wrongClock.aheadMs : 0);
  }

  nextRequest(): number {
    this.requests += 1;
    return this.requests;
  }

  /** Runs one step of a process's machine, records it in the trace, and lets the watcher check it. */
  step<Event extends { type: string }, Effect extends { do: string }>(
    process: SimProcess,
    event: Event,
    run: (now: number) => Effect[],
  ): Effect[] {
    let effects: Effect[];
    try {
      effects = run(this.now);
    } catch (cause) {
      throw new BrokenInvariant(`${process.node} threw at ${event.type}: ${String(cause)}`, { cause });
    }
    this.trace.record(this.now, { node: process.node, event, effects }, process.shown);
    this.onStep?.(process.node, event, effects);
    this.watcher?.stepped(process, event, effects);
    return effects;
  }

  start(node: string): void {
    if (this.processes.has(node) || this.promotions.has(node)) return;
    // Promotable nodes use pre-votes unless QUORUM_APPEND is false.
    const { masters, quorumAppend: hasPreVotes, isPromotable = false } = this.options;
    const isBootstrapNode = node === masters[0];
    if (isPromotable)
      this.promotions.set(
        node,
        new Promotion(this, this.controlOf(node), { node, isBootstrapNode, hasPreVotes, ...this.timersOf(node) }),
      );
    const startsAsMaster = isPromotable ? isBootstrapNode : masters.includes(node);
    this.startAs(node, startsAsMaster ? 'master' : 'secondary');
  }

  /**
   * Shuts the process down, and starts its node in `role` after `delayMs`, unless the node is killed
   * meanwhile.
   */
  changeRole(process: SimProcess, role: 'master' | 'secondary', delayMs: number): void {
    const { node } = process;
    const promotion = this.promotions.get(node);
    this.trace.note(this.now, `${node} becomes ${role}`);
    // With `deposed`, the master tells its waiting clients that it has lost its leadership, not that it
    // stops.
    if (process instanceof MasterProcess) process.dispatch({ type: 'shutdown', why: 'deposed' });
    else if (process instanceof SecondaryProcess) process.dispatch({ type: 'shutdown' });
    this.watcher?.changing(process);
    this.processes.delete(node);
    process.end();
    this.timeline.after(delayMs, () => {
      if (promotion !== undefined && this.promotions.get(node) === promotion) this.startAs(node, role);
    });
  }

  /** Lets a promotable node decide on a change of role, after each tick of its process. */
  ticked(process: SimProcess): void {
    this.promotions.get(process.node)?.tick(process);
  }

  /**
   * Records the outcome of a leadership transfer. If the successor is ready, the master becomes a secondary.
   */
  transferred(process: SimProcess, { request, reply: transfer }: Reply<'transfer'>): void {
    this.transfers.set(request, transfer);
    if (transfer.outcome !== 'ready') return;
    // The master is still performing the effects of the step that has replied, so its role changes
    // afterwards.
    this.timeline.after(0, () => {
      if (process.isAlive) this.promotions.get(process.node)?.change(process, 'secondary');
    });
  }

  /**
   * Starts a process in the given role. A node that is started with this instead of `start` has no
   * `Promotion`, so it keeps that role even in a promotable cluster.
   */
  startAs(node: string, role: 'master' | 'secondary'): void {
    const disk = this.diskOf(node);
    // Like a real store, the disk takes a new store id if its log ends below its saved commit index.
    disk.checkAtStart();
    const ids = {
      seqOfId: (id: string) => disk.seqOfId(id),
      hadText: (id: string, content: EntryContent) => disk.hadText(id, content),
    };
    const start = {
      outline: disk.outline,
      hardState: disk.hardState,
      checksum: disk.checksum,
      baseIndex: disk.base,
      // `part` is a record's place in its atomic append. The model keeps the dropped records, up to `base`,
      // in `durableRecords`, but the node must not see them.
      lastPart: disk.durableRecords.length > disk.base ? disk.durableRecords.at(-1)?.part : undefined,
      headOf: (stream: string) => disk.streams.streamAt(stream, disk.view.length),
      ...ids,
    };
    const process =
      role === 'master'
        ? new MasterProcess(
            this,
            node,
            disk,
            this.controls.get(node) ?? null,
            this.options.cores.master(this.masterSettings(node, disk.store), start),
          )
        : new SecondaryProcess(
            this,
            node,
            disk,
            this.controlOf(node),
            this.options.cores.secondary(this.secondarySettings(node, disk.store), start),
          );
    this.processes.set(node, process);
    this.watcher?.started(process);
    process.begin();
  }

  kill(node: string): void {
    this.promotions.delete(node);
    this.controls.get(node)?.end();
    this.controls.delete(node);
    const process = this.processes.get(node);
    if (process === undefined) return;
    this.processes.delete(node);
    process.end();
  }

  masterOf(node: string): MasterProcess | null {
    const process = this.processes.get(node);
    return process instanceof MasterProcess ? process : null;
  }

  secondaryOf(node: string): SecondaryProcess | null {
    const process = this.processes.get(node);
    return process instanceof SecondaryProcess ? process : null;
  }

  diskOf(node: string): DiskModel {
    const known = this.disks.get(node);
    if (known !== undefined) return known;
    const watcher: DiskWatcher = {
      stored: (disk, record) => this.watcher?.stored(disk, record),
      truncated: (disk, record) => this.watcher?.truncated(disk, record),
      lostUnsynced: (disk, records) => this.watcher?.lostUnsynced(disk, records),
      rewriting: (disk, record) => this.watcher?.rewriting(disk, record),
      dropped: (disk, index) => this.watcher?.dropped(disk, index),
      savedHardState: (disk, hardState) => this.watcher?.savedHardState(disk, hardState),
    };
    const { timeline, diskRandom: random, faults } = this;
    const disk = new DiskModel(node, { timeline, random, faults, watcher });
    this.disks.set(node, disk);
    this.options.cores.disk?.(disk);
    return disk;
  }

  /** Severs the node's connections, and refuses new ones until `allow` is called. */
  bar(node: string): void {
    this.barred.add(node);
    this.broker.severNode(node);
  }

  allow(node: string): void {
    this.barred.delete(node);
  }

  isBarred(node: string): boolean {
    return this.barred.has(node);
  }

  stopBroker(withoutData: boolean): void {
    this.broker.stop(withoutData);
  }

  startBroker(): void {
    this.broker.start();
  }

  /** Starts or ends a resource alarm, during which the broker blocks all publishers. */
  setBlocked(blocked: boolean): void {
    if (!this.broker.isUp || this.broker.isBlocked === blocked) return;
    this.broker.setBlocked(blocked);
    for (const process of this.processes.values()) process.tellBlocked(blocked);
    for (const control of this.controls.values()) control.tellBlocked(blocked);
  }

  /** Deletes a member's queue at the broker, which then cancels the queue's consumer. */
  deleteQueue(node: string): void {
    const consumer = this.broker.queues.get(node)?.consumer ?? null;
    this.broker.queues.delete(node);
    const process = this.secondaryOf(node);
    consumer?.connection.down(() => process?.enter(() => process.cancelled()));
  }

  /** Ends the process of a node whose store is broken. The world does not restart it. */
  halted(node: string, why: string): void {
    this.trace.note(this.now, `halted ${node} ${why}`);
    this.kill(node);
    this.watcher?.halted(node, why);
  }

  memberChanged(request: number, outcome: string): void {
    this.memberChanges.set(request, outcome);
  }

  forced(request: number, plan: ForcePlan): void {
    this.forces.set(request, plan);
  }

  /** Returns the state that masters and secondaries both expose, or null if the node has no process. */
  shown(node: string): Shown | null {
    return this.processes.get(node)?.shown ?? null;
  }

  toString(): string {
    const nodes = [...this.processes.values()].map(
      ({ node, machine, isUp }) => `${node} ${isUp ? '' : '(cut) '}${machine}`,
    );
    const disks = [...this.disks.values()].map(
      ({ node, store, durableRecords, hardState }) =>
        `${node}/${store} has ${durableRecords.at(-1)?.index ?? 0}@${durableRecords.at(-1)?.epoch ?? 0}, promised ${hardState.epoch} ${hardState.reign} ${hardState.votedFor ?? ''}, lists ${configurationsOf(durableRecords)}`,
    );
    return [`t=${this.now} lock ${this.broker.holder ?? 'free'}`, ...nodes, ...disks].join('\n');
  }

  /** Restarts a node under a new store id, because its store lacks records that it had acknowledged. */
  renewStore(node: string): void {
    this.trace.note(this.now, `renew ${node}`);
    this.kill(node);
    this.diskOf(node).renew();
    this.watcher?.renewed(this.diskOf(node));
    this.timeline.after(RESTART_MS, () => this.start(node));
  }

  /**
   * Replaces a node's log with the snapshot that it has received, and restarts the node. Sometimes the node
   * crashes first, and keeps its old log.
   */
  installSnapshot({ node, disk, snapshot }: SimProcess): void {
    this.trace.note(this.now, `install ${node}`);
    this.watcher?.installing(disk, snapshot);
    this.kill(node);
    const crashesFirst = this.random.chance(0.2);
    if (!crashesFirst) disk.install(snapshot);
    this.watcher?.renewed(disk);
    this.timeline.after(RESTART_MS, () => this.start(node));
  }

  private controlOf(node: string): ControlSession {
    const control = this.controls.get(node) ?? new ControlSession(this, node);
    this.controls.set(node, control);
    return control;
  }

  private timersOf(node: string): Timers {
    return this.options.timers?.[node] ?? { heartbeatIntervalMs: 500 };
  }

  private secondarySettings(node: string, store: string): SecondarySettings {
    const inMemory = this.options.inMemory ?? false;
    const { isPromotable: promotable = false } = this.options;
    return { node, store, inMemory, logId: this.logId, promotable, ...this.timersOf(node), gapTimeoutMs: 200 };
  }

  private masterSettings(node: string, store: string): MasterCoreSettings {
    const { secondaries, openMembership, quorumAppend, inFlightBytesMax, isPromotable = false } = this.options;
    const { idRetention = null } = this.options;
    const timers = this.timersOf(node);
    return {
      node,
      store,
      secondaries: secondaries.filter((each) => each !== node),
      promotable: isPromotable,
      isNominated: this.promotions.get(node)?.isNominated ?? false,
      openMembership,
      bootstrap: node === this.options.masters[0] && this.logId === null ? 'auto' : 'never',
      logId: this.logId,
      inMemory: this.options.inMemory ?? false,
      quorumAppend,
      idRetention,
      ...timers,
      suspectAfterMs: 3 * timers.heartbeatIntervalMs,
      unhealthyAfterMs: 6 * timers.heartbeatIntervalMs,
      inFlightBytesMax,
    };
  }
}

/** Describes the newest configurations of a log, for people to read. */
function configurationsOf(log: readonly LogRecord[]): string {
  const configurations = log.flatMap(({ index, epoch, control }) =>
    control?.control === 'members'
      ? [`${index}@${epoch}: ${control.voters.map(({ node, store }) => `${node}/${store.slice(0, 4)}`).join(' ')}`]
      : [],
  );
  return configurations.slice(-3).join('; ');
}
