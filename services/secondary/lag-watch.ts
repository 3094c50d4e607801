/**
 * Detects a secondary that is alive but does not keep up. Such a node marks its reads as stale, and fails
 * `/readyz` unless fault injection (DELAY_MS) causes the lag.
 *
 * A node starts *lagging* when it still lacks an entry that was committed `LAGGING_AFTER_MS` ago, and its
 * distance to the commit has not shrunk since then. It stays lagging until it has all entries that were
 * committed so long ago, so that a fluctuating lag does not make the state flap.
 *
 * The class reads no clock: the caller passes the time, in milliseconds.
 */

const LAGGING_AFTER_MS = 3_000;

/**
 * The positions of the master and of this node. `head` and `applied` are seqs, and the other two are indexes.
 */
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
  /**
   * The samples since the node fell behind, oldest first. Of those that are at least `LAGGING_AFTER_MS` old,
   * only the newest is kept.
   */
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
    // A node that lacks only control records has every entry, and is not behind.
    if (lag <= 0 || head <= applied) samples.length = 0;
    else samples.push({ at: now, commitIndex, lag });
    while ((samples[1]?.at ?? now) <= now - LAGGING_AFTER_MS) samples.shift();
    const [old] = samples;
    const isOverdue = old !== undefined && old.at <= now - LAGGING_AFTER_MS && durableIndex < old.commitIndex;
    this.lagging = isOverdue && (this.lagging || lag >= old.lag);
  }
}
