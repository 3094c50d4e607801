/** Lets a command that a signal ends say what it may have changed. */
import { AbortedError, type Stored } from '#client/errors';
import type { Host } from './host';

/**
 * Runs a step that changes something. An interrupt rejects at once with exit code 3, whether or not the step
 * observes its signal.
 * @param doubt says what may have happened and what to do next, as the rest of the sentence "interrupted: …"
 */
export function changing<Result>(
  host: Host,
  doubt: string,
  change: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return host.interruptible((signal) => untilInterrupt(signal, interrupted('unknown', doubt), () => change(signal)));
}

/** Settles as `step` does, unless `signal` aborts first. It then rejects with `error`. */
export function untilInterrupt<Result>(
  signal: AbortSignal,
  error: AbortedError,
  step: () => Promise<Result>,
): Promise<Result> {
  if (signal.aborted) return Promise.reject(error);
  const { promise, reject } = Promise.withResolvers<never>();
  signal.addEventListener('abort', () => reject(error));
  return Promise.race([promise, step()]);
}

export function interrupted(stored: Stored, state: string = 'nothing was stored'): AbortedError {
  return new AbortedError(`interrupted: ${state}`, stored);
}
