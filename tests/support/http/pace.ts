/**
 * The pauses of a background load. An append costs a cluster about 20 ms of CPU, so a steady load takes a
 * whole core while its test merely waits for a timer or a restart. The pauses are therefore short after each
 * step of the test, which is when it injects a fault, and grow until the next step.
 */
import { setTimeout as pause } from 'node:timers/promises';

const PAUSE_MS_MAX = 500;
/** A pause is this share of the time since the last step. */
const SHARE = 0.2;

export class Pace {
  private steppedAt = performance.now();

  /** Records that the test has taken a step. */
  hurry(): void {
    this.steppedAt = performance.now();
  }

  /** The timer does not keep the process alive, because a failed test may have left its load running. */
  pause(leastMs: number): Promise<void> {
    const ms = Math.min(PAUSE_MS_MAX, SHARE * (performance.now() - this.steppedAt));
    return pause(Math.max(leastMs, ms), undefined, { ref: false });
  }
}
