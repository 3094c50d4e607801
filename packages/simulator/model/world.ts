/**
 * A cluster of real cores on a simulated clock, disks and a broker; what the small scenarios and
 * the simulator share. It does nothing by itself: whoever has it starts and stops nodes, and lets
 * time pass.
 */

import type { ForcePlan } from '#master/core/election/force';
import type { Reply, Transfer } from '#master/core/events';
import { MasterMachine } from '#master/core/master';
import type { MasterCoreSettings, MasterStart } from '#master/core/settings';
import type { Timers } from '#protocol/election-timeout';
import type { EntryContent } from '#protocol/entry';
import type { LogFormat, LogRecord } from '#protocol/record';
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

/** Makes the machines, and may change what is around them; a planted bug is another factory. */
export interface Cores {
  /** A disk was put in. */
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
  /** The masters' SECONDARIES. */
  readonly secondaries: readonly string[];
  /** Any node may lead: `masters` and `secondaries` both name all of them. Left out: roles are fixed. */
  readonly isPromotable?: boolean;
  /** Number of hosts, each with a broker of one cluster; left out: one. */
  readonly hosts?: number;
  readonly openMembership: boolean;
  readonly quorumAppend: boolean;
  /** Stores end with their processes; left out: they do not. */
  readonly inMemory?: boolean;
  /** ID_RETENTION of the masters; left out: none. */
  readonly idRetention?: number | null;
  /** LOG_FORMAT of the masters; left out: 2. */
  readonly logFormat?: LogFormat;
  /** The broker's message size limit, which splits batches; left out: none. */
  readonly messageBytesMax?: number | undefined;
  readonly inFlightBytesMax: number;
  readonly tickMs: number;
  /** By node; left out: the defaults. */
  readonly timers?: Readonly<Record<string, Timers>>;
  /** Every wire message goes through the codec. */
  readonly asBytes: boolean;
  readonly cores: Cores;
}

/** Who looks on. Whatever is wrong is thrown. */
export interface Watcher extends DiskWatcher {
  stepped(process: SimProcess, event: { readonly type: string }, effects: readonly { readonly do: string }[]): void;
  started(process: SimProcess): void;
  halted(node: string, why: string): void;
  /** The process is about to end, and the node goes on in its other role. */
  changing(process: SimProcess): void;
  /** The store goes on under another id. */
  renewed(disk: DiskModel): void;
  /** The log on the disk is replaced by one that begins after these records. */
  installing(disk: DiskModel, snapshot: readonly LogRecord[]): void;
}

/** A supervisor's pause. */
const RESTART_MS = 1_000;

export class World {
  readonly timeline = new Timeline();
  readonly broker: BrokerModel;
  readonly trace = new RunTrace();
  readonly disks = new Map<string, DiskModel>();
  readonly processes = new Map<string, SimProcess>();
  /** Secondaries that run a release without format 3. */
  readonly olderNodes = new Set<string>();
  /** Outcomes of changes of the members, by request. */
  readonly memberChanges = new Map<number, string>();
  /** What each force came to, by request. */
  readonly forces = new Map<number, ForcePlan>();
  /** How planned changes of master ended, by request. */
  readonly transfers = new Map<number, Transfer>();
  /** The processes and clients draw their reign ids, delays and injected faults from this generator. */
  readonly random: SeededRandom;
  /** A node whose wall clock is ahead of the others, and by how many milliseconds; null: none. */
  wrongClock: { readonly node: string; readonly aheadMs: number } | null = null;
  watcher: Watcher | null = null;
  /** Sees every step before the watcher checks it. It must not change the world. */
  onStep: ((node: string, event: { type: string }, effects: readonly { do: string }[]) => void) | null = null;
  /** LOG_ID of every node that is started from now on; null: auto. */
  logId: string | null = null;
  private readonly diskRandom: SeededRandom;
  private readonly barred = new Set<string>();
  /** Of the promotable nodes that are up, also while they change their role. */
  private readonly promotions = new Map<string, Promotion>();
  /** Of the nodes that are up, except masters with a fixed role. */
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

