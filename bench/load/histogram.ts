/** Records latencies in milliseconds in Node's HdrHistogram, which counts whole nanoseconds. */
import { createHistogram } from 'node:perf_hooks';
import { digits } from '../digits';

const NS_PER_MS = 1e6;

export interface Percentiles {
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export class Histogram {
  private readonly recorded = createHistogram();

  record(ms: number): void {
    this.recorded.record(Math.max(1, Math.round(ms * NS_PER_MS)));
  }

  get count(): number {
    return this.recorded.count;
  }

  /** All 0 for an empty histogram. */
  get percentiles(): Percentiles {
    const at = (percent: number) => digits(this.recorded.percentile(percent) / NS_PER_MS);
    return { p50: at(50), p90: at(90), p99: at(99), p999: at(99.9), max: at(100) };
  }
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >>> 1;
  const [low = 0, high = 0] = [sorted[middle - 1 + (sorted.length % 2)], sorted[middle]];
  return sorted.length === 0 ? 0 : (low + high) / 2;
}
