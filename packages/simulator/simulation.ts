/**
 * Runs one simulation of a cluster, and reports the first rule that is broken (checks/README.md lists the
 * rules). A run has these stages:
 *
 * 1. The seed draws a *profile*: the cluster's shape and settings, and the faults of the run. A *wild*
 *    profile adds late starts, swapped or foreign disks, and forces (nemesis/profile.ts).
 * 2. The nodes start, and clients and readers use them while the *nemesis* injects faults.
 * 3. All faults are healed, and the cluster must converge.
 * 4. Depending on the profile, the cluster must then survive the fault of a host, full disks, slow disks and
 *    links, and a pause of a busy master. Finally, the logs are checked against what the clients were told.
 *
 * The nemesis may do more damage than the log is guaranteed to survive. Such a run has *lost its guarantee*,
 * and is checked against fewer rules (checks/guarantee-ledger.ts). It need not converge and skips stage 4,
 * but every client whose timeout expires must still get an answer.
 *
 * A seed always gives the same trace, in Node and in a browser, and however the caller divides the run into
 * steps.
 */

import type { MasterEffect } from '#master/core/events';
import type { Entry } from '#protocol/entry';
import { entryOf, type LogRecord } from '#protocol/record';
import { Availability } from './checks/availability';
import { BrokenInvariant } from './checks/broken-invariant';
import { consumptionFault } from './checks/consumption';
import { FullDisks } from './checks/full-disks';
import { GuaranteeLedger, type GuaranteeStatus } from './checks/guarantee-ledger';
import { History } from './checks/history';
import { LogChecker } from './checks/log-checker';
import { Readers } from './checks/readers';
import { ReadinessChecker } from './checks/readiness';
import { Slowness } from './checks/slowness';
import { Violation } from './checks/violation';
import { Clients } from './model/clients';
import { MasterProcess } from './model/master-process';
import { writeOldLog } from './model/old-log';
import { isSame } from './model/records';
import type { SimProcess } from './model/sim-process';
import { CONSUMER, StreamClients } from './model/stream-clients';
import { type Cores, REAL_CORES, World } from './model/world';
import { Eraser } from './nemesis/eraser';
import { Nemesis } from './nemesis/nemesis';
import {
  describeProfile,
  drawProfile,
  keepsAll,
  type Profile,
  type ProfileWish,
  takesLargeAppends,
} from './nemesis/profile';
import { follow } from './nemesis/schedules';
import { Trimmer } from './nemesis/trimmer';
import { type Course, Playback } from './playback';
import { SeededRandom } from './seeded-random';

export interface SimulationOptions extends ProfileWish {
  readonly seed: number;
  /** The factories of the state machines. The default is the real machines, without a planted bug. */
  readonly cores?: Cores;
  /** If true, the trace keeps every step, with the node's state after it. */
  readonly isTraced?: boolean;
}

export interface Failure {
  /**
   * The rule that was broken. It is `invariant` if a state machine or the model found its own state invalid.
   */
  readonly rule: string;
  readonly what: string;
  /** The recent steps and the state of every node, as text. */
  readonly trace: string;
}

export interface RunResult {
  readonly seed: number;
  readonly profile: Profile;
  /** The hash of the trace, which is the same in every run of a seed with the same options. */
  readonly hash: string;
  /** The number of steps of all state machines. */
  readonly steps: number;
  readonly simulatedMs: number;
  /** The numbers of append attempts that were acknowledged, were refused, or have an unknown outcome. */
  readonly acknowledged: number;
  readonly refused: number;
  readonly unknown: number;
  /** The number of entries that were truncated from a disk. */
  readonly truncations: number;
  /** The number of leaderships that took appends. */
  readonly leaderships: number;
  /** The number of trims that took effect. */
  readonly trims: number;
  /** The number of times that the nemesis performed each kind of act. */
  readonly acts: Readonly<Record<string, number>>;
  /** Whether the log's guarantees still applied at the end of the run. */
  readonly guarantee: GuaranteeStatus;
  readonly failure: Failure | null;
}

/**
 * A healed cluster has to converge in this time, which allows for some elections, backoffs and configuration
 * changes.
 */