  /** The time at which an entry is appended. */
  get timestamp(): string {
    return `t${this.timeline.now}`;
  }

  /** What the wall clock of a node shows. */
  clockOf(node: string): number {
    return this.now + (this.wrongClock?.node === node ? this.wrongClock.aheadMs : 0);
  }

  nextRequest(): number {
    this.requests += 1;
    return this.requests;
  }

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
    const { masters, quorumAppend: hasPreVotes, isPromotable = false } = this.options;
    const isBootstrapNode = node === masters[0];
    if (isPromotable)
      this.promotions.set(
        node,
        new Promotion(this, this.controlOf(node), { node, isBootstrapNode, hasPreVotes, ...this.timersOf(node) }),
      );
    this.startAs(node, masters.includes(node) && (isBootstrapNode || !isPromotable) ? 'master' : 'secondary');
  }

  /** The node stops in order, and starts in the other role after `delayMs`, unless it is killed meanwhile. */
  changeRole(process: SimProcess, role: 'master' | 'secondary', delayMs: number): void {
    const { node } = process;
    const promotion = this.promotions.get(node);
    this.trace.note(this.now, `${node} becomes ${role}`);
    if (process instanceof MasterProcess) process.dispatch({ type: 'shutdown', why: 'deposed' });
    else if (process instanceof SecondaryProcess) process.dispatch({ type: 'shutdown' });
    this.watcher?.changing(process);
    this.processes.delete(node);
    process.end();
    this.timeline.after(delayMs, () => {
      if (promotion !== undefined && this.promotions.get(node) === promotion) this.startAs(node, role);
    });
  }

  /** A process has had its tick. */
  ticked(process: SimProcess): void {
    this.promotions.get(process.node)?.tick(process);
  }

  transferred(process: SimProcess, { request, reply: transfer }: Reply<'transfer'>): void {
    this.transfers.set(request, transfer);
    if (transfer.outcome !== 'ready') return;
    this.timeline.after(0, () => {
      if (process.isAlive) this.promotions.get(process.node)?.change(process, 'secondary');
    });
  }

  /** A node that is started by this stays in its role, also where any other may lead. */
  startAs(node: string, role: 'master' | 'secondary'): void {
    const disk = this.diskOf(node);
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
      dropped: (disk, index) => this.watcher?.dropped(disk, index),
      savedHardState: (disk, hardState) => this.watcher?.savedHardState(disk, hardState),
    };
    const { timeline, diskRandom: random, faults } = this;
    const disk = new DiskModel(node, { timeline, random, faults, watcher });
    this.disks.set(node, disk);
    this.options.cores.disk?.(disk);
    return disk;
  }

  /** Cuts the node off until `allow`. */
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

  setBlocked(blocked: boolean): void {
    if (!this.broker.isUp || this.broker.isBlocked === blocked) return;
    this.broker.setBlocked(blocked);
    for (const process of this.processes.values()) process.tellBlocked(blocked);
    for (const control of this.controls.values()) control.tellBlocked(blocked);
  }

  deleteQueue(node: string): void {
    const consumer = this.broker.queues.get(node)?.consumer ?? null;
    this.broker.queues.delete(node);
    const process = this.secondaryOf(node);
    consumer?.connection.down(() => process?.enter(() => process.cancelled()));
  }

  /** A store is broken: its process ends. */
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

  /**
   * It came back with less than it had acknowledged: its process ends, and the next start is
   * another store.
   */
  renewStore(node: string): void {
    this.trace.note(this.now, `renew ${node}`);
    this.kill(node);
    this.diskOf(node).renew();
    this.watcher?.renewed(this.diskOf(node));
    this.timeline.after(RESTART_MS, () => this.start(node));
  }

  /** A node's log is replaced by the snapshot that it has taken, or its machine crashes before. */
  installSnapshot({ node, disk, snapshot }: SimProcess): void {
    this.trace.note(this.now, `install ${node}`);
    this.watcher?.installing(disk, snapshot);
    this.kill(node);
    if (!this.random.chance(0.2)) disk.install(snapshot);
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
    const { idRetention = null, logFormat = 2 } = this.options;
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
      logFormat,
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
