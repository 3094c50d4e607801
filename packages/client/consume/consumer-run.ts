/**
 * Runs the main loop of a consumer or a subscription. The loop reads *steps*, and passes them in batches to a
 * `Sink`, which calls the user's handler. A step is one entry, one atomic append, or a range of the log
 * without input (steps.ts). A *run* lasts from one start to a stop or a failure:
 *
 *     starting   the sink is ready → running
 *     running    `stop`, or the failure of one of several concurrent calls → closing
 *                any other failure → closing, and the current batch is abandoned
 *     closing    the batch is finished and the position saved, or `stopTimeoutMs` has passed → ended
 *
 * One task (`fill`) reads one batch ahead, while another (`drain`) handles batches.
 *
 * The run reports to a `Job`, which implements the user's `stop()`, `status` and `caughtUp()`.
 * `job.reach(seq)` resolves the `caughtUp` calls that wait for a seq up to `seq`. The run calls it only when
 * a restart would not repeat any input up to there.
 *
 * Usually the sink stores the position together with a batch's output. Otherwise the run saves the position
 * about once a second, when `caughtUp` waits for it, and at the end. It saves only after it has passed an
 * *ordinary* entry, which is any entry but a consumer's position or fence. Two consumers would otherwise
 * answer each other's positions forever.
 */
import { ConsumerError } from '../errors';
import type { StreamLog } from '../streams/stream-log';
import { TIMER_MS_MAX } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import { BatchBuffer } from './batch-buffer';
import type { Job } from './job';
import type { RunOptions } from './run-options';
import type { Activity } from './status';
import { type Source, type Step, stepsOf } from './steps';

/** The state of a run that its sink can observe and change. */
export interface Signals {
  /** Aborts at a stop or a failure. */
  readonly closed: AbortSignal;
  /** Aborts when the current batch must be abandoned. Its `reason` is the run's first failure. */
  readonly failed: AbortSignal;
  /** Closes the run as a stop does, and then fails it with this error. */
  failAfterBatch(error: unknown): void;
  readonly activity: Activity;
}

/**
 * The outcome of a batch:
 *
 * - `saved`: the batch was handled, and the position after it is stored.
 * - `unsaved`: the batch was handled, and the run has yet to save the position.
 * - `halve`: the run must pass the batch again, in two halves.
 * - `separate`: the run must pass each step of the batch again, as a batch of its own.
 * - `abandoned`: the batch was not handled, because the run is closing.
 */
export type Handled = 'saved' | 'unsaved' | 'halve' | 'separate' | 'abandoned';

/** One or more steps with entries. */
export interface Batch {
  readonly entries: Step['entries'];
  readonly steps: readonly Step[];
  readonly last: Step;
  /** The batch has several steps, so it can be halved. */
  readonly isDivisible: boolean;
}

/** The part of a run that differs between a consumer and a subscription. */
export interface Sink {
  /** The input to read, and the position after which to begin. */
  readonly source: Source;
  handle(batch: Batch): Promise<Handled>;
  /**
   * Whether `save` fails if the stored position is no longer the last one that this run knows. If so, it is
   * safe to save after a failed batch, which may have stored a later position.
   */
  readonly isSaveConditional: boolean;
  /** Stores the position after this step. */
  save(step: Step): Promise<void>;
  /** Resolves when the handler calls that are still running after a failed batch have returned. */
  settle?(): Promise<void>;
  /** Runs alongside the batches until `closed` aborts. If it rejects, the run fails. */
  watch?(): Promise<void>;
}

/**
 * The default of `batchSize`. If the handler writes to a separate stream for each entry, the output still
 * stays within the 1,000 streams that an atomic append may have.
 */
const BATCH_SIZE = 500;
/**
 * A position without output is saved once in this interval, because each save is a write. It is saved sooner
 * if a caller waits for it, or if the run closes.
 */
const SAVE_INTERVAL_MS = 1_000;
/** The default of `stopTimeoutMs`: the time that Docker allows between SIGTERM and SIGKILL. */
export const STOP_TIMEOUT_MS = 10_000;

