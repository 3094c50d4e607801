/**
 * Measures how long entries have been committed, on the monotonic clock. Setting the time of day does
 * not affect it, but it knows only the current epoch of this master.
 */

/** Entries expire late by at most the time between two samples: this fraction of the period, or half a minute. */
const SAMPLES = 10_000;
const SPACING_MS_MAX = 30_000;
/** Bounds the memory at 16 MB, which a master reaches after leading for a year. */
const SAMPLES_MAX = 1_000_000;

/** Times are milliseconds of the monotonic clock. */
export class CommitAges {
  /** Every entry up to this seq has been committed for the whole period; 0: none is known to be. */
  expired = 0;
  private epoch = 0;
  /** Two arrays take less memory than objects. */
  private commits: number[] = [];
  private times: number[] = [];
  private readonly spacingMs: number;

  constructor(private readonly periodMs: number) {
    this.spacingMs = Math.max(Math.min(periodMs / SAMPLES, SPACING_MS_MAX), periodMs / SAMPLES_MAX);
  }

  sample({ epoch, commit }: { readonly epoch: number; readonly commit: number }, now: number): void {
    if (epoch !== this.epoch) {
      // A forced epoch may reuse committed seqs.
      this.epoch = epoch;
      [this.commits, this.times] = [[], []];
      this.expired = 0;
    }
    if (now - (this.times.at(-1) ?? Number.NEGATIVE_INFINITY) >= this.spacingMs) {
      this.commits.push(commit);
      this.times.push(now);
    }
    const young = this.times.findIndex((at) => now - at <= this.periodMs);
    this.times.splice(0, young);
    this.expired = this.commits.splice(0, young).at(-1) ?? this.expired;
  }
}
