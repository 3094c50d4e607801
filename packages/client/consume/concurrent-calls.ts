/**
 * Implements the option `concurrency`: calls a consumer's handler once for each step of a batch, several at a
 * time. A step is one entry or one atomic append (see steps.ts).
 *
 * The run (consumer-run.ts) may *halve* a batch, which means that it passes the batch again in two halves.
 * When a stop or a failure leaves a batch unfinished, the run thus finds the finished steps at its start, and
 * commits them. The outputs are cached until they are committed, so halving repeats no call.
 *
 * After a failure, the running calls get half of `stopTimeoutMs`, and are then aborted. The other half is
 * left for the commit. An aborted call may have returned before its work was done, so its result is
 * discarded.
 */
import type { BulkLine } from '../append/check-lines';
import { TIMER_MS_MAX } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import type { Batch, Handled } from './consumer-run';
import type { Step } from './steps';
import { inStreamOrder, streamsOf } from './stream-order';

/** The lines to commit, or the outcome of the batch if there is nothing to commit. */
export type Produced = readonly BulkLine[] | Handled;

export class ConcurrentCalls {
  /** A call has failed, or was abandoned or aborted. No further call starts. */
  private isHalted = false;
  /** The outputs of the finished calls, in order of completion. Within a stream, that is also seq order. */
  private readonly outputs = new Map<Step, readonly BulkLine[]>();
  /**
   * The highest seq whose call has started. A stop still runs the steps below it, so that the position can
   * cover every finished call and a restart repeats none.
   */
  private highestStartedSeq = 0;
  /** The `performance.now()` at which `closed` aborted, or infinity before that. */
  private closedAt = Number.POSITIVE_INFINITY;
  private readonly failures: unknown[] = [];
  private readonly running = new Set<Promise<void>>();
  private readonly aborter = new AbortController();
  private abortTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly limits: { readonly concurrency: number; readonly stopTimeoutMs: number },
    /** Aborts when the consumer is stopped or fails. */
    private readonly closed: AbortSignal,
    private readonly call: (step: Step, aborted: AbortSignal) => Promise<Produced>,
    /** Gets the error of each call that fails. */
    private readonly onFailure: (error: unknown, step: Step, isFirst: boolean) => void = () => undefined,
  ) {
    whenAborted(closed, () => {
      this.closedAt = performance.now();
    });
  }

  get hasFailed(): boolean {
    return this.failures.length > 0;
  }

  /** Aborts the running calls. */
  abort(reason: unknown): void {
    this.isHalted = true;
    clearTimeout(this.abortTimer);
    this.aborter.abort(reason);
  }

  /** Resolves when the aborted calls have returned. */
  async settle(): Promise<void> {
    await Promise.all(this.running);
  }

  /**
   * Runs the calls of the batch that have no cached output, and returns all its outputs in seq order. If
   * there are no lines, it returns `unsaved`: the batch is handled, and the run has yet to save the position.
   *
   * If a step remains unfinished, a divisible batch (one of several steps) returns `halve`, so that the steps
   * before it can be committed. An unfinished batch of one step rejects with the first failure. If no call
   * has failed, it returns `abandoned`, which means that the consumer is closing.
   * @param isRetry the previous commit of this batch has met a version conflict
   */
  async outputFor({ steps, isDivisible }: Batch, isRetry: boolean): Promise<Produced> {
    const { outputs, failures } = this;
    const first = steps[0] as Step;
    // The steps before this batch are done, so their outputs are no longer needed.
    for (const step of outputs.keys()) if (step.seq < first.seq) outputs.delete(step);
    // After a conflict, the handler has to decide again. A batch of several steps keeps its outputs, because
    // the caller halves it if they conflict. They may conflict only with each other, and succeed in separate
    // commits.
    if (isRetry && !isDivisible) this.discardFrom(first);
    // A step without entries is a range of the log that has no input, so it needs no call.
    const isUnfinished = (step: Step): boolean => step.entries.length > 0 && !outputs.has(step);
    await inStreamOrder(steps.filter(isUnfinished), this.limits.concurrency, (step) => this.run(step));
    if (!steps.some(isUnfinished)) {
      const lines = steps.flatMap((step) => outputs.get(step) ?? []);
      return lines.length === 0 ? 'unsaved' : lines;
    }
    if (isDivisible) return 'halve';
    if (failures.length > 0) throw failures[0];
    return 'abandoned';
  }

  /** Runs the call of one step, unless it is too late for that. Resolves when the call ends or is aborted. */
  private async run(step: Step): Promise<void> {
    // After a stop, calls start only in the first half of `stopTimeoutMs`. The other half is left for the
    // running calls and the commit.
    const isLate = performance.now() - this.closedAt >= this.limits.stopTimeoutMs / 2;
    const isBeyondStop = this.closed.aborted && step.seq > this.highestStartedSeq;
    if (this.isHalted || isLate || isBeyondStop) return;
    this.highestStartedSeq = Math.max(this.highestStartedSeq, step.seq);
    const call = this.recordOutput(step);
    this.running.add(call);
    await new Promise<void>((resolve) => {
      const unwatch = whenAborted(this.aborter.signal, resolve);
      void call.then(() => {
        unwatch();
        this.running.delete(call);
        if (this.running.size === 0) clearTimeout(this.abortTimer);
        resolve();
      });
    });
  }

  private async recordOutput(step: Step): Promise<void> {
    const aborted = this.aborter.signal;
    try {
      const output = await this.call(step, aborted);
      if (output === 'abandoned' || aborted.aborted) this.isHalted = true;
      else this.outputs.set(step, typeof output === 'string' ? [] : output);
    } catch (error) {
      if (!aborted.aborted) this.fail(error, step);
    }
  }

  private fail(error: unknown, step: Step): void {
    const isFirst = !this.hasFailed;
    this.isHalted = true;
    this.failures.push(error);
    // If a stop came before the failure, the half of `stopTimeoutMs` counts from that stop.
    const leftMs = this.limits.stopTimeoutMs / 2 - Math.max(0, performance.now() - this.closedAt);
    if (isFirst) this.abortTimer = setTimeout(() => this.abort(error), Math.min(Math.max(0, leftMs), TIMER_MS_MAX));
    this.onFailure(error, step, isFirst);
  }

  /**
   * Discards the output of `first`, and of every later step that depends on it through a shared stream. Those
   * steps are handled again too, so that the last call for each stream is that of its newest entry.
   */
  private discardFrom(first: Step): void {
    const streams = streamsOf(first);
    for (const step of this.outputs.keys()) {
      if (!step.entries.some(({ stream }) => streams.has(stream))) continue;
      this.outputs.delete(step);
      for (const { stream } of step.entries) streams.add(stream);
    }
  }
}
