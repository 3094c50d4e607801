/**
 * Trims the log at random times during a run, and checks the results (rule `trim` in checks/README.md). There
 * are two kinds of trim, and either may be a purge:
 *
 * - An operator trims to a random seq, which may lie beyond the commit.
 * - Retention trims by the age of the entries, while the clock of one node is ahead. Some of these trims are
 *   *unrecorded*: they move the trim point without appending a trim record.
 */
import type { Trim, TrimOptions } from '#master/core/events';
import { entryOf } from '#protocol/record';
import type { SeededRandom } from '#simulator/seeded-random';
import { Violation } from '../checks/violation';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';

/** The share of the runs in which the log is trimmed, unless the trimmer is eager (`isEager`). */
const SHARE = 0.3;
/** The share of the runs in which the log is trimmed, if the trimmer is eager. */
const EAGER_SHARE = 0.5;
/** In an eager run, an operator trims to a seq that is at most this far below the commit. */
const EAGER_KEPT = 10;
/** The mean time between two trims. */
const INTERVAL_MS = 1_500;
/** The age at which retention trims an entry. */
const AGE_MS = 3_000;
/**
 * The time by which the wrong clock is ahead. It exceeds `AGE_MS`, so that trusting this clock would expire
 * young entries. It stays below the master's `SKEW_MS_MAX`, beyond which the master stops trusting the
 * clocks.
 */
const AHEAD_MS = 50_000;

export class Trimmer {
  /** The number of trims that took effect. */
  done = 0;
  private isOver = false;

  constructor(
    private readonly world: World,
    private readonly random: SeededRandom,
    /**
     * An eager trimmer acts in more runs, and trims close to the commit. That drops whole streams, and makes
     * lagging nodes fetch snapshots.
     */
    private readonly isEager = false,
  ) {}

  start(): void {
    if (!this.random.chance(this.isEager ? EAGER_SHARE : SHARE)) return;
    const { masters, secondaries } = this.world.options;
    this.world.wrongClock = { node: this.random.pick([...masters, ...secondaries]), aheadMs: AHEAD_MS };
    this.planTrim();
  }

  stop(): void {
    this.isOver = true;
  }

  private planTrim(): void {
    this.world.timeline.after(1 + this.random.below(2 * INTERVAL_MS), () => {
      if (this.isOver) return;
      const masters = this.world.options.masters.flatMap((node) => this.world.masterOf(node) ?? []);
      if (masters.length > 0) this.trim(this.random.pick(masters));
      this.planTrim();
    });
  }

  private trim(process: MasterProcess): void {
    const { commit } = process.machine.view;
    const lowest = this.isEager ? Math.max(commit - EAGER_KEPT, 1) : 1;
    const isByAge = this.random.chance(0.5);
    const before = isByAge ? this.firstYoung(process) : this.random.between(lowest, commit + 3);
    this.ask(process, before, { purge: this.random.chance(0.3), isUnrecorded: isByAge && this.random.chance(0.5) });
  }

  /** Requests a trim of the entries below `before`. If it succeeds, checks the result and calls `done`. */
  ask(process: MasterProcess, before: number, options: TrimOptions, done: () => void = () => undefined): void {
    const onOutcome = (trim: Trim): void => {
      if (trim.outcome !== 'done') return;
      this.done += 1;
      if (!options.isUnrecorded) this.check(process, trim.first, before);
      if (!options.isUnrecorded && options.purge) this.checkPurged(process, before);
      done();
    };
    process.trim(before, onOutcome, undefined, options);
  }

  /**
   * Returns the seq of the first entry that RETENTION_AGE would keep. The master's `time` comes from the
   * voters' clocks, and `world.now` is the true time. Throws a `Violation` if the master's time would expire
   * an entry that is really still young.
   */
  private firstYoung({ node, machine, disk, time }: MasterProcess): number {
    const { view } = machine;
    const voters = view.outline.newestConfiguration().members?.voters ?? [];
    // A single voter has no other clock that could outvote its own, so nothing is trimmed by age.
    if (time === null || voters.length < 2) return view.first;
    const { now } = this.world;
    for (let seq = view.first; seq <= view.commit; seq += 1) {
      const record = disk.view[(view.outline.indexOf(seq) ?? 0) - 1];
      // A simulated timestamp is `t` followed by the time in milliseconds.
      const appendedAt = record === undefined ? now : Number(entryOf(record.bytes).ts.slice(1));
      if (appendedAt >= time - AGE_MS) return seq;
      if (appendedAt >= now - AGE_MS)
        throw new Violation('trim', `${node} takes entry ${seq} of ${now - appendedAt} ms ago for ${AGE_MS} ms old`);
    }
    return view.commit + 1;
  }

  private check({ node, machine }: MasterProcess, first: number, before: number): void {
    if (first < before || machine.view.first !== first)
      throw new Violation(
        'trim',
        `${node} is trimmed to ${first}, asked for ${before}, and shows ${machine.view.first}`,
      );
  }

  /**
   * Checks that no member still holds a purged entry. A node that has ever lost a store is exempt, because
   * its disk may have been replaced or rolled back after it confirmed the purge.
   */
  private checkPurged({ node: master, machine }: MasterProcess, before: number): void {
    for (const node of [master, ...machine.view.members]) {
      const { durableRecords, base, lostStores } = this.world.diskOf(node);
      const left = durableRecords.slice(base).find(({ control, seq }) => control === null && seq < before);
      if (left !== undefined && lostStores.size === 0)
        throw new Violation('trim', `the purge to ${before} is confirmed, and ${node} holds entry ${left.seq}`);
    }
  }
}
