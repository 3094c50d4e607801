/**
 * Chooses the `ts` of new entries so that it does not step back. A read with `fromTime` finds its start by
 * binary search, and a single step back can make it miss any number of entries.
 *
 * If the clock is up to an hour behind the last entry's `ts`, that `ts` is repeated. A larger step means that
 * a clock is or was broken. The master then follows its clock and warns, because one entry that is dated
 * years ahead would otherwise freeze all later timestamps.
 *
 * A timestamp is never earlier than the clock, so this rule cannot make RETENTION_AGE expire an entry sooner.
 */
import { trace } from '#protocol/trace';
import type { MasterEffect } from './events';

/** The largest step back that is bridged by repeating the last timestamp. */
export const REPEAT_MS_MAX = 3_600_000;
/** How long `/health` warns of a larger step. */
export const STEP_WARNING_MS = 3_600_000;
/** A smaller lag is not logged, because it is common after a failover and ends at once. */
const LOGGED_LAG_MS_MIN = 1_000;

/** A place in the log at which `ts` steps back. */
export interface TimeStep {
  /** The seq of the first entry after the step. */
  readonly seq: number;
  readonly ts: string;
  /** The `ts` of the entry before `seq`. */
  readonly previousTs: string;
}

/** All timestamps are in ISO 8601 and UTC, so their texts sort by time. */
export class Timestamps {
  /** The last step that this node has written, or null if it has written none within `STEP_WARNING_MS`. */
  recentStep: TimeStep | null = null;
  /** The monotonic time at which `recentStep` is forgotten, or null until the first tick after the step. */
  private warnUntil: number | null = null;
  /** The `ts` of the log's last entry, or '' if it is not known. */
  private last = '';
  /** Whether the current run of repeated timestamps has been logged. */
  private isLagLogged = false;

  /** Takes the `ts` of the last entry that a new leadership has found in the log. */
  inherit(ts: string): void {
    this.last = ts;
  }

  /** Returns the `ts` for an entry that is appended while the clock shows `clock`. It changes nothing. */
  next(clock: string): string {
    const behindMs = this.lagOf(clock);
    return behindMs > 0 && behindMs <= REPEAT_MS_MAX ? this.last : clock;
  }

  /** Records that entries were appended from `seq` on, with the `ts` that `next` returns for `clock`. */
  recordAppended(seq: number, clock: string, out: MasterEffect[]): void {
    const { last } = this;
    const behindMs = this.lagOf(clock);
    this.last = this.next(clock);
    if (behindMs > REPEAT_MS_MAX) {
      this.recentStep = { seq, ts: clock, previousTs: last };
      this.warnUntil = null;
      out.push(trace('warn', 'clock.stepped-back', { ...this.recentStep }));
    } else if (behindMs >= LOGGED_LAG_MS_MIN && !this.isLagLogged) {
      this.isLagLogged = true;
      out.push(trace('info', 'clock.behind', { seq, ts: last, behindMs }));
    }
    if (this.last !== last) this.isLagLogged = false;
  }

  /** Ends the warning about a step when its time is over. `now` is the time of the monotonic clock. */
  tick(now: number): void {
    if (this.recentStep === null) return;
    this.warnUntil ??= now + STEP_WARNING_MS;
    if (now >= this.warnUntil) this.recentStep = null;
  }

  /** Returns the milliseconds by which `clock` is behind the last entry, or 0 if it is not behind. */
  private lagOf(clock: string): number {
    // The texts are compared first, so that an append with a good clock parses nothing. A text that is no
    // date, such as a simulated timestamp, counts as not behind.
    return clock < this.last ? Date.parse(this.last) - Date.parse(clock) || 0 : 0;
  }
}
