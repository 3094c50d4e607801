/**
 * The clock by which a client judges nodes. It stands still while the application is paused, as by SIGSTOP, a
 * debugger or a blocked event loop, because the client can then neither send a probe nor read an answer.
 *
 * A pause shows as a timer that is overdue, so the transport sets its timers here. Each pause still counts until
 * the next timer was due, plus `LATE_MS`. The clock therefore advances however often the application is paused.
 *
 * A caller's deadline, such as `timeoutMs`, counts real time and does not use this clock.
 */

/** On a busy machine, a timer may be so late without a pause. */
const LATE_MS = 50;

export interface Timer {
  /** After a pause, the timer gets a new wake-up for the time that it has left. */
  wakeUp: WakeUp;
}

/** One `setTimeout` of a timer. */
interface WakeUp {
  /** The real time at which `setTimeout` should fire. */
  readonly dueAt: number;
  readonly handle: ReturnType<typeof setTimeout>;
}

export class Clock {
  /** The sum of the pauses that have ended. */
  private pausedMs = 0;
  private readonly pending = new Set<WakeUp>();
  /** No pending wake-up is due before this one. It may have ended, because a search at each end would be slow. */
  private earliest: WakeUp | null = null;
  /** Up to this real time the clock runs, even if a timer is overdue. */
  private runsUntil = Number.NEGATIVE_INFINITY;

  /** Returns the time in milliseconds. Until the first pause, that is `performance.now()`. */
  now(): number {
    const real = performance.now();
    return Math.min(real, this.stopsAt(real)) - this.pausedMs;
  }

  /** Converts a time of `performance.now()`, provided that no pause lies between that time and the present. */
  readingAt(real: number): number {
    return real - this.pausedMs;
  }

  /** Calls `action` when `ms` have passed on this clock. */
  setTimer(action: () => void, ms: number): Timer {
    const endsAt = this.now() + ms;
    const onWakeUp = (wasPaused: boolean): void => {
      if (!wasPaused) return action();
      // After a pause, timers fire before sockets are read. So even a timer that has run out waits one more turn.
      const leftMs = endsAt - this.now();
      timer.wakeUp = leftMs > 0 ? this.wakeUpIn(leftMs, onWakeUp) : this.wakeUpIn(0, () => action());
    };
    const timer: Timer = { wakeUp: this.wakeUpIn(ms, onWakeUp) };
    return timer;
  }

  clearTimer(timer: Timer | undefined): void {
    if (timer === undefined || !this.pending.has(timer.wakeUp)) return;
    clearTimeout(timer.wakeUp.handle);
    // A promise chain can clear timers while it starves the event loop, so only a timer that fires ends a pause.
    this.remove(timer.wakeUp, 0);
  }

  private wakeUpIn(ms: number, onWakeUp: (wasPaused: boolean) => void): WakeUp {
    const { pausedMs } = this;
    const fire = (): void => {
      this.remove(wakeUp, LATE_MS);
      onWakeUp(this.pausedMs > pausedMs);
    };
    const wakeUp: WakeUp = { dueAt: performance.now() + ms, handle: setTimeout(fire, Math.ceil(ms)) };
    this.pending.add(wakeUp);
    if (this.earliest === null || wakeUp.dueAt < this.earliest.dueAt) this.earliest = wakeUp;
    return wakeUp;
  }

  /** Adds the current pause, if there is one, to `pausedMs`. The clock then runs for at least `runsMs`. */
  private remove(wakeUp: WakeUp, runsMs: number): void {
    const real = performance.now();
    this.pausedMs += Math.max(0, real - this.stopsAt(real));
    this.runsUntil = Math.max(this.runsUntil, real + runsMs);
    this.pending.delete(wakeUp);
  }

  /** Returns the real time at which the clock has stopped, or a later time than `real` if it runs. */
  private stopsAt(real: number): number {
    if (this.earliest !== null && real > this.earliest.dueAt + LATE_MS && !this.pending.has(this.earliest))
      this.earliest = earliestOf(this.pending);
    return Math.max((this.earliest?.dueAt ?? Number.POSITIVE_INFINITY) + LATE_MS, this.runsUntil);
  }
}

function earliestOf(wakeUps: Iterable<WakeUp>): WakeUp | null {
  let earliest: WakeUp | null = null;
  for (const each of wakeUps) if (earliest === null || each.dueAt < earliest.dueAt) earliest = each;
  return earliest;
}
