/**
 * Generates the load of `rlog bench` and measures its latencies, in one of two ways:
 *
 * - In a closed loop, each of a fixed number of callers appends again as soon as it has an answer. The log
 *   sets the pace, so this finds its throughput.
 * - In an open loop, appends are sent at a fixed rate, whether or not earlier appends have been answered.
 *   Latency counts from the time at which an append was due, so a stall shows in all appends that were due
 *   during it.
 */
import { setMaxListeners } from 'node:events';
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { AbortedError, RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';

/**
 * The interval at which the open loop sends all appends that have become due. A timer for each append would
 * be late by a millisecond or more.
 */
const STEP_MS = 2;
/**
 * The pause of a closed-loop caller after a failure, so that a log that refuses everything is not flooded.
 */
const AFTER_FAILURE_MS = 100;
/**
 * How long the last answers are awaited after the end of the duration. Without a limit, an append that needs
 * an absent node would wait forever.
 */
const LATE_MS_MAX = 10_000;
/** The open loop stops sending while this many appends await an answer. */
const WAITING_MAX = 100_000;

export interface LoadOptions {
  /** Appends one message. @throws RlogError */
  readonly append: (signal: AbortSignal) => Promise<unknown>;
  readonly durationMs: number;
  /** The number of callers of a closed loop, or the appends per second of an open loop. */
  readonly shape: { readonly clients: number } | { readonly rate: number };
  /** A signal that ends the load early. */
  readonly signal: AbortSignal;
}

export class Load {
  /** The latencies of the successful appends, in microseconds and to three significant digits. */
  readonly latencies: RecordableHistogram = createHistogram();
  failures = 0;
  /** The message of the last failure, or '' if there was none. */
  lastFailure = '';
  /** The number of appends that were abandoned when `signal` ended the load. They may be stored. */
  unanswered = 0;
  /** The number of appends that currently await an answer. */
  waiting = 0;
  private readonly startedAt = performance.now();
  private endedAt: number | null = null;
  /**
   * The error of an append that failed before any append had succeeded, or null. It ends the load, because
   * there is nothing to measure.
   */
  private fatal: RlogError | null = null;

  /**
   * A signal that aborts the pending appends, when `options.signal` aborts or the last answers are overdue.
   */
  private readonly abandonSignal: AbortSignal;

  constructor(private readonly options: LoadOptions) {
    const late = AbortSignal.timeout(options.durationMs + LATE_MS_MAX);
    this.abandonSignal = AbortSignal.any([late, options.signal]);
    // Every pending append listens to this signal. With the default limit, Node would warn of leaked
    // listeners.
    setMaxListeners(0, this.abandonSignal);
  }

  /** The time from the start of the load until now, or until the last answer once the load has ended. */
  get elapsedMs(): number {
    return (this.endedAt ?? performance.now()) - this.startedAt;
  }

  /**
   * Runs the load, and resolves after the last answer.
   * @throws RlogError if an append fails before any append has succeeded
   */
  async run(): Promise<void> {
    const { shape } = this.options;
    if ('rate' in shape) await this.sendAt(shape.rate);
    else await Promise.all(Array.from({ length: shape.clients }, () => this.repeat()));
    this.endedAt = performance.now();
    if (this.fatal !== null) throw this.fatal;
  }

  private get isStopped(): boolean {
    return this.abandonSignal.aborted || this.fatal !== null;
  }

  private async repeat(): Promise<void> {
    while (!this.isStopped && this.elapsedMs < this.options.durationMs) {
      const isDone = await this.appendDueAt(performance.now());
      if (!isDone) await pause(AFTER_FAILURE_MS, this.abandonSignal);
    }
  }

  private async sendAt(rate: number): Promise<void> {
    const answers = new Set<Promise<unknown>>();
    const total = Math.ceil((this.options.durationMs * rate) / 1_000);
    for (let sent = 0; sent < total && !this.isStopped;) {
      const due = Math.min(total, Math.floor((this.elapsedMs * rate) / 1_000) + 1);
      for (; sent < due && this.waiting < WAITING_MAX; sent += 1) {
        const answer = this.appendDueAt(this.startedAt + (sent * 1_000) / rate).finally(() => answers.delete(answer));
        answers.add(answer);
      }
      await pause(STEP_MS);
    }
    await Promise.all(answers);
  }

  /** Appends one message, and records its latency from `dueAt`. Returns whether the append succeeded. */
  private async appendDueAt(dueAt: number): Promise<boolean> {
    this.waiting += 1;
    try {
      await this.options.append(this.abandonSignal);
      this.latencies.record(Math.max(1, Math.round(1_000 * (performance.now() - dueAt))));
      return true;
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      if (error instanceof AbortedError) {
        this.unanswered += 1;
        return false;
      }
      this.failures += 1;
      this.lastFailure = error.message;
      if (this.latencies.count === 0) this.fatal ??= error;
      return false;
    } finally {
      this.waiting -= 1;
    }
  }
}
