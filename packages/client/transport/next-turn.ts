/**
 * Waits for the end of the current turn of the event loop, even in an application's test that uses fake
 * timers.
 */
import { builtin } from './builtin';

type Timers = { readonly scheduler?: { yield?(): Promise<void> } } | undefined;

/**
 * Jest, Vitest, Sinon and node:test fake `setImmediate`, `nextTick` and `queueMicrotask`, but not this
 * scheduler.
 */
const scheduler = (builtin('timers/promises') as Timers)?.scheduler;

/** Returns a promise for the end of this turn, or null in a browser, which has no such wait. */
export function nextTurn(): Promise<void> | null {
  const real = scheduler?.yield?.();
  if (typeof setImmediate !== 'function') return real ?? null;
  return new Promise((resolve) => {
    void real?.then(resolve);
    try {
      // A test that advances its fake clock expects the wait to end at once, before the real scheduler runs.
      setImmediate(resolve);
    } catch {
      // The Edge runtime of Next.js defines `setImmediate`, but the function throws.
      setTimeout(resolve);
    }
  });
}
