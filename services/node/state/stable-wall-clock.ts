/**
 * Converts monotonic times to wall-clock times for a node's report. The two clocks drift apart, so a naive
 * conversion would give the same moment a slightly different number each time, and the report would seem to
 * change. This clock keeps its offset until the drift exceeds a limit.
 */

/** The offset is corrected when the clocks have drifted apart by more than this limit. */
const DRIFT_MS_MAX = 50;

export class StableWallClock {
  private offsetMs = 0;

  /**
   * Returns the present time in whole milliseconds of the monotonic clock, and corrects the offset if
   * necessary.
   */
  now(): number {
    const now = Math.ceil(performance.now());
    const offsetMs = Date.now() - now;
    if (Math.abs(offsetMs - this.offsetMs) > DRIFT_MS_MAX) this.offsetMs = offsetMs;
    return now;
  }

  /** Converts a monotonic time to whole milliseconds since 1970. */
  timeOf(monotonicMs: number): number {
    return Math.round(monotonicMs + this.offsetMs);
  }
}
