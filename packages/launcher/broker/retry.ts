import { setTimeout as delay } from 'node:timers/promises';

/**
 * Calls `attempt` until it succeeds or `boundMs` has passed, and waits `everyMs` after each failure. With a
 * `boundMs` of 0 there is a single attempt. A running attempt is not interrupted.
 *
 * @throws the last attempt's error, or the abort signal's reason
 */
export async function retry<T>(
  attempt: () => Promise<T>,
  { boundMs, everyMs, signal }: { boundMs: number; everyMs: number; signal?: AbortSignal | undefined },
): Promise<T> {
  for (const deadline = performance.now() + boundMs; ;) {
    signal?.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() >= deadline) throw error;
    }
    // An aborted delay rejects with an error of its own, not with the signal's reason.
    await delay(everyMs, undefined, signal && { signal }).catch(() => signal?.throwIfAborted());
  }
}
