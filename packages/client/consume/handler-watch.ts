/** Warns of a handler or another callback that takes long, or fails it after `handlerTimeoutMs`. */
import { ConsumerError, subjectOf } from '../errors';
import { TIMER_MS_MAX } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import { type RunOptions, warn, warnQuietly } from './run-options';

/**
 * Without `handlerTimeoutMs`, nothing ends a handler that hangs, so a call that takes this long causes a
 * warning.
 */
const SLOW_HANDLER_WARNING_MS = 60_000;

/** One call of a handler. */
interface HandlerCall {
  /** The consumer's name, or '' for a subscription. */
  readonly name: string;
  /** The seq of the first entry that the handler gets. */
  readonly seq?: number | undefined;
  /** The name of the option, if the callback is not the handler. */
  readonly callback?: 'park' | 'onProgress' | 'after';
  /** When this signal aborts, the signal that the handler has received aborts too. */
  readonly failed: AbortSignal;
  /**
   * Whether this is the last attempt, and there is no `park`. If such a call fails, the handler's signal
   * aborts, to cancel any work that the handler has left running.
   */
  readonly isLast?: boolean;
}

/**
 * Runs one call of a handler. After `handlerTimeoutMs`, it rejects and aborts the handler's signal. Each call
 * has its own signal, because a shared signal would retain every listener, and the entries in its closure.
 */
export async function watched<Result>(
  handle: (signal: AbortSignal) => Result,
  { name, seq, callback, failed, isLast = false }: HandlerCall,
  options: RunOptions,
): Promise<Awaited<Result>> {
  const { handlerTimeoutMs: limitMs } = options;
  const isLimited = limitMs !== undefined && limitMs < TIMER_MS_MAX;
  const own = new AbortController();
  const work = callback === undefined ? `handling the batch from entry ${seq}` : `waiting for its callback ${callback}`;
  const late = (ms: number): string => `has been ${work} for ${ms} ms`;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const overdue = new Promise<never>((_, reject) => {
    const expire = (): void => {
      const error = new ConsumerError(name, 'handler-timeout', '');
      // The error's usual message says that the consumer has stopped, which is false if `retry` is set.
      error.message = `${subjectOf(name)} ${late(limitMs ?? 0)} (handlerTimeoutMs)`;
      reject(error);
      own.abort(error);
    };
    const warnOfDelay = (): void => warnQuietly(() => warn(name, options, late(SLOW_HANDLER_WARNING_MS)));
    if (isLimited) timer = setTimeout(expire, limitMs);
    else if (limitMs === undefined) timer = setTimeout(warnOfDelay, SLOW_HANDLER_WARNING_MS);
  });
  const unwatch = whenAborted(failed, () => {
    clearTimeout(timer);
    own.abort(failed.reason);
  });
  try {
    return await Promise.race([handle(own.signal), overdue]);
  } catch (error) {
    if (isLast) own.abort(error);
    throw error;
  } finally {
    clearTimeout(timer);
    unwatch();
  }
}
