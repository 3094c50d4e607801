/**
 * Samples the cluster's state once a second, and computes the charts' curves from the samples of the last
 * minutes: throughput, latency and lag.
 *
 * Times come from the source's clock. In the lab, that clock can stand still, run faster or go back.
 */
import type { AnsweredAppends, ClusterView } from '#console/model/view';
import { LATENCY_BOUNDS_MS } from '#console/model/view';
import { lagOf, positionsOf } from './node-states';

export const SAMPLE_MS = 1000;
/** The number of samples that are kept, which covers about five minutes. */
export const SAMPLES_MAX = 300;
/** A latency percentile covers the appends that were answered during this many samples. */
const LATENCY_SAMPLES = 10;
/** A rate is averaged over this many intervals between samples. */
const RATE_SAMPLES = 2;

export interface Sample {
  readonly atMs: number;
  /** The master's head, or null if no master reported. */
  readonly head: number | null;
  /** The applied seq of each running node whose position is known. */
  readonly applied: ReadonlyMap<string, number>;
  /** The lag of each node, including the stopped ones. Null means that the lag is unknown. */
  readonly lags: ReadonlyMap<string, number | null>;
  readonly answered: readonly AnsweredAppends[];
}

/** One value for each sample. Null means that the value was unknown at that time. */
export type Curve = readonly (number | null)[];

/**
 * Returns the samples with a new sample of `view`, or `samples` itself if the last sample is too recent. If
 * the clock has gone back, the earlier samples are dropped.
 */
export function addSample(samples: readonly Sample[], view: ClusterView): readonly Sample[] {
  const last = samples.at(-1);
  const sample = sampleOf(view);
  if (last === undefined || view.atMs < last.atMs) return [sample];
  if (view.atMs - last.atMs < SAMPLE_MS) return samples;
  return [...samples.slice(1 - SAMPLES_MAX), sample];
}

function sampleOf(view: ClusterView): Sample {
  const { atMs, quorum, nodes, answered } = view;
  const running = nodes.filter(({ state }) => state !== 'unreachable' && state !== 'stopped');
  const known = running.filter((node) => positionsOf(node).applied !== null);
  const applied = new Map(known.map((node) => [node.id, node.applied]));
  const lags = new Map(nodes.map((node) => [node.id, lagOf(node, view)]));
  return { atMs, head: quorum === null ? null : view.head, lags, applied, answered };
}

/** Returns the time of each sample, in seconds of the source's clock. */
export function times(samples: readonly Sample[]): readonly number[] {
  return samples.map(({ atMs }) => atMs / 1000);
}

/** Returns the growth of the log at each sample, in entries per second. */
export function throughput(samples: readonly Sample[]): Curve {
  return samples.map((sample, at) => growth(samples[at - RATE_SAMPLES] ?? samples[0], sample, ({ head }) => head));
}

/** Returns how many entries per second the node has recently stored, or null if that is unknown. */
export function rateOf(samples: readonly Sample[], node: string): number | null {
  const last = samples.at(-1);
  return last === undefined
    ? null
    : growth(samples.at(-1 - RATE_SAMPLES) ?? samples[0], last, ({ applied }) => applied.get(node) ?? null);
}

function growth(from: Sample | undefined, to: Sample, position: (sample: Sample) => number | null): number | null {
  if (from === undefined || from.atMs >= to.atMs) return null;
  const before = position(from);
  const after = position(to);
  return before === null || after === null ? null : (Math.max(0, after - before) * 1000) / (to.atMs - from.atMs);
}

/** Returns the number of entries by which the node was behind the master at each sample. */
export function lag(samples: readonly Sample[], node: string): Curve {
  return samples.map(({ lags }) => lags.get(node) ?? null);
}

/** Returns the nodes that occur in any sample, sorted by name. */
export function nodesOf(samples: readonly Sample[]): readonly string[] {
  const nodes = new Set(samples.flatMap(({ lags }) => [...lags.keys()]));
  return [...nodes].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/**
 * Returns the write concerns of the answered appends, in the order in which they first occur in the samples.
 */
export function concerns(samples: readonly Sample[]): readonly string[] {
  return [...new Set(samples.flatMap(({ answered }) => answered.map(({ w }) => w)))];
}

/**
 * Returns a latency percentile of the appends with write concern `w` at each sample, in milliseconds. `share`
 * is the percentile as a fraction, such as 0.99.
 */
export function latency(samples: readonly Sample[], w: string, share: number): Curve {
  // `within` is a cumulative histogram of latencies. The difference of two readings covers the appends that
  // were answered between them.
  const within = samples.map(({ answered }) => answered.find((each) => each.w === w)?.within ?? []);
  return within.map((after, at) => percentile(within[at - LATENCY_SAMPLES] ?? within[0] ?? [], after, share));
}

/**
 * Returns a latency percentile, in milliseconds, of the appends that were answered between two readings of a
 * histogram. Returns null if no append was answered. The result is interpolated within its bucket, and is
 * capped at the last bound.
 *
 * @param before the earlier reading of `AnsweredAppends.within`. If it is empty, or its total exceeds that of
 * `after` because another process has begun to count, then all appends in `after` are new.
 * @param share the percentile as a fraction, such as 0.99
 */
export function percentile(before: readonly number[], after: readonly number[], share: number): number | null {
  const wasReset = (before.at(-1) ?? 0) > (after.at(-1) ?? 0);
  const within = after.map((total, at) => total - (wasReset ? 0 : (before[at] ?? 0)));
  const total = within.at(-1) ?? 0;
  if (total <= 0) return null;
  const rank = share * total;
  const bucket = LATENCY_BOUNDS_MS.findIndex((_, at) => (within[at] ?? 0) >= rank);
  if (bucket < 0) return LATENCY_BOUNDS_MS.at(-1) ?? null;
  const low = LATENCY_BOUNDS_MS[bucket - 1] ?? 0;
  const high = LATENCY_BOUNDS_MS[bucket] ?? 0;
  const below = within[bucket - 1] ?? 0;
  const upTo = within[bucket] ?? 0;
  return upTo === below ? high : low + ((high - low) * (rank - below)) / (upTo - below);
}
