/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Implements `consume()`: runs a handler over committed entries, and commits its output together with the new
 * position.
 *
 * An instance is either active or a standby. The active instance renews a *lease* at the master, by which
 * standbys know that it is alive (lease.ts).
 *
 *     standby   no other instance holds the lease → active
 *     active    `stop` or a failure → ended
 *               fenced by another instance, with the option `standby` → standby
 *
 * Each period as the active instance is a *turn*, which has its own `Checkpoint` and `ConsumerRun`.
 */
import { ConsumerError } from '../errors';
import { checkCounts, checked, checkFunctions, type Names } from '../options';
import { checkStreamName } from '../read/stream-info';
import type { StreamLog } from '../streams/stream-log';
import type { CallOptions } from '../transport/call';
import { pause } from '../transport/retries';
import { Checkpoint } from './checkpoint';
import { ConsumerRun, type Signals, type Sink } from './consumer-run';
import { FailureWarnings } from './failure-warnings';
import { checkRetry, type Handler, Handling, type RetryOptions } from './handling';
import { type Input, inputIn } from './input';
import { Job } from './job';
import { CLAIM_INTERVAL_MS, type Lease } from './lease';
import { checkRunOptions, RUN, warn } from './run-options';
import { observe, standBy } from './standby';
import type { StartOptions } from './start';
import type { ConsumerStatus } from './status';
import { explained } from './steps';

/** The options of `consume()`. */
export interface ConsumeOptions<Retry = RetryOptions> extends StartOptions {
  /**
   * How many times a batch is handled if the `expectedVersion` of its output conflicts. The default is 25.
   * The second refusal of a version that can never become right ends the attempts early: that is 0, or the
   * version of the handler's input entry in that stream. Errors that the handler throws are counted by
   * `retry.attempts` instead.
   */
  readonly attempts?: number | undefined;
  /**
   * Runs up to this many calls of the handler at once. Each call gets one entry or one atomic append, and the
   * calls for one stream run in order. A call cannot read the output of earlier calls in its batch. By
   * default, the handler gets one whole batch at a time.
   */
  readonly concurrency?: number | undefined;
  /**
   * If true, this instance waits while another instance with the same name is alive, and takes over when that
   * instance dies. By default it takes over at once, and the other instance is fenced: it can store nothing
   * more.
   */
  readonly standby?: boolean | undefined;
  /**
   * Retries a handler that throws, with exponential backoff. By default, the first error ends the consumer.
   */
  readonly retry?: Retry | undefined;
}

/** The arguments of `consume()` after the name: a handler, optionally preceded by options. */
export type ConsumeArguments<Handle, Retry = RetryOptions> =
  [handler: Handle] | [options: ConsumeOptions<Retry>, handler: Handle];

/** The argument with which `Job.reach` forgets the progress so far. */
const UNKNOWN_PROGRESS = -1;

export const CONSUME: Names<ConsumeOptions> = {
  ...RUN,
  from: true,
  attempts: true,
  concurrency: true,
  standby: true,
  retry: true,
};

/** A running consumer, as `consume()` returns it. Await `done` to learn of its failure. */
export class Consumer {
  /**
   * Resolves when the consumer has stopped. Rejects with the error that ended it: the handler's error, the
   * error of a request, or a `ConsumerError`. Starting the consumer again is always safe.
   */
  readonly done: Promise<void>;
  private readonly input: Input;
  private readonly job: Job;
  private readonly warnings = new FailureWarnings((text) => warn(this.name, this.options, text));
  /** The checkpoint of the current or next turn. Each turn gets a new one. */
  private checkpoint: Checkpoint;
  /** The time and the position at which the current turn began its first batch; undefined before that. */
  private firstBatch: { readonly at: number; readonly position: number | null } | undefined;

  /** @throws TypeError if the name, an option or the handler is invalid */
  constructor(
    private readonly log: StreamLog,
    private readonly lease: Lease,
    readonly name: string,
    private readonly options: ConsumeOptions,
    private readonly handler: Handler,
  ) {
    const { from, attempts, concurrency, standby = false, retry } = checked('consume', options, CONSUME);
    checkStreamName(name);
    checkFunctions({ handler });
    checkCounts({ from, attempts, concurrency });
    checkRunOptions(options);
    if (typeof standby !== 'boolean') throw new TypeError(`standby must be true or false, not ${String(standby)}`);
    if (retry !== undefined) checkRetry(retry);
    const input = inputIn(options);
    if (input.stream === name) throw new TypeError(`a consumer of "${name}" needs another name: it writes to its own`);
    this.input = input;
    this.checkpoint = this.newCheckpoint();
    this.job = new Job({
      log,
      name,
      input,
      signal: options.signal,
      work: () => this.work().finally(() => this.warnings.flushQuietly()),
      verify: (call) => this.verify(call),
    });
    this.done = this.job.done;
  }

  /**
   * The committed position: the last seq that was processed. It is null during the start and in a standby.
   */
  get position(): number | null {
    return this.checkpoint.position;
  }

  /** The consumer's current state, for health probes. Reading it sends no request. */
  get status(): ConsumerStatus {
    return this.job.tracker.status;
  }

