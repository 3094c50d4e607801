/** Computes latency percentiles from cumulative histograms, as Prometheus's `histogram_quantile` does. */
import { LATENCY_BOUNDS_MS } from '#console/model/view';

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
