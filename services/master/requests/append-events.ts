/**
 * Builds the core's `append` events, and sends the `flush` event that hands their records to the store as one
 * group.
 */
import type { RequestOrder, UnitRun } from '../core/append';
import type { Append, MasterEvent } from '../core/events';

export interface AppendEventsOptions {
  /** Returns a new request number, which no other request to this core has. */
  readonly next: () => number;
  readonly dispatch: (event: MasterEvent) => void;
  /**
   * Returns the master's time, in milliseconds since 1970. It takes the other nodes' clocks into account, so
   * it can differ from `Date.now()`.
   */
  readonly timestampNow: () => number;
}

export class AppendEvents {
  private isFlushDue = false;
  /** The cached timestamp, and the value of `Date.now()` for which it was made. */
  private stamp = { ms: 0, text: '' };

  constructor(private readonly options: AppendEventsOptions) {}

  /**
   * Builds the event for consecutive units of one request: either one atomic append (`isBulk`), or entries
   * that are each a unit of their own (`separate`).
   * @param order the request's place among the requests of its producer, if the master must keep them in
   * order
   */
  appendOf(run: UnitRun, order: RequestOrder | undefined): Append {
    const { entries, isBulk, writeConcern, expectedSeq = null, requestId, holds, checks, loneSurrogates } = run;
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
      loneSurrogates,
      separate: !isBulk && entries.length > 1,
      // The core keeps the records back from the store until the `flush` event of `flushSoon`.
      deferFlush: true,
    };
  }

  /**
   * Sends `flush` once the event loop has processed all input that has already arrived. Appends that arrived
   * together thus share one sync.
   */
  flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    setImmediate(() => {
      this.isFlushDue = false;
      this.options.dispatch({ type: 'flush' });
    });
  }

  /**
   * Returns the master's time as text. It is cached for a millisecond, because formatting a time costs more
   * than reading the clock.
   */
  private timestamp(): string {
    const ms = Date.now();
    if (ms !== this.stamp.ms) this.stamp = { ms, text: new Date(this.options.timestampNow()).toISOString() };
    return this.stamp.text;
  }
}
