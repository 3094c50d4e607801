/**
 * Tracks the index that a member must hold to count as caught up, so that it can become a voter (Raft thesis
 * §4.2.1).
 *
 * The target is the commit index of one to two intervals ago. The current commit index would not work: under
 * steady load, a member without a vote always trails it, and would never be promoted.
 */

/** The target of one leadership. Times are milliseconds. */
export class CatchUpTarget {
  private older = Number.POSITIVE_INFINITY;
  private newer = Number.POSITIVE_INFINITY;
  private dueAt = 0;

  constructor(private readonly intervalMs: number) {}

  /** The target index. It is infinite until the second sample has been taken. */
  get index(): number {
    return this.older;
  }

  /** Samples the commit index, at most once per interval. */
  sample(now: number, commitIndex: number): void {
    if (now < this.dueAt) return;
    this.dueAt = now + this.intervalMs;
    this.older = this.newer;
    this.newer = commitIndex;
  }
}