const CONVERGENCE_MS = 60_000;
/** A cluster that is not guaranteed to converge runs for this long after the healing. */
const SETTLE_MS = 10_000;
/** The delay after which a halted node is restarted. */
const SUPERVISOR_MS = 1_000;
/** The time for which a healthy cluster is watched for needless elections. */
const CALM_MS = 5_000;
/** The pause of a busy master. It exceeds the longest event loop turns in bench/README.md. */
const BUSY_PAUSE_MS = 600;
/** The probability that a converged run goes on to fill the disks. Runs with in-memory stores never do. */
const FULL_DISKS_SHARE = 0.25;
/** The time for which erasures are requested while the disks fill, and while the first trims free them. */
const FULL_DISKS_ERASING_MS = 5_000;
/** The probability that a converged run goes on with slow disks and links, if its profile allows that. */
const SLOW_SHARE = 0.2;
/** The bytes by which one request and some control records may exceed the master's in-flight limit. */
const IN_FLIGHT_SLACK = 20_000;
/** The limit on a log's control records. A run's elections, trims and membership changes write far fewer. */
const CONTROL_RECORDS_MAX = 2_000;
const OLD_ENTRIES_MAX = 20;

/** Runs a simulation from start to end. */
export function simulate(options: SimulationOptions): RunResult {
  const simulation = new Simulation(options);
  simulation.runUntil(Number.POSITIVE_INFINITY);
  return simulation.result;
}

/** A simulation that the caller can advance step by step. */
export class Simulation {
  readonly profile: Profile;
  readonly world: World;
  /** The first broken rule, or null if none is broken so far. */
  failure: Failure | null = null;
  private readonly playback: Playback;
  private readonly ledger = new GuaranteeLedger();
  private readonly history: History;
  private readonly checker: LogChecker;
  private readonly readers: Readers;
  private readonly clients: Clients;
  private readonly streamClients: StreamClients;
  private readonly nemesis: Nemesis;
  private readonly trimmer: Trimmer;
  private readonly eraser: Eraser;
  private hasFilledDisks = false;
  /**
   * The decoded entries, keyed by their bytes. They are cached because every disk stores the same records.
   */
  private readonly entries = new WeakMap<Uint8Array, Entry>();

  constructor(private readonly options: SimulationOptions) {
    const random = new SeededRandom(options.seed).split('run');
    this.profile = drawProfile(random.split('profile'), options);
    const {
      masters,
      secondaries,
      inFlightBytesMax,
      bufferBytesMax,
      tickMs,
      asBytes,
      clients,
      thinkMs,
      openMembership,
      inMemory,
      isPromotable,
    } = this.profile;
    const idRandom = random.split('id retention');
    const idRetention = idRandom.chance(0.5) ? idRandom.between(10, 200) : null;
    this.history = new History(this.ledger, idRetention ?? undefined);
    const worldOptions = {
      masters,
      secondaries,
      isPromotable,
      hosts: this.profile.hosts,
      openMembership,
      quorumAppend: true,
      inMemory,
      inFlightBytesMax,
      idRetention,
      messageBytesMax: this.profile.messageBytesMax,
      tickMs,
      timers: this.profile.timers ?? {},
      asBytes,
    };
    const cores = withBuffers(options.cores ?? REAL_CORES, bufferBytesMax);
    this.world = new World({ ...worldOptions, cores }, { ...this.profile.faults }, random);
    this.world.trace.keepsEveryStep = options.isTraced ?? false;
    const readiness = new ReadinessChecker(this.world);
    this.checker = new LogChecker(
      this.ledger,
      // The checker counts the records in a reorder buffer, so its byte limit is converted at 60 bytes each.
      { inFlightBytes: inFlightBytesMax + IN_FLIGHT_SLACK, bufferedRecords: bufferBytesMax / 60 },
      {
        appeared: (record) => this.appeared(record),
        halted: (node) => this.halted(node),
        changing: (process) => this.changing(process),
        stepped: (process, effects) => {
          if (process instanceof MasterProcess && this.ledger.isGuaranteed)
            readiness.stepped(process, effects as readonly MasterEffect[]);
        },
      },
    );
    this.world.watcher = this.checker;
    this.nemesis = new Nemesis(this.world, this.profile, this.ledger, random.split('nemesis'), {
      killing: (node) => this.killing(node),
      lost: (node) => this.checker.lost(this.world.diskOf(node)),
      admitting: (node) => this.checker.admitting(node),
    });
    const { world, history, ledger } = this;
    this.readers = new Readers(world, history, ledger, random.split('readers'), this.nemesis.nodes);
    this.clients = new Clients(world, history, this.readers, random.split('clients'), {
      count: clients,
      thinkMs,
      keepsAll: keepsAll(this.profile),
      isForced: this.profile.schedule === 'lost majority',
    });
    this.streamClients = new StreamClients(world, this.clients, random.split('stream clients'));
    this.trimmer = new Trimmer(world, random.split('trims'), this.profile.hasStreams);
    this.eraser = new Eraser(world, random.split('erasures'), (master) => this.checker.checkErased(master));
    if (this.profile.hasOldLog) this.beginWithOldLog(random.split('old log'));
    this.playback = new Playback(world.timeline, this.script());
  }