  /**
   * Resolves once all input that was committed before this call is processed, and the position after it is
   * committed. In a standby, it follows the progress of the active instance. Rejects if the consumer ends
   * first. A handler must not await it.
   */
  caughtUp(options: CallOptions = {}): Promise<void> {
    return this.job.caughtUp(options);
  }

  /**
   * Stops the consumer, and returns `done`. The current batch gets `stopTimeoutMs` to finish and commit. With
   * `concurrency`, the batch is handled only up to the last entry whose call has started. A handler must not
   * await the result.
   */
  stop(): Promise<void> {
    return this.job.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private newCheckpoint(): Checkpoint {
    return new Checkpoint(this.log, this.name, this.input, this.options);
  }

  private async work(): Promise<void> {
    const { job, options } = this;
    let fruitlessTurns = 0;
    while (await this.mayStart()) {
      try {
        return await this.beActive();
      } catch (error) {
        if (!this.isOwnError(error, 'fenced') || options.standby !== true) throw error;
      }
      // Two instances whose handlers block the event loop for longer than a lease would fence each other
      // forever. So an instance that was repeatedly fenced before it committed a batch gives way: it waits
      // for twice the time that it spent on that batch.
      const { firstBatch, checkpoint } = this;
      const isFirstBatchUncommitted = firstBatch !== undefined && firstBatch.position === checkpoint.position;
      const wastedMs = isFirstBatchUncommitted ? performance.now() - firstBatch.at : 0;
      fruitlessTurns = wastedMs > 0 ? fruitlessTurns + 1 : 0;
      this.firstBatch = undefined;
      this.checkpoint = this.newCheckpoint();
      job.reach(UNKNOWN_PROGRESS);
      job.tracker.enter('standby');
      await pause(CLAIM_INTERVAL_MS + (fruitlessTurns > 1 ? 2 * wastedMs : 0), job.stopping);
    }
  }

  /**
   * Checks the options against the log, and takes the lease or, as a standby, waits for it. The check comes
   * first, so that an instance with wrong options fails before it fences a working one. Returns false after a
   * stop.
   */
  private async mayStart(): Promise<boolean> {
    const { log, job, input, checkpoint, lease } = this;
    const waiting = { log, job, input, checkpoint };
    try {
      const stored = await observe(waiting);
      await (this.options.standby === true ? standBy(waiting, lease, stored) : lease.take(job.stopping));
    } catch (error) {
      if (!job.stopping.aborted) throw explained(this.name, error);
    }
    return !job.stopping.aborted;
  }

  /**
   * Discards the known progress if the consumer was rewound. Otherwise `caughtUp` could resolve in an
   * instance that has not noticed the rewind yet.
   */
  private async verify(call: CallOptions): Promise<void> {
    const { checkpoint } = this;
    if ((await checkpoint.isRewound(call)) && checkpoint === this.checkpoint) this.job.reach(UNKNOWN_PROGRESS);
  }

  private async beActive(): Promise<void> {
    this.job.tracker.enter('starting');
    const ended = new AbortController();
    const released = this.lease.keep(ended.signal);
    try {
      await new ConsumerRun(this.log, this.job, { ...this.options, name: this.name }).perform((signals) =>
        this.start(signals),
      );
    } catch (error) {
      if (!this.isOwnError(error, 'trimmed')) throw error;
      await this.reportTrim(error);
    } finally {
      ended.abort();
      await released;
    }
  }

  /**
   * Rejects with the error of a trim, unless this instance's position is outdated. While the instance was cut
   * off, another one may have taken over and handled the trimmed input. This instance is then merely fenced,
   * and the trim's advice to rewind would repeat entries. If a stop interrupts the check, the trim is
   * reported, because the run has failed before the stop and may have abandoned a batch.
   */
  private async reportTrim(trimmed: unknown): Promise<never> {
    const { stopping } = this.job;
    try {
      await this.checkpoint.checkNotOvertaken(stopping);
    } catch (error) {
      if (!stopping.aborted) throw error;
    }
    throw trimmed;
  }

  /** Returns whether this consumer has failed for this reason. A handler may throw the error of another one. */
  private isOwnError(error: unknown, reason: ConsumerError['reason']): boolean {
    return error instanceof ConsumerError && error.consumer === this.name && error.reason === reason;
  }

  private async start(signals: Signals): Promise<Sink> {
    const { name, input, handler, checkpoint } = this;
    const acquired = await checkpoint.acquire(signals.closed);
    const handling = new Handling(this.log, checkpoint, { ...this.options, name, handler }, signals, this.warnings);
    // The anchor names the entry that `acquire` has just appended. The tail of the input requires a log that
    // holds this entry, and so notices if the log was replaced, restored or forced.
    this.job.token = acquired.anchor;
    return {
      source: { name, input, after: String(checkpoint.position), anchor: acquired.anchor, isOldest: acquired.isOldest },
      // `save` fails if a later position is already stored, so the run may safely call it after a failed
      // batch.
      isSaveConditional: true,
      handle: (batch) => {
        this.firstBatch ??= { at: performance.now(), position: checkpoint.position };
        return handling.handle(batch);
      },
      save: (step) => handling.save(step),
      settle: () => handling.settle(),
      watch: () => checkpoint.watch(acquired, signals.closed),
    };
  }
}
