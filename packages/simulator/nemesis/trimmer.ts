/**
 * Gives up the beginning of the log now and then: as an operator, up to any seq or beyond what may be, or
 * by the age of the entries, while the clock of one node is wrong. Some trims are purges.
 */
import type { Trim, TrimWay } from '#master/core/events';
import { entryOf } from '#protocol/record';
import type { SeededRandom } from '#simulator/seeded-random';
import { Violation } from '../checks/violation';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';

/** Runs in which the log is trimmed. */
const SHARE = 0.3;
const EAGER_SHARE = 0.5;
/** Entries that an eager trim leaves at most. */
const EAGER_KEPT = 10;
/** Mean time between two trims, in milliseconds. */
const REST_MS = 1_500;
/** Entries that are older are trimmed by age. */
const AGE_MS = 3_000;
/** More than the age, and less than the step at which the clocks are not trusted any more. */
const AHEAD_MS = 50_000;

export class Trimmer {
  /** Trims that took effect. */
  done = 0;
  private isOver = false;

  constructor(
    private readonly world: World,
    private readonly random: SeededRandom,
    /** Trims in more runs, and close to the commit: that drops whole streams and forces snapshots. */
    private readonly isEager = false,
  ) {}

  start(): void {
    if (!this.random.chance(this.isEager ? EAGER_SHARE : SHARE)) return;
    const { masters, secondaries } = this.world.options;
    this.world.wrongClock = { node: this.random.pick([...masters, ...secondaries]), aheadMs: AHEAD_MS };
    this.rest();
  }

  stop(): void {
    this.isOver = true;
  }

  private rest(): void {
    this.world.timeline.after(1 + this.random.below(2 * REST_MS), () => {
      if (this.isOver) return;
      const masters = this.world.options.masters.flatMap((node) => this.world.masterOf(node) ?? []);
      if (masters.length > 0) this.trim(this.random.pick(masters));
      this.rest();
    });
  }

  private trim(process: MasterProcess): void {
    const { commit } = process.machine.view;
    const lowest = this.isEager ? Math.max(commit - EAGER_KEPT, 1) : 1;
    const isByAge = this.random.chance(0.5);
    const before = isByAge ? this.firstYoung(process) : this.random.between(lowest, commit + 3);
    this.ask(process, before, { purge: this.random.chance(0.3), isUnrecorded: isByAge && this.random.chance(0.5) });
  }

  /** Trims, and checks the answer. */
  ask(process: MasterProcess, before: number, way: TrimWay, done: () => void = () => undefined): void {
    const onOutcome = (trim: Trim): void => {
      if (trim.outcome !== 'done') return;
      this.done += 1;
      if (!way.isUnrecorded) this.check(process, trim.first, before);
      if (!way.isUnrecorded && way.purge) this.checkPurged(process, before);
      done();
    };
    process.trim(before, onOutcome, undefined, way);
  }

  /** Seq of the first entry that RETENTION_AGE would keep. */
  private firstYoung({ node, machine, disk, time }: MasterProcess): number {
    const { view } = machine;
    const voters = view.outline.newestConfiguration().members?.voters ?? [];
    // One voter has nobody to ask.
    if (time === null || voters.length < 2) return view.first;
    const { now } = this.world;
    for (let seq = view.first; seq <= view.commit; seq += 1) {
      const record = disk.view[(view.outline.indexOf(seq) ?? 0) - 1];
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

  /** A disk that was replaced or rolled back since its node confirmed the purge is no concern of the master. */
  private checkPurged({ node: master, machine }: MasterProcess, before: number): void {
    for (const node of [master, ...machine.view.members]) {
      const { durableRecords, base, lostStores } = this.world.diskOf(node);
      const left = durableRecords.slice(base).find(({ control, seq }) => control === null && seq < before);
      if (left !== undefined && lostStores.size === 0)
        throw new Violation('trim', `the purge to ${before} is confirmed, and ${node} holds entry ${left.seq}`);
    }
  }
}