  /** True if the run has reached its end, or a rule is broken. */
  get isOver(): boolean {
    return this.playback.isOver || this.failure !== null;
  }

  /** Runs up to `end`, in simulated milliseconds, or until the run is over. */
  runUntil(end: number): void {
    this.catchFailure(() => this.playback.runUntil(end));
  }

  /** Runs the next event, if it is due by `end`. Returns false if none was due, or the run is over. */
  step(end: number): boolean {
    return this.catchFailure(() => this.playback.step(end)) === true;
  }

  /** The result of the run so far. */
  get result(): RunResult {
    const { world, history, checker, profile, ledger, failure } = this;
    const { acknowledged, refused, unknown } = history;
    return {
      seed: this.options.seed,
      profile,
      hash: world.trace.hash.toString(16).padStart(8, '0'),
      steps: world.trace.steps,
      simulatedMs: world.now,
      acknowledged,
      refused,
      unknown,
      truncations: checker.truncations,
      leaderships: checker.leaderships,
      trims: this.trimmer.done,
      acts: this.nemesis.counts,
      guarantee: ledger.status,
      failure,
    };
  }

  /** Puts a log of format 2 on the disks. Its committed entries count as acknowledged, and must survive. */
  private beginWithOldLog(random: SeededRandom): void {
    const { world, history, checker } = this;
    const texts = Array.from({ length: random.below(OLD_ENTRIES_MAX) }, (_, at) => `old ${at + 1}`);
    const committed = random.below(texts.length + 1);
    const uncommittedOf = (): number => random.below(texts.length - committed + 1);
    for (const node of writeOldLog(world, { texts, committed, uncommittedOf })) checker.lost(world.diskOf(node));
    for (const [at, operation] of texts.map((text) => history.begin([text])).entries()) {
      history.try(operation);
      if (at < committed) history.recordAcknowledged(operation, { seq: at + 1, isSafe: true });
    }
  }

  /**
   * Calls `run`, and records a broken rule as the run's failure. Returns null if the run is over or fails.
   */
  private catchFailure<T>(run: () => T): T | null {
    if (this.isOver) return null;
    try {
      return run();
    } catch (error) {
      if (!(error instanceof Violation || error instanceof BrokenInvariant)) throw error;
      const rule = error instanceof Violation ? error.rule : 'invariant';
      this.failure = { rule, what: error.message, trace: this.describe() };
      return null;
    }
  }

  /**
   * The script of the whole run. Each `yield` of a `Course` lets the cluster run until that simulated time,
   * in milliseconds.
   */
  private *script(): Course {
    const { profile, nemesis, clients, readers, ledger } = this;
    for (const node of nemesis.nodes) nemesis.plan(nemesis.random.below(800), () => nemesis.start(node));
    // `nemesis.start` ignores a late node before its start time, so such a node needs a start of its own.
    for (const [node, ms] of profile.wild?.late ?? [])
      if (ms < profile.troubleMs) nemesis.plan(ms, () => nemesis.start(node));
    clients.start();
    readers.start();
    this.trimmer.start();
    if (profile.hasErasures === true) this.eraser.start();
    if (profile.hasStreams) this.streamClients.start();
    follow(profile.schedule, nemesis);
    if (profile.wild !== null && profile.schedule !== 'random') nemesis.startRandom(2 * profile.calmMs);
    // In the `amnesia` profile, all stores are in memory and are lost at once.
    if (profile.name === 'amnesia') nemesis.plan(profile.troubleMs - 1_000, () => this.forgetAll());
    yield profile.troubleMs;
    nemesis.heal();
    // Wipe the nodes whose disks hold a foreign log, as an operator would.
    if (ledger.isGuaranteed) nemesis.emptyStrange();
    clients.stop();
    this.streamClients.stop();
    this.trimmer.stop();
    this.eraser.stop();
    if (ledger.isGuaranteed) {
      yield* this.converge();
      if (profile.isPromotable && profile.hosts > 1) yield* this.loseHost();
      if (!profile.inMemory) yield* this.fillDisks();
      // `takesLargeAppends` means that the profile has not lowered the product's size limits.
      if (!profile.inMemory && takesLargeAppends(profile)) yield* this.slowDown();
      // A profile has `timers` only in the runs that test short election timeouts.
      if (profile.isPromotable && profile.timers !== undefined) yield* this.pauseBusyMaster();
      this.judge();
    } else yield* this.expireWaitingClients();
  }

