/** Calls a consumer's handler until it succeeds, as often as `retry` allows. */
import { pause } from '../transport/retries';
import type { Batch, Signals } from './consumer-run';
import type { FailureWarnings } from './failure-warnings';
import { watched } from './handler-watch';
import type { RunOptions } from './run-options';

export interface Attempting extends RunOptions {
  readonly name: string;
  readonly retry?:
    | {
        readonly attempts?: number | undefined;
        readonly minMs?: number | undefined;
        readonly maxMs?: number | undefined;
        readonly park?: unknown;
      }
    | undefined;
}

export interface AttemptParts extends Pick<Signals, 'closed' | 'activity'> {
  /** Aborts the handler. It is then neither retried nor parked, and its result is discarded. */
  readonly aborted: AbortSignal;
  readonly warnings: FailureWarnings;
  /** Whether a stop has come. The failure of another call closes the run too, but lets this one be parked. */
  readonly isStopping: () => boolean;
}

/** `toPark`: the error with which the entries have to be halved or parked. */
export type Attempted<Output> = { readonly output: Output } | { readonly toPark: unknown } | 'abandoned';

export const IS_ENDING = 'made no further attempt';

/**
 * With `park`, a failing batch is halved at once, so that the attempts are spent on the entries that fail.
 * Without it, this rejects with the error of the last attempt.
 */
export async function attempted<Output>(
  handle: (signal: AbortSignal) => Output,
  { entries, isDivisible }: Pick<Batch, 'entries' | 'isDivisible'>,
  options: Attempting,
  { closed, aborted, activity, warnings, isStopping }: AttemptParts,
): Promise<Attempted<Awaited<Output>>> {
  const { attempts = 5, minMs = 100, maxMs = 10_000, park } = options.retry ?? { attempts: 1 };
  const call = { name: options.name, seq: entries[0]?.seq, failed: aborted };
  try {
    for (let attempt = 1; ; attempt += 1) {
      aborted.throwIfAborted();
      const isLast = attempt === attempts && park === undefined;
      try {
        const output = await watched(handle, { ...call, isLast }, options);
        aborted.throwIfAborted();
        return { output };
      } catch (error) {
        aborted.throwIfAborted();
        if (isLast) throw error;
        if (park !== undefined && !isStopping() && (isDivisible || attempt === attempts)) {
          if (isDivisible) warnings.defer({ entries, error, sequel: 'halved the batch for a retry' });
          return { toPark: error };
        }
        warnings.record({ entries, error, sequel: closed.aborted ? IS_ENDING : 'scheduled a retry' });
        if (!closed.aborted) activity.recordRetry(call, error);
      }
      await pause(Math.min(minMs * 2 ** (attempt - 1), maxMs) * (1 - Math.random() / 4), closed);
      if (closed.aborted) return 'abandoned';
    }
  } finally {
    activity.endRetries(call);
  }
}
