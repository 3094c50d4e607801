/**
 * What a row of the table is: what was measured, and the limit that was measured in the same run
 * beside it.
 */
import type { BenchCluster, ClusterOptions } from './cluster';
import type { Percentiles } from './load/histogram';
import type { Budget } from './recorders/way';

interface Limit {
  /** Its name in the table, as "the bare shape". */
  readonly what: string;
  readonly value: number;
}

export interface RowResult {
  readonly id: string;
  readonly title: string;
  readonly value: number;
  readonly unit: string;
  readonly limit?: Limit;
  /** value / limit, or what else the row is a ratio of; what CI compares. */
  readonly ratio?: number;
  /** Both absent: the row has no target. */
  readonly floor?: number;
  readonly goal?: number;
  /** Of `value` and `ratio`, which one `floor` and `goal` are for; default value. */
  readonly judged?: 'value' | 'ratio';
  /** Is less better? */
  readonly lessIsBetter?: boolean;
  readonly latencyMs?: Percentiles;
  /** CPU time of all nodes an entry, in microseconds; comparable within one run. */
  readonly cpuMicros?: number;
  /** Whatever else is worth knowing. */
  readonly notes?: readonly string[];
}

/** Points of a plot. */
export interface Series {
  readonly id: string;
  readonly title: string;
  readonly x: string;
  readonly y: string;
  readonly points: readonly { readonly x: number; readonly y: number }[];
}

export interface Measurement {
  readonly rows: readonly RowResult[];
  readonly series?: readonly Series[];
  readonly budgets?: readonly Budget[];
}

export interface BenchContext {
  readonly isQuick: boolean;
  readonly amqpUrl: string;
  /** Where the compiled product is. */
  readonly dist: string;
  /** Another compiled product to compare with; null: none. */
  readonly otherDist: string | null;
  /** Of one measurement. */
  readonly seconds: number;
  /** Of the row that takes long. */
  readonly soakMinutes: number;
  /** The cluster that rows share: two secondaries. */
  cluster(): Promise<BenchCluster>;
  /** One of the row's own, to be stopped by it. */
  newCluster(secondaries: number, env?: Readonly<Record<string, string>>, variant?: Variant): Promise<BenchCluster>;
  /** A folder that is deleted after the run. */
  directory(name: string): string;
  say(text: string): void;
  /** Measures the baseline of reads. */
  rawStream(): Promise<LimitMeasured>;
}

/** Another build, Node executable or broker address than that of the run; `isCold` skips the warm-up. */
export type Variant = Partial<Pick<ClusterOptions, 'dist' | 'node' | 'amqpUrls'>> & { readonly isCold?: boolean };

export interface LimitMeasured {
  readonly value: number;
}

export interface Row {
  readonly id: string;
  readonly title: string;
  measure(context: BenchContext): Promise<Measurement>;
}
