/**
 * Tracks the requests that wait for the core's answer: appends, and requests that wait for the write concern
 * of an existing entry. It tells the core when a request times out or its client disconnects, and reports
 * each finished append to the metrics.
 */
import { WAIT_MS_MAX } from '#http/wait-signal';
import type { WriteConcern } from '#protocol/write-concern';
import type { Outcome } from '../core/append';
import type { AppendAnswer, MasterEvent } from '../core/events';
import type { AppendMeter, MeasuredAppends } from '../metrics/append-meter';

/** The placeholder outcome for a request whose client has disconnected. It is never sent. */
export const GONE: Outcome = {
  outcome: 'unresolved',
  problem: 'shutting-down',
  repeated: false,
  first: 0,
  seq: 0,
  id: '',
  w: 0,
  acks: [],
  stored: 'unknown',
};

export interface Wait {
  readonly writeConcern: WriteConcern;
  /** The client's timeout, or null if the client waits indefinitely. */
  readonly timeoutMs: number | null;
  /**
   * The number of appends that share the answer, or 0 if the client waits for an entry that is already in the
   * log.
   */
  readonly count: number;
}

type Tell = (answer: AppendAnswer, count: number) => void;

interface WaitingRequest extends MeasuredAppends {
  count: number;
  /** The callback that gets the answer, or null once the request is answered. */
  tell: Tell | null;
  readonly timer: NodeJS.Timeout | undefined;
}

export class WaitingRequests {
  private readonly waiting = new Map<number, WaitingRequest>();

  constructor(
    private readonly dispatch: (event: MasterEvent) => void,
    private readonly meter: Pick<AppendMeter, 'ended' | 'left'>,
  ) {}

  /**
   * Registers a request, and starts its timeout. `tell` is called once, with the answer.
   * @returns an object whose `count` reflects later calls of `shorten`
   */
  add(request: number, { writeConcern, timeoutMs, count }: Wait, tell: Tell): Pick<Wait, 'count'> {
    // A Node timer with a delay above `WAIT_MS_MAX` would fire at once, so such a timeout gets no timer.
    const timer =
      timeoutMs === null || timeoutMs > WAIT_MS_MAX
        ? undefined
        : setTimeout(() => this.dispatch({ type: 'giveUp', request, why: 'timeout' }), timeoutMs);
    const waiting = { writeConcern, count, startedAt: performance.now(), tell, timer };
    this.waiting.set(request, waiting);
    return waiting;
  }

  /** Limits a request to its first `count` appends, because the core has taken only those. */
  shorten(request: number, count: number): void {
    const waiting = this.waiting.get(request);
    if (waiting !== undefined) waiting.count = count;
  }

  /**
   * Returns the monotonic time at which a request arrived, in milliseconds, or null if it no longer waits.
   */
  arrivedAt(request: number): number | null {
    return this.waiting.get(request)?.startedAt ?? null;
  }

  get oldestArrival(): number | undefined {
    const [oldest] = this.waiting.values();
    return oldest?.startedAt;
  }

  has(request: number): boolean {
    return this.waiting.has(request);
  }

  answer(request: number, answer: AppendAnswer): void {
    const waiting = this.waiting.get(request);
    if (waiting === undefined) return;
    this.waiting.delete(request);
    clearTimeout(waiting.timer);
    if (waiting.count > 0 && answer === GONE) this.meter.left(waiting);
    else if (waiting.count > 0) this.meter.ended(waiting, answer);
    // A table that the map has outgrown still refers to its entries, until a full garbage collection. Through
    // `tell`, it would keep every HTTP request alive for that long.
    const { tell } = waiting;
    waiting.tell = null;
    tell?.(answer, waiting.count);
  }

  /** Ends the wait of a request whose client has disconnected. */
  leave(request: number): void {
    this.dispatch({ type: 'giveUp', request, why: 'gone' });
    this.answer(request, GONE);
  }
}
