/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Runs a handler over committed entries, and commits its output together with the new position.
 *
 *     standby   no other instance holds the lease → active
 *     active    `stop` or a failure → ended; fenced, if it began as a standby → standby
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

export interface ConsumeOptions<Retry = RetryOptions> extends StartOptions {
  /** How often to handle a batch whose output conflicts; 25 when left out. */
  readonly attempts?: number | undefined;
  /**
   * Calls the handler with one entry or one atomic append, up to this many at once, and in order within each
   * stream. Left out: with one batch at a time.
   */
  readonly concurrency?: number | undefined;
  /** Waits while another instance lives, instead of fencing it. */
  readonly standby?: boolean | undefined;
  /** Runs a failing handler again. Left out: its first error ends the consumer. */
  readonly retry?: Retry | undefined;
}

export type ConsumeArguments<Handle, Retry = RetryOptions> =
  [handler: Handle] | [options: ConsumeOptions<Retry>, handler: Handle];

const CONSUME: Names<ConsumeOptions> = {
  ...RUN,
  from: true,
  attempts: true,
  concurrency: true,
  standby: true,
  retry: true,
};

export class Consumer {
  /** Resolves after `stop`; rejects with the failure that ended the consumer. */
  readonly done: Promise<void>;
  private readonly input: Input;
  private readonly job: Job;
  private readonly warnings = new FailureWarnings((text) => warn(this.name, this.options, text));
  /** A new one for each turn as the active instance. */
  private checkpoint: Checkpoint;
  /** When the first batch of that turn began, and at which position. */
  private firstBatch: { readonly at: number; readonly position: number | null } | undefined;

  /** @throws TypeError */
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

  /** The committed position: the last seq that was processed. Null while starting, and for a standby. */
  get position(): number | null {
    return this.checkpoint.position;
  }

  /** What it is doing, for health probes. Reading it sends no request. */
  get status(): ConsumerStatus {
    return this.job.tracker.status;
  }

  /**
   * Resolves once all input that was committed before this call is processed, and that position is
   * committed; for a standby, by any instance. Rejects if the consumer ends first.
   */
  caughtUp(options: CallOptions = {}): Promise<void> {
    return this.job.caughtUp(options);
  }

  /**
   * Lets the current batch finish and commit, within `stopTimeoutMs`. With `concurrency`, it ends at the last
   * call that has started. Returns `done`, which a handler must not await.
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
        const isFenced = error instanceof ConsumerError && error.consumer === this.name && error.reason === 'fenced';
        if (!isFenced || options.standby !== true) throw error;
      }
      // Handlers that block for longer than a lease would fence each other for ever. So one gives way.
      const { firstBatch, checkpoint } = this;
      const wastedMs = firstBatch?.position === checkpoint.position ? performance.now() - firstBatch.at : 0;
      fruitlessTurns = wastedMs > 0 ? fruitlessTurns + 1 : 0;
      this.firstBatch = undefined;
      this.checkpoint = this.newCheckpoint();
      job.reach(-1);
      job.tracker.enter('standby');
      await pause(CLAIM_INTERVAL_MS + (fruitlessTurns > 1 ? 2 * wastedMs : 0), job.stopping);
    }
  }

  /** Resolves with false after a stop. Wrong options fail here, before a working instance is fenced. */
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

  /** An instance that is about to learn of a rewind has not caught up. */
  private async verify(call: CallOptions): Promise<void> {
    const { checkpoint } = this;
    if ((await checkpoint.isRewound(call)) && checkpoint === this.checkpoint) this.job.reach(-1);
  }

  private async beActive(): Promise<void> {
    this.job.tracker.enter('starting');
    const ended = new AbortController();
    const released = this.lease.keep(ended.signal);
    try {
      await new ConsumerRun(this.log, this.job, { ...this.options, name: this.name }).perform((signals) =>
        this.start(signals),
      );
    } finally {
      ended.abort();
      await released;
    }
  }

  private async start(signals: Signals): Promise<Sink> {
    const { name, input, handler, checkpoint } = this;
    const acquired = await checkpoint.acquire(signals.closed);
    const handling = new Handling(this.log, checkpoint, { ...this.options, name, handler }, signals, this.warnings);
    this.job.token = acquired.anchor;
    return {
      source: { name, input, after: String(checkpoint.position), anchor: acquired.anchor, isOldest: acquired.isOldest },
      isFenced: true,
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