  /**
   * Ends a run that has lost its guarantee. It times out every waiting append, and checks that each is
   * answered.
   */
  private *expireWaitingClients(): Course {
    yield this.world.now + SETTLE_MS;
    const masters = () => this.profile.masters.flatMap((node) => this.world.masterOf(node) ?? []);
    for (const process of masters()) for (const request of process.waiting) process.giveUp(request, 'timeout');
    const isAnswered = () => masters().every(({ waiting }) => waiting.length === 0);
    yield* this.until('L2: every client whose time is up is answered', isAnswered);
    this.readers.stop();
  }

  /** Wipes every node at once and restarts it, so that the cluster begins a new log. */
  private forgetAll(): void {
    this.nemesis.forgetAll();
    // A blank node cannot tell a late announcement from a live master. It would follow the lost log, and the
    // new master would rightly wait for an operator instead of beginning another one.
    this.world.broker.stragglers.loseAll();
    // A consumer stops when it meets another log.
    this.streamClients.stop();
    this.checker.reset();
    this.history.forget();
    this.readers.forget();
    for (const node of this.nemesis.nodes) this.nemesis.plan(100, () => this.nemesis.start(node));
  }

  /**
   * Waits until every log equals the master's and every client is answered. One more append must then
   * succeed, and every damaged record must be repaired.
   */
  private *converge(): Course {
    yield* this.until('L1: the logs become equal', () => this.isConverged());
    yield* this.until('L2: every client is answered', () => this.clients.open.size === 0);
    const { acknowledged } = this.history;
    yield* this.until('L2: a last append is acknowledged by all', () => this.appendUnlessAcknowledged(acknowledged));
    yield* this.until('L1: the logs are equal', () => this.isConverged());
    const isRepaired = (node = ''): boolean => this.world.disks.get(node)?.holes.length === 0;
    if ('flip a bit' in this.nemesis.counts)
      yield* this.until('R1: every damaged record is repaired', () =>
        [this.leadingMaster()?.node, ...this.members].every(isRepaired),
      );
    yield* this.finishErasures();
    if (this.profile.isPromotable) yield* this.checkNoElection();
  }

  private *finishErasures(): Course {
    if (this.profile.hasErasures !== true) return;
    const isFinished = (): boolean => this.leadingMaster()?.machine.view.erasureProgress.unfinished.length === 0;
    yield* this.until('L7: every erasure finishes', () => isFinished() && this.isConverged());
  }

  private *loseHost(): Course {
    const { world, clients, nemesis, checker } = this;
    const master = this.leadingMaster();
    if (master === null) throw new Violation('L1', 'no master leads in a calm cluster');
    const kill = (node: string): void => nemesis.kill(node);
    const random = nemesis.random.split('availability');
    yield* new Availability({ world, clients, random, kill, leaderships: () => checker.leaderships }).check(master);
    yield* this.until('L1: the logs become equal after the host is back', () => this.isConverged());
    yield* this.until('L2: every client is answered after the host is back', () => clients.open.size === 0);
  }

  private *fillDisks(): Course {
    const { world, clients, trimmer, nemesis } = this;
    const random = nemesis.random.split('full disks');
    const master = this.leadingMaster();
    if (master === null || !random.chance(FULL_DISKS_SHARE)) return;
    this.hasFilledDisks = true;
    const kill = (node: string): void => nemesis.kill(node);
    if (this.profile.hasErasures === true) this.eraser.resumeFor(FULL_DISKS_ERASING_MS);
    yield* new FullDisks({ world, clients, trimmer, random, kill }).check(master);
    this.eraser.stop();
    yield* this.finishErasures();
    yield* this.until('L1: the logs become equal after the disks have room', () => this.isConverged());
    yield* this.until('L2: every client is answered after the disks have room', () => clients.open.size === 0);
  }

