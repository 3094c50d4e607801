/** Declares and validates the options that consumers and subscriptions share. */
import { subjectOf } from '../errors';
import { showInvisible } from '../names';
import { checkCounts, checkFunctions, type Names } from '../options';
import { isTime, shown, TIME_RULE, type Time } from '../read/time';
import { TIMER_MS_MAX } from '../transport/retries';
import type { Input } from './input';

/** The options that `consume()` and `subscribe()` share. */
export interface RunOptions extends Input {
  /**
   * Where to begin if the consumer has no stored position, or the subscription has no `after`:
   *
   * - `'oldest'`: at the oldest retained entry.
   * - `'now'`: after the last committed entry.
   * - A `Date` or a `Temporal.Instant`: at the first entry whose `ts` is not earlier. A future time means
   *   now.
   *
   * The default is seq 1, which fails with the reason `trimmed` if the first entries of the input were
   * trimmed.
   */
  readonly startAt?: 'oldest' | 'now' | Time | undefined;
  /**
   * Keeps the position after you add a type or a prefix, or shorten a prefix. The added entries up to the
   * position are skipped, with a warning. By default, such a start fails with the reason `other-input`. A
   * subscription with this option accepts the token of any other input, not only of a narrower one. The
   * option does not cover entries that a rollback has skipped.
   */
  readonly allowWiderInput?: boolean | undefined;
  /**
   * The maximum number of entries in a batch. The default is 500. A batch also ends at about 4 MiB. An atomic
   * append is never divided, so it may exceed both limits.
   */
  readonly batchSize?: number | undefined;
  /**
   * The time limit for one call of the handler, `park`, `onProgress` or `after`, in milliseconds. A call that
   * takes longer counts as failed, and a handler's `signal` aborts. By default there is no limit, but a
   * warning after a minute.
   */
  readonly handlerTimeoutMs?: number | undefined;
  /**
   * How long the current batch may take after a stop or a failure, in milliseconds. The default is 10,000. If
   * a stop takes longer, `done` rejects with the reason `stop-timeout`, and the batch may be handled again.
   */
  readonly stopTimeoutMs?: number | undefined;
  /** Receives each warning as a sentence. The default is `console.warn`. */
  readonly onWarning?: ((warning: string) => void) | undefined;
  /** Aborting this signal has the same effect as `stop()`. */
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

/** @throws TypeError */
export function checkRunOptions(options: RunOptions): void {
  const { startAt = 'oldest', allowWiderInput = false, batchSize, stopTimeoutMs, onWarning } = options;
  // `handlerTimeoutMs` is capped for the check, so that `Infinity`, which means no limit, passes.
  checkCounts({ batchSize, stopTimeoutMs, handlerTimeoutMs: Math.min(options.handlerTimeoutMs ?? 1, TIMER_MS_MAX) });
  if (onWarning !== undefined) checkFunctions({ onWarning });
  if (startAt !== 'oldest' && startAt !== 'now' && !isTime(startAt))
    throw new TypeError(`startAt must be 'oldest', 'now', ${TIME_RULE}, not ${shown(startAt)}`);
  if (typeof allowWiderInput !== 'boolean')
    throw new TypeError(`allowWiderInput must be true or false, not ${String(allowWiderInput)}`);
}

/** Emits a warning. `name` is the consumer's name, or '' for a subscription. */
export function warn(name: string, { onWarning = console.warn }: RunOptions, text: string): void {
  onWarning(showInvisible(`${subjectOf(name)} ${text}`));
}

/**
 * Runs `emit`, and ignores an error of `onWarning`. In a timer that error would be uncaught, and after a
 * failure it would replace the error that ends the consumer.
 */
export function warnQuietly(emit: () => void): void {
  try {
    emit();
  } catch {
    // There is no other place to report it.
  }
}
