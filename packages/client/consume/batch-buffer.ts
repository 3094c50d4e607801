/**
 * Collects the steps of the next batch while the handler is busy. A *step* is one entry, one atomic append,
 * or a range of the log without input (see steps.ts).
 *
 * `ConsumerRun` has one task that calls `put` and one that calls `take`, so each side has at most one waiter.
 */
import { pause } from '../transport/retries';
import type { Step } from './steps';

/**
 * The limit on the total length of a batch's messages, in UTF-16 code units. Large entries thus make small
 * batches.
 */
const LENGTH_MAX = 4 * 2 ** 20;

export class BatchBuffer {
  /** The buffered steps. A step without entries is merged into its neighbour, if it has one. */
  private readonly steps: Step[] = [];
  /** The number of buffered entries. */
  private count = 0;
  /** The total length of the buffered messages. */
  private length = 0;
  private isNudged = false;
  private readonly wakers = { put: (): void => undefined, take: (): void => undefined };

  constructor(
    private readonly countMax: number,
    private readonly closed: AbortSignal,
  ) {
    closed.addEventListener('abort', () => {
      this.wakers.put();
      this.wakers.take();
    });
  }

  /**
   * Adds a step, after waiting for `take` if the step does not fit. An empty buffer accepts a step of any
   * size, because an atomic append must not be divided.
   */
  async put(step: Step): Promise<void> {
    const { entries } = step;
    const length = entries.reduce((sum, { message }) => sum + message.length, 0);
    const fits = this.count + entries.length <= this.countMax && this.length + length <= LENGTH_MAX;
    if (this.count > 0 && entries.length > 0 && !fits) await this.waitForWake('put');
    const isEitherEmpty = this.count === 0 || entries.length === 0;
    const last = isEitherEmpty ? this.steps.pop() : undefined;
    this.steps.push(last === undefined ? step : joined(last, step));
    this.count += entries.length;
    this.length += length;
    this.wakers.take();
  }

  /**
   * Waits for a step or a nudge, and removes all buffered steps. After a nudge the result may be empty.
   * Returns null once `closed` has aborted.
   */
  async take(): Promise<readonly Step[] | null> {
    if (this.steps.length === 0 && !this.isNudged) await this.waitForWake('take');
    // Yield to the event loop, so that entries that arrived together end up in the same batch.
    if (this.count < this.countMax) await pause(0);
    if (this.closed.aborted) return null;
    this.isNudged = false;
    this.count = 0;
    this.length = 0;
    this.wakers.put();
    return this.steps.splice(0);
  }

  /**
   * Ends the current or the next wait of `take`, so that the consumer can save its position although no step
   * has arrived.
   */
  nudge(): void {
    this.isNudged = true;
    this.wakers.take();
  }

  private waitForWake(side: 'put' | 'take'): Promise<void> {
    return new Promise((resolve) => {
      this.wakers[side] = resolve;
      if (this.closed.aborted) resolve();
    });
  }
}

/** Merges two consecutive steps, of which at most one has entries. */
function joined(earlier: Step, later: Step): Step {
  const entries = later.entries.length > 0 ? later.entries : earlier.entries;
  return { ...later, entries, lastInput: Math.max(earlier.lastInput, later.lastInput) };
}