  private *slowDown(): Course {
    const { world, clients, nemesis, checker } = this;
    const random = nemesis.random.split('slowness');
    const master = this.leadingMaster();
    if (master === null || !(this.options.slow ?? random.chance(SLOW_SHARE))) return;
    // The queues of a lost broker may still be stalled. Each member would then need its own copy of the
    // records through the master's link, so the check waits until every batch is confirmed.
    yield* this.until('L1: the broker confirms every batch', () => master.machine.view.inFlightBytes === 0);
    const kill = (node: string): void => nemesis.kill(node);
    yield* new Slowness({ world, clients, random, kill, leaderships: () => checker.leaderships }).check(master);
    yield* this.until('L1: the logs become equal after the slowness', () => this.isConverged());
    yield* this.until('L2: every client is answered after the slowness', () => clients.open.size === 0);
  }

  /**
   * Checks that a master stays the leader when a large request pauses it for longer than a short election
   * timeout. With several hosts, one host then fails while the request is still running.
   */
  private *pauseBusyMaster(): Course {
    const { world, checker, profile } = this;
    const master = this.leadingMaster();
    const { leaderships } = checker;
    if (master === null) throw new Violation('L1', 'no master leads in a calm cluster');
    master.dispatch({ type: 'busy', isBusy: true });
    master.freeze();
    yield world.now + BUSY_PAUSE_MS;
    master.thaw();
    yield world.now + CALM_MS;
    if (checker.leaderships !== leaderships) throw new Violation('L5', 'a busy master is deposed by its pause');
    if (profile.hosts > 1) yield* this.loseHost();
  }

  /** Checks that no new master is elected while nothing is wrong. */
  private *checkNoElection(): Course {
    const { leaderships } = this.checker;
    yield this.world.now + CALM_MS;
    if (this.checker.leaderships !== leaderships)
      throw new Violation('L1', 'another master is elected, and nothing is wrong');
  }

  /**
   * Returns whether the count of acknowledged appends has risen above `acknowledged`. If it has not, and no
   * append is waiting for its answer, this sends a new append. Several may be needed, because a master that
   * has just lost the lock can refuse the append or be deposed during it.
   */
  private appendUnlessAcknowledged(acknowledged: number): boolean {
    const master = this.leadingMaster();
    if (this.history.acknowledged > acknowledged) return true;
    if (master !== null && this.clients.open.size === 0) this.clients.appendOnce(master, 'all');
    return false;
  }

  /**
   * Polls `condition` until it holds, and throws if that takes longer than `CONVERGENCE_MS`.
   * @param what the rule's two-character name and the expectation, as in "L1: the logs are equal"
   */
  private *until(what: string, condition: () => boolean): Course {
    const { timeline } = this.world;
    const deadline = timeline.now + CONVERGENCE_MS;
    while (!condition()) {
      this.readmitRemoved();
      if (timeline.now >= deadline)
        throw new Violation(what.slice(0, 2), `not within ${CONVERGENCE_MS} ms: ${what.slice(4)}`);
      yield timeline.now + 100;
    }
  }

  /**
   * Readmits the removed nodes that should be members in the end, as an operator would. A removed node never
   * rejoins by itself.
   */
  private readmitRemoved(): void {
    const master = this.leadingMaster();
    // Wait until a master leads and accepts requests.
    if (master?.machine.view.refusal(this.world.now) !== null) return;
    for (const node of this.members) if (master.machine.view.removed.includes(node)) this.nemesis.admit(master, node);
  }

  private isConverged(): boolean {
    const master = this.leadingMaster();
    if (master === null) return false;
    const { machine, disk } = master;
    if (
      machine.view.whyNotReady(this.world.now) !== null ||
      machine.view.commit !== machine.view.head ||
      machine.view.members.length !== this.members.length
    )
      return false;
    return this.members.every((node) => {
      const process = this.world.secondaryOf(node);
      if (process === null || process.machine.status !== 'ok') return false;
      return (
        process.disk.durableRecords.length === disk.durableRecords.length &&
        process.machine.commit === machine.view.commit
      );
    });
  }

  /**
   * The nodes that the healed cluster must have as members, apart from the master. *Guests* are nodes that
   * the settings do not name, and that become members by joining.
   */
  private get members(): readonly string[] {
    const all = [...this.profile.secondaries, ...(this.profile.wild?.guests ?? [])];
    // If any node may lead, the profile's `secondaries` names all nodes, including the current master.
    const leader = this.profile.isPromotable ? this.leadingMaster()?.node : undefined;
    return all.filter((node) => node !== leader);
  }

  /** Returns the master that leads and holds the lock, or null if there is none. */
  private leadingMaster(): MasterProcess | null {
    for (const node of this.profile.masters) {
      const process = this.world.masterOf(node);
      if (process?.isUp === true && process.machine.view.phaseName === 'leader' && this.world.broker.holder === node)
        return process;
    }
    return null;
  }

