import type { Cores } from '#simulator/model/world';
import type { Schedule } from '#simulator/nemesis/profile';

export interface PlantedBug {
  readonly name: string;
  /** Within how many seeds it has to be found. */
  readonly seeds: number;
  /** A schedule that is known to bring it out; left out: any. */
  readonly schedule?: Schedule;
  /** Only a run at the borders of a log's life can show it. */
  readonly wild?: true;
  /** It is shown only, or soonest, where any node may lead, or (false) where roles are fixed. */
  readonly promotable?: boolean;
  /** It needs the stream workload. */
  readonly streams?: boolean;
  /** It needs a run that begins with a log of format 2. */
  readonly oldLog?: true;
  /** It needs an operator who erases entries. */
  readonly erasures?: true;
  /** It needs late or repeated messages. */
  readonly stragglers?: true;
  /** It needs slow disks or links. */
  readonly slow?: true;
  /** It needs a short election timeout. */
  readonly timers?: 'fast';
  /** The rule that must detect it; left out: any. */
  readonly rule?: string;
  readonly cores?: Cores;
  /** Puts the bug into a leaf of all machines; returns what takes it out again. */
  readonly plant?: () => () => void;
}
