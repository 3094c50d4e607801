/** Forms the core's `append` events, and the `flush` that ends their group. */
import type { RequestOrder, UnitRun } from '../core/append';
import type { Append, MasterEvent } from '../core/events';

export interface AppendEventsOptions {
  /** A number that no other request of this node has. */
  readonly next: () => number;
  readonly dispatch: (event: MasterEvent) => void;
  /** The time for a new entry, in milliseconds since 1970. */
  readonly entryTime: () => number;
}

export class AppendEvents {
  private isFlushDue = false;
  /** The last timestamp, and the reading of this node's clock when it was made. */
  private stamp = { ms: 0, text: '' };

  constructor(private readonly options: AppendEventsOptions) {}

  appendOf(run: UnitRun, order: RequestOrder | undefined): Append {
    const { entries, isBulk, writeConcern, expectedSeq = null, requestId, holds, checks } = run;
    return {
      type: 'append',
      request: this.options.next(),
      entries,
      ts: this.timestamp(),
      writeConcern,
      expectedSeq,
      requestId,
      order,
      holds,
      checks,
      separate: !isBulk && entries.length > 1,
      deferFlush: true,
    };
  }

  /**
   * When the event loop has handed over everything that had arrived: appends that came together
   * make one group.
   */
  flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    setImmediate(() => {
      this.isFlushDue = false;
      this.options.dispatch({ type: 'flush' });
    });
  }

  /** The present time. Appends that arrive together share the text, which takes longer than the time. */
  private timestamp(): string {
    const ms = Date.now();
    if (ms !== this.stamp.ms) this.stamp = { ms, text: new Date(this.options.entryTime()).toISOString() };
    return this.stamp.text;
  }
}
