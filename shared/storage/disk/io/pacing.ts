/** Paces background work, so that it leaves the node to its appends and is fast on an idle node. */
import { setTimeout as delay, setImmediate as yieldTurn } from 'node:timers/promises';

/** A timer costs more than shorter rests are worth, and longer ones would let the work fall behind. */
const REST_MS = { min: 4, max: 20 };

/** Lets other work run. Background work calls it after every few milliseconds of its own work. */
export type Pause = () => Promise<void>;

/** Waits without keeping the process alive, and ends early when the signal aborts. Never rejects. */
export function rest(ms: number, signal: AbortSignal): Promise<void> {
  return delay(ms, undefined, { ref: false, signal }).catch(() => undefined);
}

/**
 * Returns the pause for work that begins now.
 * @param hasGrown returns whether the log has grown since the previous call
 * @param restFactor while the log grows, the work rests this many times as long as it has run
 */
export function pauseFor(hasGrown: () => boolean, restFactor: number, signal: AbortSignal): Pause {
  let restedAtMs = performance.now();
  return async () => {
    const restMs = Math.min(restFactor * (performance.now() - restedAtMs), REST_MS.max);
    if (restMs < REST_MS.min) return;
    await (hasGrown() ? rest(restMs, signal) : yieldTurn());
    restedAtMs = performance.now();
  };
}
