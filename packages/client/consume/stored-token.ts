/**
 * Keeps a subscription at the token that its application has stored, if the option `after` is a function.
 *
 * The subscription then consists of several runs (consumer-run.ts), and each begins at the stored token. A
 * run ends in one of three ways, besides a stop:
 *
 *     moved     the stored token is not the one that was handed out last → the next run
 *     failed    a callback has failed, and the token is unchanged → the next run, while `retry` allows
 *     fatal     an invalid event, a callback that hangs, or an error of the log → the subscription ends
 *
 * The token moves if another instance stores a batch first, or if the database is restored. A callback that
 * fails for that reason has done its duty, so its error is dropped.
 */
import type { Entry } from '../answers';
import { ConsumerError, InvalidValueError } from '../errors';
import { pause } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import type { Awaitable } from '../values/awaitable';
import { IS_ENDING } from './attempts';
import { attemptsOf, type BackoffOptions, backoffMs } from './backoff';
import type { Signals } from './consumer-run';
import { FailureWarnings } from './failure-warnings';
import { watched } from './handler-watch';
import type { Job } from './job';
import { type RunOptions, warn } from './run-options';

/** A token that a handler was given, a seq, or nothing if the subscription has no position yet. */
export type After = string | number | null | undefined;

/** The position of one run, and the way in which that run calls the handler and `onProgress`. */
export interface Cursor {
  /** The token that the application should now have stored, or null if it has none. */
  previous: string | null;
  /** Runs a callback that stores a token. `entries` are the handler's, and empty for `onProgress`. */
  guard<Result>(callback: () => Promise<Result>, entries: readonly Entry[]): Promise<Result>;
  /** Runs until the run closes, or rejects to end the run. */
  watch?(): Promise<void>;
}

/** The time between two loads of the token. Only these notice a restored database while the log is quiet. */
const CHECK_INTERVAL_MS = 1_000;

/** Ends a run because the stored token has changed. */
class Moved extends Error {
  constructor(
    readonly from: string | null,
    readonly to: string | null,
  ) {
    super('the stored token has changed');
  }
}

/** Ends a run because a callback has failed with the `cause`. Only a handler has `entries`. */
class Failed extends Error {
  constructor(
    readonly entries: readonly Entry[],
    cause: unknown,
  ) {
    super('a callback has failed', { cause: cause ?? new Error(`a callback threw ${String(cause)}`) });
  }
}

/** Ends a run that has closed during a load. A stop need not wait for a load, which stores nothing. */
class Interrupted extends Error {}

/** A callback that has timed out may still store its token, so no other may run after it. */
function isFatal(error: unknown): boolean {
  return error instanceof InvalidValueError || (error instanceof ConsumerError && error.reason === 'handler-timeout');
}

/** @throws TypeError for an object, such as a database row or a promise */
export function textOf(after: After): string | null {
  if (after === undefined || after === null) return null;
  if (typeof after === 'object') throw new TypeError('after must be a token, a seq or null, not an object');
  return String(after);
}

export class StoredToken {
  private readonly warnings = new FailureWarnings((text) => warn('', this.options, text));
  /** The number of runs that have failed since the last success. */
  private failures = 0;
  /**
   * The token at which the handler or `onProgress` has failed, while that failure lasts. A load that succeeds
   * ends only the failures of loads, because the entries after this token may fail again.
   */
  private stuck: { readonly at: string | null } | null = null;

  constructor(
    private readonly after: () => Awaitable<After>,
    private readonly job: Job,
    private readonly options: RunOptions & { readonly retry?: BackoffOptions | undefined },
  ) {}

  /** Performs one run after the other. Resolves after a stop, or rejects with the error that ends them. */
  async follow(run: () => Promise<void>): Promise<void> {
    const { job, options } = this;
    try {
      while (!job.stopping.aborted) {
        await run().catch((error: unknown) => this.record(error));
        await pause(backoffMs(Math.max(this.failures, 1), options.retry), job.stopping);
      }
    } finally {
      this.warnings.flushQuietly();
    }
  }

  /** Loads the stored token, and returns the cursor of a run that begins there. */
  async cursorFor({ closed, failed }: Signals): Promise<Cursor> {
    // One callback runs at a time. A load during a batch could see the batch's token before `previous` does.
    // After a rejection no further callback runs, because `previous` may be outdated.
    let last: Promise<unknown> = Promise.resolve();
    const inTurn = <Result>(work: () => Promise<Result>): Promise<Result> => {
      const result = last.then(work);
      last = result;
      return result;
    };
    const check = async (until: AbortSignal): Promise<void> => {
      const stored = await this.load(until);
      if (stored !== cursor.previous) throw new Moved(cursor.previous, stored);
    };
    const guarded: Cursor['guard'] = async (callback, entries) => {
      failed.throwIfAborted();
      try {
        const result = await callback();
        if (!failed.aborted) this.recover();
        return result;
      } catch (error) {
        if (isFatal(error) || failed.aborted) throw error;
        this.stuck = { at: cursor.previous };
        // This load outlasts a stop, so that an instance that has lost its last batch to another ends
        // cleanly.
        await check(failed).catch((outcome: unknown) => {
          if (!(outcome instanceof Failed)) throw outcome;
        });
        throw new Failed(entries, error);
      }
    };
    const cursor: Cursor = {
      previous: await this.load(closed),
      guard: (callback, entries) => inTurn(() => guarded(callback, entries)),
      watch: async () => {
        for (await pause(CHECK_INTERVAL_MS, closed); !closed.aborted; await pause(CHECK_INTERVAL_MS, closed))
          await inTurn(() => check(closed));
      },
    };
    return cursor;
  }

  private async load(until: AbortSignal): Promise<string | null> {
    if (until.aborted) throw new Interrupted();
    const call = { name: '', callback: 'after', failed: until } as const;
    const loading = watched(() => this.after(), call, this.options).catch((error: unknown) => {
      throw isFatal(error) ? error : new Failed([], error);
    });
    const interruption = Promise.withResolvers<never>();
    const unwatch = whenAborted(until, () => interruption.reject(new Interrupted()));
    const loaded = await Promise.race([loading, interruption.promise]).finally(unwatch);
    const stored = textOf(loaded);
    if (this.stuck?.at !== stored) this.recover();
    return stored;
  }

  private recover(): void {
    this.failures = 0;
    this.stuck = null;
    this.job.tracker.endRetries();
  }

  /** Notes why a run has ended, and throws if no further run may follow. */
  private record(error: unknown): void {
    const { job, options } = this;
    if (error instanceof Moved) {
      // A resume token begins with its seq.
      const [from = 0, to = 0] = [error.from, error.to].map((token) => Number.parseInt(token ?? '0', 10));
      const sequel = error.to === null ? 'begins as at its first start' : `handles its input after seq ${to} again`;
      if (to < from) warn('', options, `${sequel}: the stored token was at ${from} before`);
    } else if (error instanceof Failed) {
      this.failures += 1;
      if (this.failures >= attemptsOf(options.retry)) throw error.cause;
      const sequel = job.stopping.aborted ? IS_ENDING : 'scheduled a retry';
      this.warnings.record({ entries: error.entries, error: error.cause, sequel });
      job.tracker.recordRetry(error.cause);
    } else if (!(error instanceof Interrupted)) throw error;
    job.resume(undefined);
  }
}
