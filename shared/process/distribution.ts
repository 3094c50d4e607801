/**
 * Counts observed numbers in buckets (Prometheus: histogram). An observation is some comparisons and
 * additions and allocates nothing, so it may be made for every request and every group of records.
 *
 * prom-client's Histogram has no weighted observation, which the lines of a bulk append need, and
 * would tie the store to a registry. prom-client only renders these counts.
 */

/** Bounds for durations in seconds, from a sync of a fast disk to a client that waits for a node. */
export const DURATIONS_S: readonly number[] = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60,
];

/** The observations since the process started. */
export class Distribution {
  /** Number of observations. */
  count = 0;
  /** Sum of the observed numbers. */
  sum = 0;
  private readonly counts: number[];

  /** @param bounds upper bounds of the buckets, inclusive and ascending */
  constructor(readonly bounds: readonly number[]) {
    this.counts = bounds.map(() => 0);
  }

  /** Counts `value` as observed `times` times. */
  observe(value: number, times = 1): void {
    this.count += times;
    this.sum += value * times;
    const { bounds, counts } = this;
    for (let at = 0; at < bounds.length; at += 1) {
      if (value > (bounds[at] as number)) continue;
      counts[at] = (counts[at] as number) + times;
      return;
    }
  }

  /** For each bound the number of observations up to it, the buckets before it included. */
  get cumulative(): readonly number[] {
    let sum = 0;
    return this.counts.map((count) => {
      sum += count;
      return sum;
    });
  }
}
