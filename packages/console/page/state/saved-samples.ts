/**
 * Saves the charts' samples in `localStorage`, so that the charts continue after a reload or in a new tab.
 */
import type { ClusterView } from '#console/model/view';
import { SAMPLE_MS, SAMPLES_MAX, type Sample } from './samples';

const KEY = 'rlog.samples.1';

type Pairs<Value> = [node: string, value: Value][];

interface Saved {
  readonly log: string | null;
  readonly samples: readonly (Omit<Sample, 'applied' | 'lags'> & {
    applied: Pairs<number>;
    lags: Pairs<number | null>;
  })[];
}

export function saveSamples({ log }: ClusterView, all: readonly Sample[]): void {
  const samples = all.map((sample) => ({ ...sample, applied: [...sample.applied], lags: [...sample.lags] }));
  try {
    localStorage.setItem(KEY, JSON.stringify({ log, samples } satisfies Saved));
  } catch {
    // The storage is disabled or full, so the next visit cannot continue from these samples.
  }
}

/**
 * Returns the saved samples that are recent and belong to the view's log. The lags of the last sample are
 * removed, so that the lag chart shows a gap for the time that no page observed.
 */
export function savedSamples({ log, atMs }: ClusterView): readonly Sample[] {
  try {
    const saved = JSON.parse(localStorage.getItem(KEY) ?? 'null') as Saved | null;
    if (saved?.log !== log) return [];
    const recent = saved.samples.filter((sample) => atMs - sample.atMs < SAMPLES_MAX * SAMPLE_MS);
    return recent.map((sample) => ({
      ...sample,
      applied: new Map(sample.applied),
      lags: new Map(sample === recent.at(-1) ? [] : sample.lags),
    }));
  } catch {
    return [];
  }
}
