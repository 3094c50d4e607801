/**
 * Finds the entries that have been committed for longer than the retention period, by sampling the commit
 * position on the monotonic clock. A change of the wall clock has no effect on the result. But the samples
 * start anew with each epoch, so older entries seem only as old as this master's leadership.
 */

/**
 * The number of samples per retention period, unless they would be more than `SPACING_MS_MAX` apart. An entry
 * expires late by up to the time between two samples.
 */
const SAMPLES = 10_000;
const SPACING_MS_MAX = 30_000;
/**
 * The most samples that are kept, which takes precedence over `SPACING_MS_MAX`. They need 16 MB, and a master
 * collects that many only after leading for about a year.
 */
const SAMPLES_MAX = 1_000_000;

/** Times are milliseconds of the monotonic clock. */
export class CommitAges {
  /**
   * The seq up to which all entries have been committed for the whole period, or 0 if no entry is known to
   * be.
   */
  expired = 0;
  private epoch = 0;
  /** The samples, oldest first. Two parallel arrays take less memory than an array of objects. */
  private commits: number[] = [];
  private times: number[] = [];
  private readonly spacingMs: number;

  constructor(private readonly periodMs: number) {
    this.spacingMs = Math.max(Math.min(periodMs / SAMPLES, SPACING_MS_MAX), periodMs / SAMPLES_MAX);
  }

  /** Records the commit position if a sample is due, and advances `expired`. */
  sample({ epoch, commit }: { readonly epoch: number; readonly commit: number }, now: number): void {
    if (epoch !== this.epoch) {
      // The old samples are dropped, because a forced epoch may reuse seqs that were committed.
      this.epoch = epoch;
      this.commits = [];
      this.times = [];
      this.expired = 0;
    }
    if (now - (this.times.at(-1) ?? Number.NEGATIVE_INFINITY) >= this.spacingMs) {
      this.commits.push(commit);
      this.times.push(now);
    }
    const firstUnexpired = this.times.findIndex((at) => now - at <= this.periodMs);
    this.times.splice(0, firstUnexpired);
    this.expired = this.commits.splice(0, firstUnexpired).at(-1) ?? this.expired;
  }
}
