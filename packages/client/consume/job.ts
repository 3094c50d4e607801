/** What the owner of a consumer or a subscription sees of it: its end, its status, and how far it has got. */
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
  /** Of the consumer; '' for a subscription. */
  readonly name: string;
  readonly input: Input;
  readonly signal: AbortSignal | undefined;
  /** Resolves after a stop. */
  readonly work: (job: Job) => Promise<void>;
  /** Rejects if the log has lost what the job has written. */
  readonly verify?: (call: CallOptions) => Promise<void>;
}

interface Waiter {
  seq: number;
  resolve: () => void;
}

const CAUGHT_UP: Names<CallOptions> = { signal: true, timeoutMs: true };

export class Job {
  readonly done: Promise<void>;
  readonly tracker: StatusTracker = new StatusTracker();
  /** Resume token of the last step that was read; undefined before the first. */
  token: string | undefined;
  /** Called when somebody begins to wait. */
  onWaiter: () => void = () => undefined;
  private readonly stopper = new AbortController();
  /** All input up to this seq is processed, and a restart would continue behind it; −1: unknown. */
  private reached = -1;
  /** `caughtUp` has found another history before the work did. */
  private failure: ConsumerError | null = null;
  private readonly waiters = new Set<Waiter>();

  constructor(private readonly parts: JobParts) {
    const { signal, work } = parts;
    this.tracker.outages.observe(this.stopping);
    if (signal?.aborted) this.stopper.abort();
    const unwatch = signal && whenAborted(signal, () => this.stopper.abort());
    // The work starts once its owner is constructed.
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

  /** Aborts at a stop, and at the end. */
  get stopping(): AbortSignal {
    return this.stopper.signal;
  }

  stop(): Promise<void> {
    this.stopper.abort();
    return this.done;
  }

  /** Whether reaching `seq` would end a wait. */
  isAwaited(seq: number): boolean {
    return [...this.waiters].some((waiter) => waiter.seq <= seq);
  }

  reach(seq: number): void {
    this.reached = seq;
    for (const waiter of this.waiters) if (waiter.seq <= seq && this.waiters.delete(waiter)) waiter.resolve();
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
    const wait = async (): Promise<void> => {
      waiter.seq = await this.inputEnd(asking.signal);
      if (this.reached >= waiter.seq) return;
      this.onWaiter();
      await (this.stopping.aborted ? undefined : woken);
      if (this.waiters.has(waiter)) await this.done;
      if (this.waiters.has(waiter) && this.reached < waiter.seq)
        throw new AbortedError(`${subjectOf(name)} was stopped before it caught up`, false);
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
   * A seq at or after the last committed entry of the input, in the log that the job has read.
   * The result is infinite once the signal aborts or the job ends.
   */
  private async inputEnd(signal: AbortSignal): Promise<number> {
    const { log, name, input, verify } = this.parts;
    const { reached } = this;
    const call = { signal };
    const options = { ...call, linearizable: true };
    try {
      // A stream's tail is silent about later entries of other streams.
      const info = isPlainStream(input) ? await log.streamInfo(input.stream, options) : null;
      const empty = log.range({ ...options, from: Number.MAX_SAFE_INTEGER }, this.token);
      await Promise.all([empty.batches().next(), verify?.(call)]);
      if (empty.end < reached) throw otherHistory(name);
      return info?.seq ?? empty.end;
    } catch (error) {
      if (signal.aborted) return Number.POSITIVE_INFINITY;
      const cause = explained(name, error);
      if (!(cause instanceof ConsumerError)) throw cause;
      this.failure = cause;
      this.stopper.abort();
      return Number.POSITIVE_INFINITY;
    }
  }
}
