/**
 * Keeps one sample a second of the last minutes, and makes the curves of the page from them: entries
 * a second, latencies, lag. Pure; times are those of the source's clock, which in the lab stands
 * still, runs faster, or goes back.
 */
import type { AnsweredAppends, ClusterView } from '#console/model/view';
import { percentile } from './latency';
import { lagOf } from './node-states';

export const SAMPLE_MS = 1000;
/** Five minutes. */
export const SAMPLES_MAX = 300;
/** Latencies are those of the appends that were answered in the last so many samples. */
const LATENCY_SAMPLES = 10;
/** Rates are taken over so many samples. */
const RATE_SAMPLES = 2;

export interface Sample {
  readonly atMs: number;
  readonly head: number;
  /** By node, for those whose state can be read. */
  readonly applied: ReadonlyMap<string, number>;
  /** By node, stopped ones included; null: unknown. */
  readonly lags: ReadonlyMap<string, number | null>;
  readonly answered: readonly AnsweredAppends[];
}

/** A value for each sample; null: not known then. */
export type Curve = readonly (number | null)[];

/** Returns `samples` itself if `view` came too soon after the last one. */
export function addSample(samples: readonly Sample[], view: ClusterView): readonly Sample[] {
  const last = samples.at(-1);
  const sample = sampleOf(view);
  if (last === undefined || view.atMs < last.atMs) return [sample];
  if (view.atMs - last.atMs < SAMPLE_MS) return samples;
  return [...samples.slice(1 - SAMPLES_MAX), sample];
}

function sampleOf({ atMs, master, head, nodes, answered }: ClusterView): Sample {
  const known = nodes.filter(({ state }) => state !== 'unreachable' && state !== 'stopped');
  const lags = new Map(nodes.map((node) => [node.id, lagOf(node, { master, head })]));
  return { atMs, head, lags, applied: new Map(known.map(({ id, applied }) => [id, applied])), answered };
}

/** Seconds of the source's clock. */
export function times(samples: readonly Sample[]): readonly number[] {
  return samples.map(({ atMs }) => atMs / 1000);
}

/** Entries a second that the log grew by. */
export function throughput(samples: readonly Sample[]): Curve {
  return samples.map((sample, at) => growth(samples[at - RATE_SAMPLES] ?? samples[0], sample, ({ head }) => head));
}

/** Entries a second that a node stored of late; null: not known. */
export function rateOf(samples: readonly Sample[], node: string): number | null {
  const last = samples.at(-1);
  return last === undefined
    ? null
    : growth(samples.at(-1 - RATE_SAMPLES) ?? samples[0], last, ({ applied }) => applied.get(node) ?? null);
}

function growth(from: Sample | undefined, to: Sample, position: (sample: Sample) => number | null): number | null {
  if (from === undefined || from.atMs >= to.atMs) return null;
  const [before, after] = [position(from), position(to)];
  return before === null || after === null ? null : (Math.max(0, after - before) * 1000) / (to.atMs - from.atMs);
}

/** Entries that a node is behind the master. */
export function lag(samples: readonly Sample[], node: string): Curve {
  return samples.map(({ lags }) => lags.get(node) ?? null);
}

/** The nodes in any sample, in the order of their names. */
export function nodesOf(samples: readonly Sample[]): readonly string[] {
  const nodes = new Set(samples.flatMap(({ lags }) => [...lags.keys()]));
  return [...nodes].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/** The write concerns of which appends were answered, in the order of their first one. */
export function concerns(samples: readonly Sample[]): readonly string[] {
  return [...new Set(samples.flatMap(({ answered }) => answered.map(({ w }) => w)))];
}

/** The latency in ms that `share` of the appends with this write concern stayed within. */
export function latency(samples: readonly Sample[], w: string, share: number): Curve {
  const within = samples.map(({ answered }) => answered.find((each) => each.w === w)?.within ?? []);
  return within.map((after, at) => percentile(within[at - LATENCY_SAMPLES] ?? within[0] ?? [], after, share));
}
