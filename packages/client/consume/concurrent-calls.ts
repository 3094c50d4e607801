/**
 * Calls a consumer's handler once for each step (`concurrency`), and keeps the outputs until they are
 * committed. Halving a batch therefore repeats no call. That also finds the finished start of a batch that a
 * stop or a failure has cut short.
 */
import type { BulkLine } from '../append/check-lines';
import { whenAborted } from '../transport/shared-aborts';
import type { Batch, Handled } from './run';
import type { Step } from './steps';
import { inStreamOrder, streamsOf } from './stream-order';

/** The lines to commit, or why there are none. */
export type Produced = readonly BulkLine[] | Handled;

export class ConcurrentCalls {
  /** A call has failed or was abandoned, so no other starts or is retried. */
  isHalted = false;
  /** In the order of completion, which keeps that of each stream. */
  private readonly outputs = new Map<Step, readonly BulkLine[]>();
  /** Highest seq whose call has started. A stop finishes those before it, so that a restart repeats none. */
  private started = 0;
  /** When the stop came. */
  private closedAt = Number.POSITIVE_INFINITY;
  private readonly failures: unknown[] = [];

  constructor(
    private readonly limits: { readonly concurrency: number; readonly stopTimeoutMs: number },
    private readonly closed: AbortSignal,
    private readonly call: (step: Step) => Promise<Produced>,
  ) {
    whenAborted(closed, () => {
      this.closedAt = performance.now();
    });
  }

  /**
   * The outputs in seq order. Rejects with the first failure once the steps before it are handled.
   * @param isRetry the output has conflicted, so the handler has to decide again
   */
  async outputFor({ steps, isDivisible }: Batch, isRetry: boolean): Promise<Produced> {
    const { outputs, failures } = this;
    const first = steps[0] as Step;
    for (const step of outputs.keys()) if (step.seq < first.seq) outputs.delete(step);
    if (isRetry && !isDivisible) this.discardFrom(first);
    const isOpen = (step: Step): boolean => step.entries.length > 0 && !outputs.has(step);
    await inStreamOrder(steps.filter(isOpen), this.limits.concurrency, (step) => this.run(step));
    if (!steps.some(isOpen)) {
      const lines = steps.flatMap((step) => outputs.get(step) ?? []);
      return lines.length === 0 ? 'unsaved' : lines;
    }
    if (isDivisible) return 'halve';
    if (failures.length > 0) throw failures[0];
    return 'abandoned';
  }

  private async run(step: Step): Promise<void> {
    // The other half is for the running calls and the commit.
    const isLate = performance.now() - this.closedAt >= this.limits.stopTimeoutMs / 2;
    if (this.isHalted || isLate || (this.closed.aborted && step.seq > this.started)) return;
    this.started = Math.max(this.started, step.seq);
    try {
      const output = await this.call(step);
      if (output === 'abandoned') this.isHalted = true;
      else this.outputs.set(step, typeof output === 'string' ? [] : output);
    } catch (error) {
      this.isHalted = true;
      this.failures.push(error);
    }
  }

  /** The later steps of its streams are handled again too, so that each stream's last call is its newest. */
  private discardFrom(first: Step): void {
    const streams = streamsOf(first);
    for (const step of this.outputs.keys()) {
      if (!step.entries.some(({ stream }) => streams.has(stream))) continue;
      this.outputs.delete(step);
      for (const { stream } of step.entries) streams.add(stream);
    }
  }
}