export class ConsumerRun {
  private readonly closer = new AbortController();
  private readonly failer = new AbortController();
  private readonly buffer: BatchBuffer;
  private readonly activity: Activity;
  private firstFailure: unknown;
  /** The last step that was handled; null before the first. */
  private last: Step | null = null;
  /** The stored position. A restart would continue after this seq. */
  private saved = 0;
  /** The run has passed an ordinary entry above `saved`, so the position needs saving. */
  private isUnsaved = false;
  private savedAt = performance.now();
  private saveTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly log: StreamLog,
    private readonly job: Job,
    private readonly options: RunOptions & { readonly name: string },
  ) {
    this.buffer = new BatchBuffer(options.batchSize ?? BATCH_SIZE, this.closer.signal);
    this.activity = job.tracker.newActivity();
    // Requests that carry one of these signals report an unavailable log to the job's status.
    for (const { signal } of [this.closer, this.failer]) job.tracker.outages.observe(signal);
  }

  /**
   * Performs the run with the sink that `start` creates. Resolves after a stop, or rejects with the first
   * failure.
   */
  async perform(start: (signals: Signals) => Promise<Sink>): Promise<void> {
    const { job, closer, failer } = this;
    const { name, stopTimeoutMs = STOP_TIMEOUT_MS } = this.options;
    if (job.stopping.aborted) return;
    const unwatch = whenAborted(job.stopping, () => closer.abort());
    // A nudge wakes `drain` even without new steps, so that it can save the position for a waiting
    // `caughtUp`.
    job.onWaiter = () => this.buffer.nudge();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const overdue = new Promise<void>((resolve) =>
      whenAborted(closer.signal, () => {
        timer = setTimeout(resolve, Math.min(stopTimeoutMs, TIMER_MS_MAX));
      }),
    );
    const giveUp = (): void => this.fail(stopTimeout(name, stopTimeoutMs, job.tracker.outages.cause));
    await Promise.race([this.work(start), overdue.then(giveUp)]);
    // `failAfterBatch` closes the run without aborting `failer`. Its error fails the run here.
    if (this.firstFailure !== undefined) this.fail(this.firstFailure);
    unwatch();
    clearTimeout(timer);
    clearTimeout(this.saveTimer);
    failer.signal.throwIfAborted();
  }

  private async work(start: (signals: Signals) => Promise<Sink>): Promise<void> {
    const closed = this.closer.signal;
    const failUnlessClosed = (error: unknown): undefined => {
      if (!closed.aborted) this.fail(error);
    };
    const { activity } = this;
    const failAfterBatch = (error: unknown): void => this.failAfterBatch(error);
    const sink = await start({ closed, failed: this.failer.signal, failAfterBatch, activity }).catch(failUnlessClosed);
    if (sink === undefined) return;
    this.job.tracker.enter(activity);
    // `after` is a seq or a resume token, and a token begins with its seq.
    this.saved = Number.parseInt(sink.source.after, 10);
    this.job.reach(this.saved);
    await Promise.all([
      sink.watch?.().catch(failUnlessClosed),
      this.fill(sink.source).catch(failUnlessClosed),
      this.drain(sink).catch((error: unknown) => this.fail(error)),
    ]);
  }

  private fail(error: unknown): void {
    this.recordFailure(error);
    this.failer.abort(this.firstFailure);
    this.closer.abort();
  }

  private failAfterBatch(error: unknown): void {
    this.recordFailure(error);
    this.closer.abort();
  }

  private recordFailure(error: unknown): void {
    this.activity.recordFailure();
    this.firstFailure ??= error ?? new Error(`a handler threw ${String(error)}`);
  }

  private async fill(source: Source): Promise<void> {
    const { job } = this;
    // `caughtUp` sends `job.token` with its request, to detect that the log has another history than was
    // read.
    const onStart = (token: string): void => {
      job.token ??= token;
    };
    for await (const step of stepsOf(this.log, { ...source, onStart }, this.closer.signal)) {
      job.token = step.token;
      await this.buffer.put(step);
    }
  }

  private async drain(sink: Sink): Promise<void> {
    for (let steps = await this.buffer.take(); steps !== null; steps = await this.buffer.take()) {
      try {
        await this.process(steps, sink);
      } catch (error) {
        // Save the position from before the failed batch, so that a restart does not repeat earlier batches.
        // The failed batch may have stored a later position, which an unconditional save would overwrite.
        this.recordFailure(error);
        if (sink.isSaveConditional) await this.save(sink).catch(() => undefined);
        await sink.settle?.();
        throw error;
      }
      await this.saveIfDue(sink);
    }
    await this.save(sink);
  }

  /**
   * Passes the steps to the sink as one batch, or in parts if it asks. Returns false if a part was
   * abandoned.
   */
  private async process(steps: readonly Step[], sink: Sink): Promise<boolean> {
    const last = steps.at(-1);
    if (last === undefined) return true;
    this.failer.signal.throwIfAborted();
    const entries = steps.flatMap((step) => step.entries);
    const batch = { entries, steps, last, isDivisible: steps.length > 1 };
    const handled = entries.length > 0 ? await this.activity.handling(() => sink.handle(batch)) : 'unsaved';
    if (handled === 'abandoned') return false;
    if (handled === 'halve') {
      const half = Math.ceil(steps.length / 2);
      return (await this.process(steps.slice(0, half), sink)) && this.process(steps.slice(half), sink);
    }
    if (handled === 'separate') {
      // One commit for each step could outlast `stopTimeoutMs`, so a stop leaves the rest to the next start.
      for (const step of steps) if (this.closer.signal.aborted || !(await this.process([step], sink))) return false;
      return true;
    }
    this.last = last;
    // `lastInput` is the seq of the newest ordinary entry that was scanned, whether or not it matches the
    // input.
    const hasPassedOrdinaryEntry = last.lastInput > this.saved;
    this.isUnsaved ||= hasPassedOrdinaryEntry;
    if (handled === 'saved') this.recordSaved(last);
    if (!this.isUnsaved) this.job.reach(last.seq);
    return true;
  }

  private async saveIfDue(sink: Sink): Promise<void> {
    clearTimeout(this.saveTimer);
    if (!this.isUnsaved || this.last === null) return;
    const dueInMs = this.savedAt + SAVE_INTERVAL_MS - performance.now();
    if (dueInMs <= 0 || this.job.isAwaited(this.last.seq)) await this.save(sink);
    else this.saveTimer = setTimeout(() => this.buffer.nudge(), dueInMs);
  }

  private async save(sink: Sink): Promise<void> {
    const { last } = this;
    if (!this.isUnsaved || last === null || this.failer.signal.aborted) return;
    await sink.save(last);
    this.recordSaved(last);
    this.job.reach(last.seq);
  }

  private recordSaved({ seq }: Step): void {
    this.saved = seq;
    this.isUnsaved = false;
    this.savedAt = performance.now();
  }
}

/**
 * Returns the error for a batch that has outlasted `stopTimeoutMs`.
 * @param name the consumer's name, or '' for a subscription
 * @param outage why the log is unavailable, or undefined if it is available
 */
function stopTimeout(name: string, ms: number, outage: Error | undefined): ConsumerError {
  const late = `its last batch was not finished ${ms} ms after the stop, and may be handled again`;
  const isSubscription = name === '';
  const advice = isSubscription
    ? 'lower batchSize'
    : 'lower batchSize, set concurrency so that a stop ends at an entry,';
  // During an outage, no option helps a consumer to commit its batch. A subscription does not need the log to
  // finish a batch.
  const detail =
    outage === undefined || isSubscription
      ? `${late}: ${advice} or raise stopTimeoutMs. (A handler that waits for stop() or caughtUp() never finishes.)`
      : `${late}; the log is unavailable (${outage.message}): start it again when the log is back`;
  return new ConsumerError(name, 'stop-timeout', detail);
}
