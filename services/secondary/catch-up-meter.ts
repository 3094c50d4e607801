/**
 * Measures how fast a secondary catches up, from samples of its position over the last seconds. It reads no
 * clock: the caller passes the time, in milliseconds.
 */

export interface CatchUp {
  /** The number of entries that the node still lacks. */
  readonly remaining: number;
  /** The entries stored per second, or null until there are two samples. */
  readonly perSecond: number | null;
  /** The estimated time to catch up, or null while the rate is unknown or 0. */
  readonly secondsLeft: number | null;
}

/** The window is long enough to even out batches, and short enough to follow a change of the rate. */
const WINDOW_MS = 5_000;
const SAMPLE_MS = 200;

interface Sample {
  readonly at: number;
  readonly applied: number;
}

export class CatchUpMeter {
  private samples: Sample[] = [];

  sample(now: number, applied: number): void {
    const last = this.samples.at(-1);
    if (last !== undefined && now - last.at < SAMPLE_MS) return;
    this.samples.push({ at: now, applied });
    while ((this.samples[0]?.at ?? now) < now - WINDOW_MS) this.samples.shift();
  }

  /** Returns the progress of a node that is `remaining` entries behind the master's head. */
  read(remaining: number): CatchUp {
    const first = this.samples[0];
    const last = this.samples.at(-1);
    if (first === undefined || last === undefined || last.at === first.at)
      return { remaining, perSecond: null, secondsLeft: null };
    const perSecond = Math.max(0, Math.round(((last.applied - first.applied) * 1000) / (last.at - first.at)));
    return { remaining, perSecond, secondsLeft: perSecond > 0 ? Math.ceil(remaining / perSecond) : null };
  }
}
