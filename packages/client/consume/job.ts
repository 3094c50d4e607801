/**
 * Implements what `Consumer` and `Subscription` have in common: `done`, `stop()`, `status` and `caughtUp()`.
 *
 * A job lasts as long as its consumer or subscription. A standby consumer, and a subscription that loads its
 * token, can have several runs (consumer-run.ts) within one job.
 */
import { AbortedError, ConsumerError, subjectOf } from '../errors';
import { checked, type Names } from '../options';
import type { StreamLog } from '../streams/stream-log';
import type { CallOptions } from '../transport/call';
import { whenAborted } from '../transport/shared-aborts';
import { type Input, isPlainStream } from './input';
import { StatusTracker } from './status';
import { explained, otherHistory } from './steps';

export interface JobParts {
  readonly log: StreamLog;
  /** The consumer's name, or '' for a subscription. */
  readonly name: string;
  readonly input: Input;
  readonly signal: AbortSignal | undefined;
  /** Does the job's work. It resolves after a stop, and rejects after a failure. */
  readonly work: (job: Job) => Promise<void>;
  /** An additional check in each `caughtUp` call. It rejects if the log has lost what the job has written. */
  readonly verify?: (call: CallOptions) => Promise<void>;
}

/** A pending `caughtUp` call. `seq` is the seq that it waits for, or infinity while that is still unknown. */
interface Waiter {
  seq: number;
  resolve: () => void;
}

const CAUGHT_UP: Names<CallOptions> = { signal: true, timeoutMs: true };

export class Job {
  readonly done: Promise<void>;
  readonly tracker: StatusTracker = new StatusTracker();
  /**
   * The latest resume token that the job knows, usually that of the last step read. Requests pass it to
   * detect a log with another history. It is undefined until a token is known.
   */
  token: string | undefined;
  /** Called when a `caughtUp` call begins to wait, so that the run can save its position early. */
  onWaiter: () => void = () => undefined;
  private readonly stopper = new AbortController();
  /** All input up to this seq is processed, and a restart would continue after it. It is -1 while unknown. */
  private reached = -1;
  /** The `other-history` error that `caughtUp` has met. `done` rejects with it, unless the work fails too. */
  private failure: ConsumerError | null = null;
  /** The number of calls of `resume`. */
  private resumptions = 0;
  private readonly waiters = new Set<Waiter>();

  constructor(private readonly parts: JobParts) {
    const { signal, work } = parts;
    // The transport finds the tracker through a call's signal. Calls with an observed signal thus report
    // their failures and answers, from which `status` tells an outage.
    this.tracker.outages.observe(this.stopping);
    if (signal?.aborted) this.stopper.abort();
    const unwatch = signal && whenAborted(signal, () => this.stopper.abort());
    // The work starts in a microtask, because the owner's constructor has not finished yet.
    this.done = Promise.resolve(this)
      .then(work)
      .then(() => {
        if (this.failure !== null) throw this.failure;
        this.tracker.end({ state: 'stopped' });
      })
      .catch((error: unknown) => {
        this.tracker.end({ state: 'failed', error });
        throw error;
      })
      .finally(() => {
        unwatch?.();
        this.stopper.abort();
        for (const { resolve } of this.waiters) resolve();
      });
  }

  /** A signal that aborts when the job is told to stop, or has ended. */
  get stopping(): AbortSignal {
    return this.stopper.signal;
  }

  stop(): Promise<void> {
    this.stopper.abort();
    return this.done;
  }

  /** Returns whether a `caughtUp` call would resolve if the job reached `seq`. */
  isAwaited(seq: number): boolean {
    return [...this.waiters].some((waiter) => waiter.seq <= seq);
  }

  /**
   * Records the job's progress, and resolves the `caughtUp` calls that it satisfies. -1 makes it unknown
   * again.
   */
  reach(seq: number): void {
    this.reached = seq;
    for (const waiter of this.waiters) if (waiter.seq <= seq && this.waiters.delete(waiter)) waiter.resolve();
  }

  /** Forgets the progress, because the job continues from another position, whose resume token is given. */
  resume(token: string | undefined): void {
    this.token = token;
    this.reached = -1;
    this.resumptions += 1;
  }

  async caughtUp(options: CallOptions): Promise<void> {
    const { log, name } = this.parts;
    checked('caughtUp', options, CAUGHT_UP);
    const waiter: Waiter = { seq: Number.POSITIVE_INFINITY, resolve: () => undefined };
    const woken = new Promise<void>((resolve) => {
      waiter.resolve = resolve;
    });
    // The requests end with this call. In an outage, each call that has timed out would otherwise go on
    // retrying.
    const asking = new AbortController();
    this.tracker.outages.observe(asking.signal);
    if (this.stopping.aborted) asking.abort();
    const unwatch = whenAborted(this.stopping, () => asking.abort());
    const stopped = (): AbortedError => new AbortedError(`${subjectOf(name)} was stopped before it caught up`, false);
    const untilReached = async (): Promise<void> => {
      waiter.seq = await this.inputEnd(asking.signal);
      if (this.reached >= waiter.seq) return;
      this.onWaiter();
      await (this.stopping.aborted ? undefined : woken);
      // `reach` removes a waiter that it wakes. If the waiter is still there, the job is ending, and its last
      // batch may yet reach the seq.
      if (this.waiters.has(waiter)) await this.done;
      if (this.waiters.has(waiter) && this.reached < waiter.seq) throw stopped();
    };
    const wait = async (): Promise<void> => {
      const { resumptions } = this;
      await untilReached();
      // A position that was loaded meanwhile may belong to another log, so its seq alone proves nothing.
      if (this.resumptions === resumptions || Number.isFinite(await this.inputEnd(asking.signal))) return;
      await this.done;
      throw stopped();
    };
    this.waiters.add(waiter);
    try {
      await log.wait(wait(), options);
    } catch (error) {
      asking.abort();
      throw error;
    } finally {
      unwatch();
      this.waiters.delete(waiter);
    }
  }

  /**
   * Returns the seq that `caughtUp` must wait for: a seq at or after the last committed entry of the input.
   * If the log has another history than the job has read, this stops the job with that failure. The result is
   * then infinity, as it is after the signal has aborted.
   */
  private async inputEnd(signal: AbortSignal): Promise<number> {
    const { log, name, input, verify } = this.parts;
    // The progress is noted before the requests. The job goes on meanwhile, and may pass the commit that they
    // report, which would look like a log that has lost entries.
    const { reached } = this;
    const call = { signal };
    const options = { ...call, linearizable: true } as const;
    try {
      // The tail of a stream reports nothing about later entries of other streams, so the job can only wait
      // for the stream's own last seq.
      const info = isPlainStream(input) ? await log.streamInfo(input.stream, options) : null;
      // A read beyond the end returns no entries. It reports the commit, and checks that the log holds the
      // token.
      const empty = log.range({ ...options, from: Number.MAX_SAFE_INTEGER }, this.token);
      await Promise.all([empty.batches().next(), verify?.(call)]);
      if (empty.end < reached) throw otherHistory(name);
      return info?.seq ?? empty.end;
    } catch (error) {
      if (signal.aborted) return Number.POSITIVE_INFINITY;
      // `explained` turns the log's refusal of the token into the `ConsumerError` `other-history`. An error
      // that is no `ConsumerError` fails only this `caughtUp` call.
      const cause = explained(name, error);
      if (!(cause instanceof ConsumerError)) throw cause;
      this.failure = cause;
      this.stopper.abort();
      return Number.POSITIVE_INFINITY;
    }
  }
}
