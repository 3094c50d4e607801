/** The options that consumers and subscriptions share, and the watch over their handlers. */
import { ConsumerError, subjectOf } from '../errors';
import { checkCounts, checkFunctions, type Names } from '../options';
import { TIMER_MS_MAX } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import type { Input } from './input';

export interface RunOptions extends Input {
  /** Where to begin if there is no stored position or `after`. Left out: at seq 1, which must not be trimmed. */
  readonly startAt?: 'oldest' | 'now' | undefined;
  /** Continues from the position of a narrower input. Added input below it is skipped, with a warning. */
  readonly allowWiderInput?: boolean | undefined;
  /** Most entries in a batch, unless one atomic append has more; 500 when left out. */
  readonly batchSize?: number | undefined;
  /** A handler that takes longer counts as failed, in ms. Left out: there is only a warning, after a minute. */
  readonly handlerTimeoutMs?: number | undefined;
  /** How long the current batch may take after a stop or a failure, in ms; 10,000 when left out. */
  readonly stopTimeoutMs?: number | undefined;
  /** Gets each warning as a sentence; `console.warn` when left out. */
  readonly onWarning?: ((warning: string) => void) | undefined;
  /** Acts like `stop()`. */
  readonly signal?: AbortSignal | undefined;
}

export const RUN: Names<RunOptions> = {
  stream: true,
  prefix: true,
  types: true,
  startAt: true,
  allowWiderInput: true,
  batchSize: true,
  handlerTimeoutMs: true,
  stopTimeoutMs: true,
  onWarning: true,
  signal: true,
};

const SLOW_MS = 60_000;

/** @throws TypeError */
export function checkRunOptions(options: RunOptions): void {
  const { startAt = 'oldest', allowWiderInput = false, batchSize, stopTimeoutMs, onWarning } = options;
  checkCounts({ batchSize, stopTimeoutMs, handlerTimeoutMs: Math.min(options.handlerTimeoutMs ?? 1, TIMER_MS_MAX) });
  if (onWarning !== undefined) checkFunctions({ onWarning });
  if (startAt !== 'oldest' && startAt !== 'now')
    throw new TypeError(`startAt must be 'oldest' or 'now', not ${String(startAt)}`);
  if (typeof allowWiderInput !== 'boolean')
    throw new TypeError(`allowWiderInput must be true or false, not ${String(allowWiderInput)}`);
}

/** @param name of the consumer; '' for a subscription */
export function warn(name: string, { onWarning = console.warn }: RunOptions, text: string): void {
  onWarning(`${subjectOf(name)} ${text}`);
}

/** One call of a handler: its consumer, the seq of its first entry, and the signal of a failure. */
interface HandlerCall {
  readonly name: string;
  readonly seq: number | undefined;
  readonly failed: AbortSignal;
}

/** Runs a handler. Rejects after `handlerTimeoutMs`, and aborts the handler's signal then. */
export async function watched<Result>(
  handle: (signal: AbortSignal) => Result,
  { name, seq, failed }: HandlerCall,
  options: RunOptions,
): Promise<Awaited<Result>> {
  const { handlerTimeoutMs: limitMs } = options;
  const own = limitMs === undefined || limitMs >= TIMER_MS_MAX ? null : new AbortController();
  const late = (ms: number): string => `has been handling the batch from entry ${seq} for ${ms} ms`;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const overdue = new Promise<never>((_, reject) => {
    const expire = (): void => {
      const error = new ConsumerError(name, 'handler-timeout', '');
      // With `retry`, the consumer has not stopped.
      error.message = `${subjectOf(name)} ${late(limitMs ?? 0)} (handlerTimeoutMs)`;
      reject(error);
      own?.abort(error);
    };
    if (own !== null) timer = setTimeout(expire, limitMs);
    else if (limitMs === undefined) timer = setTimeout(() => warn(name, options, late(SLOW_MS)), SLOW_MS);
  });
  const unwatch = whenAborted(failed, () => {
    clearTimeout(timer);
    own?.abort(failed.reason);
  });
  try {
    return await Promise.race([handle(own?.signal ?? failed), overdue]);
  } finally {
    clearTimeout(timer);
    unwatch();
  }
}
