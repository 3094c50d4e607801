/** Counts acknowledged appends by write concern and latency, in the form of a real node's histogram. */
import { type AnsweredAppends, LATENCY_BOUNDS_MS } from '#console/model/view';

export class AnswerCounts {
  /**
   * The cumulative buckets of each write concern: one for each of `LATENCY_BOUNDS_MS`, and then the total.
   */
  private readonly within = new Map<string, number[]>();

  get all(): readonly AnsweredAppends[] {
    return [...this.within].map(([w, within]) => ({ w, within: [...within] }));
  }

  add(w: number | string, elapsedMs: number): void {
    const counts = this.within.get(`${w}`) ?? Array.from({ length: LATENCY_BOUNDS_MS.length + 1 }, () => 0);
    this.within.set(`${w}`, counts);
    for (let at = 0; at < counts.length; at += 1)
      if (elapsedMs <= (LATENCY_BOUNDS_MS[at] ?? Number.POSITIVE_INFINITY)) counts[at] = (counts[at] ?? 0) + 1;
  }
}
