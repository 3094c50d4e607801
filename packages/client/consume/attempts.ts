/**
 * Calls a consumer's handler until it succeeds, with exponential backoff and as often as `retry` allows.
 *
 * To *park* an entry is to give up on it: handling.ts then commits what `retry.park` returns in place of the
 * handler's output. To find the entries to park, the consumer *halves* a failed batch and handles each half
 * separately. A single entry or atomic append is not *divisible*.
 */
import { ConsumerError, type RlogError } from '../errors';
import { pause } from '../transport/retries';
import { attemptsOf, type BackoffOptions, backoffMs } from './backoff';
import type { Batch, Signals } from './consumer-run';
import type { FailureWarnings } from './failure-warnings';
import { watched } from './handler-watch';
import type { RunOptions } from './run-options';

/** The options of the consumer that govern the attempts. `RetryOptions` in handling.ts describes `retry`. */
export interface Attempting extends RunOptions {
  readonly name: string;
  readonly retry?: (BackoffOptions & { readonly park?: unknown }) | undefined;
}

export interface AttemptParts extends Pick<Signals, 'closed' | 'activity'> {
  /** Aborts the handler's call. The call is then neither retried nor parked, and its result is discarded. */
  readonly aborted: AbortSignal;
  readonly warnings: FailureWarnings;
  /**
   * Returns whether the consumer is stopping, in which case nothing is parked. This differs from `closed`,
   * which also aborts when a concurrent call fails. Such a failure does not prevent parking.
   */
  readonly isStopping: () => boolean;
}

/**
 * The outcome of all attempts:
 *
 * - `output`: the handler has returned this value.
 * - `toPark`: the handler has thrown this error, and the caller must halve the batch or park its entries.
 * - `abandoned`: the consumer has begun to shut down, so the handler was not retried.
 */
export type Attempted<Output> = { readonly output: Output } | { readonly toPark: unknown } | 'abandoned';

/** The words with which a warning says that a failed call was not retried, because the consumer is ending. */
export const IS_ENDING = 'made no further attempt';

/**
 * Calls `handle` until it succeeds or the attempts are used up. Without `park`, it rejects with the error of
 * the last attempt. With `park`, a divisible batch is returned for halving at its first failure, so that the
 * attempts are spent only on the entries that fail.
 *
 * A failure that an outage of the log has caused is no attempt, because it says nothing about the entries.
 */
export async function attempted<Output>(
  handle: (signal: AbortSignal) => Output,
  { entries, isDivisible }: Pick<Batch, 'entries' | 'isDivisible'>,
  options: Attempting,
  { closed, aborted, activity, warnings, isStopping }: AttemptParts,
): Promise<Attempted<Awaited<Output>>> {
  const attempts = attemptsOf(options.retry);
  const park = options.retry?.park;
  const call = { name: options.name, seq: entries[0]?.seq, failed: aborted };
  try {
    for (let attempt = 1, calls = 1; ; calls += 1) {
      aborted.throwIfAborted();
      const isLast = attempt === attempts && park === undefined;
      try {
        const output = await watched(handle, { ...call, isLast }, options);
        aborted.throwIfAborted();
        return { output };
      } catch (error) {
        aborted.throwIfAborted();
        // A handler that waits for a linearizable read may time out before that read fails.
        const isTimeout = error instanceof ConsumerError && error.reason === 'handler-timeout';
        const isOutage = isUnconfirmed(error) || (isTimeout && options.retry !== undefined && activity.isDisconnected);
        if (isLast && !isOutage) throw error;
        const mayPark = park !== undefined && !isStopping() && !isOutage;
        if (mayPark && (isDivisible || attempt === attempts)) {
          // The warning is delayed, because one of the halves will probably fail too and name the entry more
          // precisely.
          if (isDivisible) warnings.defer({ entries, error, sequel: 'halved the batch for a retry' });
          return { toPark: error };
        }
        if (!isOutage) attempt += 1;
        warnings.record({ entries, error, sequel: closed.aborted ? IS_ENDING : 'scheduled a retry' });
        if (!closed.aborted) activity.recordRetry(call, error);
      }
      await pause(backoffMs(calls, options.retry), closed);
      if (closed.aborted) return 'abandoned';
    }
  } finally {
    activity.endRetries(call);
  }
}

/** The number of `cause` links that are followed. The limit ends a cycle. */
const CAUSES_MAX = 8;

/** Whether the error is that of a read which no master has confirmed, or has such an error as its cause. */
function isUnconfirmed(error: unknown, depth: number = 0): boolean {
  const { unconfirmed, cause } = Object(error) as Partial<RlogError>;
  return unconfirmed === true || (cause !== undefined && depth < CAUSES_MAX && isUnconfirmed(cause, depth + 1));
}
