/**
 * Notices a secondary that is alive but not current: it has lacked a committed entry for three seconds,
 * and is no nearer to the commit than it was then. It stays lagging until it lacks no entry of that age,
 * so a lag that fluctuates does not flap. Pure: time is an argument, in milliseconds.
 */

const LAGGING_AFTER_MS = 3_000;

/** Indexes, except `head` and `applied`, which are seqs. */
interface Positions {
  readonly masterCommitIndex: number;
  readonly durableIndex: number;
  readonly head: number;
  readonly applied: number;
}

interface Sample {
  readonly at: number;
  readonly commitIndex: number;
  readonly lag: number;
}

export class LagWatch {
  /** The first is the newest one of at least `LAGGING_AFTER_MS` ago, once there is one. */
  private readonly samples: Sample[] = [];
  private lagging = false;

  constructor(private readonly view: Positions) {}

  get isLagging(): boolean {
    return this.lagging;
  }

  tick(now: number): void {
    const { samples } = this;
    const { masterCommitIndex: commitIndex, durableIndex, head, applied } = this.view;
    const lag = commitIndex - durableIndex;
    if (lag <= 0 || head <= applied) samples.length = 0;
    else samples.push({ at: now, commitIndex, lag });
    while ((samples[1]?.at ?? now) <= now - LAGGING_AFTER_MS) samples.shift();
    const [old] = samples;
    const isOverdue = old !== undefined && old.at <= now - LAGGING_AFTER_MS && durableIndex < old.commitIndex;
    this.lagging = isOverdue && (this.lagging || lag >= old.lag);
  }
}
