/**
 * Runs the production state machines (the *cores*) and their clients on the simulation's broker, disks and
 * clock. The user or a scene performs *acts* on this cluster, such as an append or a kill. The cluster
 * records every act, so that a link can replay it.
 *
 * The simulation's checkers verify the invariants at every step, with two exceptions:
 *
 * - The setup may remove a rule of the protocol, such as deduplication, to show the harm (rules.ts). The
 *   invariants are then not checked.
 * - A user may cause more damage than the log is guaranteed to survive, such as the loss of most disks. The
 *   checkers then skip the invariants that such damage may break
 *   (packages/simulator/checks/guarantee-ledger.ts).
 */

import type { Biography } from '#console/model/source';
import type { AnsweredAppends, Faults } from '#console/model/view';
import { BrokenInvariant } from '#simulator/checks/broken-invariant';
import { GuaranteeLedger } from '#simulator/checks/guarantee-ledger';
import { Violation } from '#simulator/checks/violation';
import { CALM } from '#simulator/model/faults';
import { World } from '#simulator/model/world';
import { type Course, Playback } from '#simulator/playback';
import { SeededRandom } from '#simulator/seeded-random';
import { describeAct } from '../traffic/act-wording';
import { Journal } from '../traffic/journal';
import { Traffic } from '../traffic/traffic';
import type { Act, TimedAct } from './acts';
import { Appends, type OutcomeListener } from './appends';
import { Forcing } from './forcing';
import { LabChecker, withoutChecks } from './lab-checker';
import { NodeFaults } from './node-faults';
import { perform } from './performing';
import { RecordedCores } from './recorded-cores';
import { RULES } from './rules';
import { namesOf, type Setup } from './setup';
import type { Stage } from './stage';

/** The interval between two ticks of a state machine, in simulated milliseconds. */
const TICK_MS = 50;
/** The master's limit on bytes in flight. It equals the default of MAX_IN_FLIGHT_BYTES. */
const IN_FLIGHT_BYTES_MAX = 1 << 26;

export class LabCluster implements Stage {
  readonly canAct = true;
  readonly world: World;
  readonly journal: Journal;
  readonly traffic: Traffic;
  readonly ledger = new GuaranteeLedger();
  readonly checker: LabChecker;
  readonly appends: Appends;
  readonly faults: NodeFaults;
  readonly forcing: Forcing;
  /** All acts that were performed so far, oldest first. */
  readonly acts: TimedAct[] = [];
  readonly shutdowns = new Map<string, number>();
  failure: string | null = null;
  private readonly cores = new RecordedCores();
  /** Patches the cores' methods if the setup removes a rule. Returns the functions that restore them. */
  private readonly patchCores: () => readonly (() => void)[];
  private playback: Playback;

  constructor(
    readonly setup: Setup,
    onOutcome: OutcomeListener,
  ) {
    const random = new SeededRandom(setup.seed).split('lab');
    const rule = setup.without === undefined ? null : RULES[setup.without];
    this.patchCores = rule?.plant ?? (() => []);
    const options = {
      ...namesOf(setup),
      isPromotable: setup.leaders === 'any',
      openMembership: false,
      quorumAppend: true,
      inFlightBytesMax: IN_FLIGHT_BYTES_MAX,
      tickMs: TICK_MS,
      asBytes: false,
      cores: { ...this.cores, ...rule?.cores?.(this.cores) },
    };
    this.world = new World(options, { ...CALM }, random);
    this.journal = new Journal(this.world);
    this.traffic = new Traffic(this.world, this.journal);
    this.appends = new Appends(this.world, onOutcome);
    this.faults = new NodeFaults(this.world, random.split('node faults'));
    this.forcing = new Forcing(this.world, this.ledger, this.journal);
    this.checker = new LabChecker(this);
    this.world.watcher = rule === null ? this.checker : withoutChecks(this.checker);
    this.playback = new Playback(this.world.timeline, idleCourse());
    for (const node of this.nodes) this.world.start(node);
  }

  get nodes(): readonly string[] {
    const { masters, secondaries } = this.world.options;
    return [...new Set([...masters, ...secondaries])];
  }

  /** Whether a rule of the protocol is removed. */
  get isUnguarded(): boolean {
    return this.setup.without !== undefined;
  }

  get isOver(): boolean {
    return this.failure !== null;
  }

  get answered(): readonly AnsweredAppends[] {
    return this.appends.answered;
  }

  faultsOf(node: string): Faults | null {
    return this.faults.of(node);
  }

  historyOf(node: string, seq: number): Biography | null {
    return this.cores.historyOf(node, seq);
  }

  /** Replaces the course, the script of future acts. Without an argument, no further acts are scheduled. */
  follow(course: Course = idleCourse()): void {
    this.playback = new Playback(this.world.timeline, course);
  }

  runUntil(end: number): void {
    this.attempt(() => this.playback.runUntil(end));
  }

  step(end: number): boolean {
    return this.attempt(() => this.playback.step(end)) === true;
  }

  /** Records the act, and performs it at the current simulated time. */
  perform(act: Act): void {
    this.acts.push({ atMs: this.world.now, act });
    const text = describeAct(act);
    if (text !== null) this.journal.note(text);
    this.attempt(() => perform(act, this));
  }

  /**
   * Calls `run` with the setup's rule removed, if it names one. A violated invariant stops the cluster for
   * good. Returns null if the cluster is stopped.
   */
  private attempt<T>(run: () => T): T | null {
    if (this.isOver) return null;
    const restorers = this.patchCores();
    try {
      return run();
    } catch (error) {
      if (!(error instanceof Violation || error instanceof BrokenInvariant)) throw error;
      this.failure = error.message;
      return null;
    } finally {
      // Removing a rule patches prototypes, which all clusters share.
      for (const restore of restorers) restore();
    }
  }
}

/** A course that never acts and never ends, so that time keeps passing. */
function* idleCourse(): Course {
  yield Number.POSITIVE_INFINITY;
}
