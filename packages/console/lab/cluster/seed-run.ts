/**
 * Replays a run of `npm run sim` in the lab. The seed decides all faults and appends, so the user can only
 * watch.
 */

import type { Biography } from '#console/model/source';
import type { AnsweredAppends } from '#console/model/view';
import type { World } from '#simulator/model/world';
import { describeProfile } from '#simulator/nemesis/profile';
import { Simulation, type SimulationOptions } from '#simulator/simulation';
import { Journal } from '../traffic/journal';
import { Traffic } from '../traffic/traffic';
import { RecordedCores } from './recorded-cores';
import type { Stage } from './stage';

export class SeedRun implements Stage {
  readonly canAct = false;
  readonly isUnguarded = false;
  readonly shutdowns: ReadonlySet<string> = new Set();
  readonly answered: readonly AnsweredAppends[] = [];
  readonly journal: Journal;
  readonly traffic: Traffic;
  private readonly cores = new RecordedCores();
  private readonly simulation: Simulation;

  constructor(options: Omit<SimulationOptions, 'cores' | 'isTraced'>) {
    this.simulation = new Simulation({ ...options, cores: this.cores });
    this.journal = new Journal(this.world);
    this.traffic = new Traffic(this.world, this.journal);
  }

  get world(): World {
    return this.simulation.world;
  }

  get nodes(): readonly string[] {
    const { masters, secondaries, wild } = this.simulation.profile;
    // The guests are nodes that the masters' settings do not name. They become members by joining.
    return [...new Set([...masters, ...secondaries, ...(wild?.guests ?? [])])];
  }

  get isOver(): boolean {
    return this.simulation.isOver;
  }

  get failure(): string | null {
    return this.simulation.failure?.what ?? null;
  }

  /** The settings and faults that were drawn from the seed, as several lines of text. */
  get profile(): string {
    return describeProfile(this.simulation.profile);
  }

  get hash(): string {
    return this.simulation.result.hash;
  }

  faultsOf(): null {
    return null;
  }

  historyOf(node: string, seq: number): Biography | null {
    return this.cores.historyOf(node, seq);
  }

  runUntil(end: number): void {
    this.simulation.runUntil(end);
  }

  step(end: number): boolean {
    return this.simulation.step(end);
  }
}
