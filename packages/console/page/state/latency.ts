/** Computes percentiles from cumulative histograms, as Prometheus's `histogram_quantile` does. Pure. */
import { LATENCY_BOUNDS_MS } from '#console/model/view';

/**
 * The latency in ms that `share` of the appends stayed within that were answered between two
 * readings. Interpolated within a bucket; beyond the last bound it is that bound.
 *
 * @param before `within` of `AnsweredAppends`; empty, or larger than `after` (another process counts
 * now): everything in `after` is new
 * @returns null: none was answered
 */
export function percentile(before: readonly number[], after: readonly number[], share: number): number | null {
  const wasReset = (before.at(-1) ?? 0) > (after.at(-1) ?? 0);
  const within = after.map((total, at) => total - (wasReset ? 0 : (before[at] ?? 0)));
  const total = within.at(-1) ?? 0;
  if (total <= 0) return null;
  const rank = share * total;
  const bucket = LATENCY_BOUNDS_MS.findIndex((_, at) => (within[at] ?? 0) >= rank);
  if (bucket < 0) return LATENCY_BOUNDS_MS.at(-1) ?? null;
  const [low, high] = [LATENCY_BOUNDS_MS[bucket - 1] ?? 0, LATENCY_BOUNDS_MS[bucket] ?? 0];
  const [below, upTo] = [within[bucket - 1] ?? 0, within[bucket] ?? 0];
  return upTo === below ? high : low + ((high - low) * (rank - below)) / (upTo - below);
}
