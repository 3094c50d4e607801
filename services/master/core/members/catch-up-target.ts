/**
 * Keeps the index that a member must hold to count as caught up: the commit index of one to two
 * intervals ago (Raft thesis §4.2.1). The present commit index would not do. Under steady load a
 * member without a vote always trails it, and would never be promoted.
 */

/** The target of one leadership. Times are milliseconds. */
export class CatchUpTarget {
  private older = Number.POSITIVE_INFINITY;
  private newer = Number.POSITIVE_INFINITY;
  private dueAt = 0;

  constructor(private readonly intervalMs: number) {}

  /** Infinite during the first interval. */
  get index(): number {
    return this.older;
  }

  sample(now: number, commitIndex: number): void {
    if (now < this.dueAt) return;
    this.dueAt = now + this.intervalMs;
    this.older = this.newer;
    this.newer = commitIndex;
  }
}
