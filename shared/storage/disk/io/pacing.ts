/** Paces background work, so that it leaves the node to its appends and is fast on an idle node. */
import { setTimeout as delay, setImmediate as yieldTurn } from 'node:timers/promises';

/** A timer costs more than a shorter rest is worth. */
const REST_MS_MIN = 4;

/**
 * While the log grows, the work rests `factor` times as long as it has run, but at most `msMax` at a time.
 */
export interface Resting {
  readonly factor: number;
  readonly msMax: number;
}

/** Lets other work run. Background work calls it after every few milliseconds of its own work. */
export type Pause = () => Promise<void>;

/** Waits without keeping the process alive, and ends early when the signal aborts. Never rejects. */
export function rest(ms: number, signal: AbortSignal): Promise<void> {
  return delay(ms, undefined, { ref: false, signal }).catch(() => undefined);
}

/**
 * Returns the pause for work that begins now.
 * @param hasGrown returns whether the log has grown since the previous call
 */
export function pauseFor(hasGrown: () => boolean, { factor, msMax }: Resting, signal: AbortSignal): Pause {
  let restedAtMs = performance.now();
  return async () => {
    const restMs = Math.min(factor * (performance.now() - restedAtMs), msMax);
    if (restMs < REST_MS_MIN) return;
    await (hasGrown() ? rest(restMs, signal) : yieldTurn());
    restedAtMs = performance.now();
  };
}
