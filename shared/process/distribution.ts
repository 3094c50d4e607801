/**
 * Counts observed numbers in buckets, like a Prometheus histogram. An observation allocates nothing and costs
 * only a few comparisons and additions, so it can be made for every request and every group of records.
 *
 * prom-client only renders these counts. Its own Histogram cannot count one value many times in a single
 * call, as is needed for the duration that all entries of a bulk append share. It would also make the store
 * depend on a metrics registry.
 */

/**
 * The bucket bounds for durations, in seconds. They range from the sync of a fast disk to a client's wait for
 * a node.
 */
export const DURATIONS_S: readonly number[] = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60,
];

/** A histogram of all observations since the process started. */
export class Distribution {
  /** The number of observations, including those above the highest bound. */
  count = 0;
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

  /** For each bound, the number of observations that are less than or equal to it. */
  get cumulative(): readonly number[] {
    let sum = 0;
    return this.counts.map((count) => {
      sum += count;
      return sum;
    });
  }
}
