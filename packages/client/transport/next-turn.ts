/** Waits for the rest of this turn of the event loop, also in a test that has faked the timers. */
import { builtin } from './builtin';

type Timers = { readonly scheduler?: { yield?(): Promise<void> } } | undefined;

/** Jest, Vitest, Sinon and node:test fake `setImmediate`, `nextTick` and `queueMicrotask`, but not this. */
const scheduler = (builtin('timers/promises') as Timers)?.scheduler;

/** Null in a browser, which has no such wait. */
export function nextTurn(): Promise<void> | null {
  const real = scheduler?.yield?.();
  if (typeof setImmediate !== 'function') return real ?? null;
  return new Promise((resolve) => {
    void real?.then(resolve);
    try {
      // A test that advances its fake clock expects this to end first.
      setImmediate(resolve);
    } catch {
      // As in builtin.ts.
      setTimeout(resolve);
    }
  });
}
