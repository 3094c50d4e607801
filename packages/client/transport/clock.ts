/**
 * Provides the clock with which the client measures a node's silence and the retry budget. The clock stands
 * still while the application is paused, for example by SIGSTOP, a debugger or a blocked event loop. The
 * client can then neither send a probe nor read an answer, and must not blame the node for that time.
 *
 * The transport sets its timers on this clock, and the clock stops when a timer is overdue by
 * `EVENT_LOOP_LAG_MS_MAX`. The first part of each pause therefore still counts, so a call to a dead node
 * fails however often the application is paused.
 *
 * A caller's deadline, such as `timeoutMs`, counts real time and does not use this clock.
 */

/**
 * A timer that fires more than this late counts as delayed. It may have overtaken answers, because Node runs
 * timers before it reads sockets.
 */
const TIMER_LATENESS_MS_MAX = 50;
/**
 * The clock stops once a timer is overdue by this long. An application that blocks the event loop for less is
 * busy but not paused, and its probes still end within their time limit.
 *
 * While a request is open, liveness.ts has a timer due at least every 300 ms. So up to 550 ms of each pause
 * still count.
 */
const EVENT_LOOP_LAG_MS_MAX = 250;

export interface Timer {
  /** After a pause, the timer gets a new wake-up for the time that it has left. */
  wakeUp: WakeUp;
}

/** A callback that the event loop has yet to run. If it is long overdue, the application is paused. */
interface WakeUp {
  /** The real time at which the callback should run. */
  readonly dueAt: number;
  readonly handle?: ReturnType<typeof setTimeout>;
}

export class Clock {
  /** The sum of the pauses so far, by which this clock is behind real time. */
  private pausedMs = 0;
  private readonly pending = new Set<WakeUp>();
  /**
   * A lower bound: no pending wake-up is due before this one. It may already have been removed from
   * `pending`. `stopsAt` looks for the true earliest wake-up only when that matters, because a search at each
   * removal would be slow with thousands of calls.
   */
  private earliest: WakeUp | null = null;
  /** Up to this real time the clock runs, even if a wake-up is overdue. */
  private runsUntil = Number.NEGATIVE_INFINITY;

  /** Returns the time in milliseconds. Until the first pause, that is `performance.now()`. */
  now(): number {
    const real = performance.now();
    return Math.min(real, this.stopsAt(real)) - this.pausedMs;
  }

  /**
   * Converts a value of `performance.now()` to this clock. If the application has been paused since that
   * time, the result is too early.
   */
  readingAt(real: number): number {
    return real - this.pausedMs;
  }

  /** Calls `action` when `ms` have passed on this clock. */
  setTimer(action: () => void, ms: number): Timer {
    const endsAt = this.now() + ms;
    const onWakeUp = (wasDelayed: boolean): void => {
      if (!wasDelayed) return action();
      // Even a timer that has run out waits one more turn, in which the answers that have arrived are read.
      const leftMs = endsAt - this.now();
      timer.wakeUp = leftMs > 0 ? this.wakeUpIn(leftMs, onWakeUp) : this.wakeUpIn(0, () => action());
    };
    const timer: Timer = { wakeUp: this.wakeUpIn(ms, onWakeUp) };
    return timer;
  }

  clearTimer(timer: Timer | undefined): void {
    if (timer === undefined || !this.pending.has(timer.wakeUp)) return;
    clearTimeout(timer.wakeUp.handle);
    // A promise chain can clear timers while it starves the event loop. Unlike a timer that fires, this call
    // does not show that the loop runs, so it grants the clock no running time.
    this.remove(timer.wakeUp, 0);
  }

  /**
   * Watches for a pause until `turn` resolves, and returns `turn`. That promise is a wait for the end of the
   * event loop's turn (next-turn.ts). It has no timer, so the clock would otherwise miss such a pause.
   */
  during(turn: Promise<void>): Promise<void> {
    const wakeUp = this.add({ dueAt: performance.now() });
    void turn.then(() => this.remove(wakeUp, 0));
    return turn;
  }

  private wakeUpIn(ms: number, onWakeUp: (wasDelayed: boolean) => void): WakeUp {
    const { pausedMs } = this;
    const fire = (): void => {
      this.remove(wakeUp, EVENT_LOOP_LAG_MS_MAX);
      onWakeUp(this.pausedMs > pausedMs || performance.now() > wakeUp.dueAt + TIMER_LATENESS_MS_MAX);
    };
    const wakeUp = this.add({ dueAt: performance.now() + ms, handle: setTimeout(fire, Math.ceil(ms)) });
    return wakeUp;
  }

  private add(wakeUp: WakeUp): WakeUp {
    this.pending.add(wakeUp);
    if (this.earliest === null || wakeUp.dueAt < this.earliest.dueAt) this.earliest = wakeUp;
    return wakeUp;
  }

  /**
   * Removes a wake-up, and adds the time for which the clock has stood still to `pausedMs`. The clock then
   * runs for at least `runsMs`.
   */
  private remove(wakeUp: WakeUp, runsMs: number): void {
    const real = performance.now();
    this.pausedMs += Math.max(0, real - this.stopsAt(real));
    this.runsUntil = Math.max(this.runsUntil, real + runsMs);
    this.pending.delete(wakeUp);
  }

  /** Returns the real time at which the clock stops. If that is before `real`, the clock stands still. */
  private stopsAt(real: number): number {
    if (
      this.earliest !== null &&
      real > this.earliest.dueAt + EVENT_LOOP_LAG_MS_MAX &&
      !this.pending.has(this.earliest)
    )
      this.earliest = earliestOf(this.pending);
    return Math.max((this.earliest?.dueAt ?? Number.POSITIVE_INFINITY) + EVENT_LOOP_LAG_MS_MAX, this.runsUntil);
  }
}

function earliestOf(wakeUps: Iterable<WakeUp>): WakeUp | null {
  let earliest: WakeUp | null = null;
  for (const each of wakeUps) if (earliest === null || each.dueAt < earliest.dueAt) earliest = each;
  return earliest;
}

/**
 * Calls `action` after `ms` on the clock, or in real time if there is no clock. Returns a function that
 * cancels the timer.
 */
export function startTimer(action: () => void, ms: number, clock: Clock | undefined): () => void {
  if (clock === undefined) {
    const handle = setTimeout(action, ms);
    return () => clearTimeout(handle);
  }
  const timer = clock.setTimer(action, ms);
  return () => clock.clearTimer(timer);
}
