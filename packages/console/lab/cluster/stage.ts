/**
 * Defines a *stage*, the simulated cluster that the lab currently plays. It is either a cluster on which the
 * user can act (lab-cluster.ts), or a run of `npm run sim` (seed-run.ts).
 */

import type { Biography } from '#console/model/source';
import type { Journal } from '../traffic/journal';
import type { Traffic } from '../traffic/traffic';
import type { Shown } from './cluster-view';

/** All times are simulated milliseconds since the start of the stage. */
export interface Stage extends Shown {
  readonly journal: Journal;
  readonly traffic: Traffic;
  /** Whether time has stopped for good, because an invariant was violated or the run has ended. */
  readonly isOver: boolean;
  /** The description of the violated invariant, or null if none was violated. */
  readonly failure: string | null;
  /** Returns the history that the node recorded for an entry as master, or null if it has none. */
  historyOf(node: string, seq: number): Biography | null;
  /** Lets time pass up to `end`. */
  runUntil(end: number): void;
  /** Runs the next event or act if it is due by `end`. Returns false if none was due. */
  step(end: number): boolean;
}