  /** Checks the final logs against each other, and against what the clients and readers were told. */
  private judge(): void {
    const master = this.leadingMaster();
    if (master === null) throw new Violation('L1', 'no master leads in the end');
    const log = master.disk.durableRecords;
    this.checker.checkComplete(master, log);
    for (const node of this.members) this.checkEqual(node, log);
    for (const process of this.world.processes.values()) this.checker.checkShown(process);
    for (const node of [master.node, ...this.members]) this.checkHidden(node, master);
    this.readers.stop();
    this.readers.judge(master);
    const entries: Entry[] = [];
    for (const { control, bytes } of log.map((record) => this.checker.erasures.originalOf(record)))
      if (control === null) entries.push(this.entries.get(bytes) ?? entryOf(bytes));
    this.history.judge(entries);
    const fault = consumptionFault(entries, CONSUMER);
    if (fault !== null) throw new Violation('C1', fault);
    // `keepsAll` means that the run has a single master, which never loses its disk. No node may then have
    // truncated a complete unit. `wholeTruncations` counts the truncated entries that ended a unit.
    if (keepsAll(this.profile) && this.checker.wholeTruncations > 0)
      throw new Violation('S4', `${this.checker.truncations} entries were cut, and the one master has kept its disk`);
  }

  /**
   * Checks that a node hides only trimmed entries from its readers. A trim normally has a record in the final
   * log. The retention policy trims without a record (`isUnrecorded`), and a full disk may have had no space
   * for one. For such trims, the check uses the highest trim point that was requested.
   */
  private checkHidden(node: string, { shown: { outline } }: MasterProcess): void {
    const wasFull = this.hasFilledDisks || 'fill disk' in this.nemesis.counts;
    const unrecordedTrimPoint = this.checker.trims.limit(outline.identity, wasFull ? 'all' : 'unrecorded');
    const retained = Math.max(outline.firstSeqAt(outline.lastIndex), unrecordedTrimPoint);
    const shown = this.world.shown(node)?.firstVisible ?? 1;
    if (shown > retained) throw new Violation('S8', `${node} begins at ${shown}, but the log retains ${retained}`);
  }

  private checkEqual(node: string, log: readonly LogRecord[]): void {
    const { durableRecords } = this.world.diskOf(node);
    const at = log.findIndex((record, index) => {
      const own = durableRecords[index];
      return own === undefined || !isSame(own, record);
    });
    if (at >= 0 || durableRecords.length !== log.length)
      throw new Violation('L1', `${node} differs at index ${at + 1}`);
  }

  /** Checks a record when the first node stores it, and reports its entry to the history. */
  private appeared(record: LogRecord): void {
    const controlRecords = record.index - record.seq;
    if (controlRecords > CONTROL_RECORDS_MAX) throw new Violation('bounds', 'control records without end');
    if (record.control !== null) return;
    const { bytes } = record;
    const entry = this.entries.get(bytes) ?? entryOf(bytes);
    this.entries.set(bytes, entry);
    this.history.recordEntry(entry);
  }

  /** Ends the open appends at a master that the nemesis is about to kill. */
  private killing(node: string): void {
    const process = this.world.masterOf(node);
    if (process === null) return;
    this.world.timeline.after(0, () => this.clients.lost(process));
  }

  /** Ends the open appends at a master that is about to become a secondary. */
  private changing(process: SimProcess): void {
    if (process instanceof MasterProcess) this.world.timeline.after(0, () => this.clients.lost(process));
  }

  /** Ends the open appends at a node whose store is broken, and restarts the node as a supervisor would. */
  private halted(node: string): void {
    for (const { process } of this.clients.open)
      if (process.node === node && !process.isAlive) this.clients.lost(process);
    this.world.timeline.after(SUPERVISOR_MS, () => this.world.start(node));
  }

  private describe(): string {
    const { seed } = this.options;
    return [
      `seed ${seed}: ${describeProfile(this.profile)}`,
      ...this.world.trace.lines().slice(this.options.isTraced === true ? 0 : -80),
      `${this.ledger.status}${this.ledger.why === null ? '' : `: ${this.ledger.why}`}`,
      `${this.world}`,
    ].join('\n');
  }
}

/** Returns cores whose secondaries have reorder buffers of `bytesMax`, so that a run can reach that limit. */
function withBuffers(cores: Cores, bytesMax: number): Cores {
  return {
    ...cores,
    secondary: (settings, start) => cores.secondary({ ...settings, reorderBytesMax: bytesMax }, start),
  };
}
