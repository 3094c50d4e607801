/** Keeps each request until the core answers it or its client leaves, reports its timeout, and measures it. */
import { WAIT_MS_MAX } from '#http/wait-signal';
import type { WriteConcern } from '#protocol/write-concern';
import type { Outcome } from '../core/append';
import type { AppendAnswer, MasterEvent } from '../core/events';
import type { AppendMeter, MeasuredAppends } from '../metrics/append-meter';

/** What a request resolves to when its client has gone; nobody reads it. */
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
  /** Null: the client waits without a bound. */
  readonly timeoutMs: number | null;
  /** Number of appends; 0: the client waits for an entry that is in the log. */
  readonly count: number;
}

interface WaitingRequest extends MeasuredAppends {
  count: number;
  readonly tell: (answer: AppendAnswer, count: number) => void;
  readonly timer: NodeJS.Timeout | undefined;
}

export class WaitingRequests {
  private readonly waiting = new Map<number, WaitingRequest>();

  constructor(
    private readonly dispatch: (event: MasterEvent) => void,
    private readonly meter: Pick<AppendMeter, 'ended' | 'left'>,
  ) {}

  /** @returns the wait, whose `count` follows `shorten` */
  add(request: number, { writeConcern, timeoutMs, count }: Wait, tell: WaitingRequest['tell']): Pick<Wait, 'count'> {
    const timer =
      timeoutMs === null || timeoutMs > WAIT_MS_MAX
        ? undefined
        : setTimeout(() => this.dispatch({ type: 'giveUp', request, why: 'timeout' }), timeoutMs);
    const waiting = { writeConcern, count, startedAt: performance.now(), tell, timer };
    this.waiting.set(request, waiting);
    return waiting;
  }

  /** The request stands for its first `count` appends only. */
  shorten(request: number, count: number): void {
    const waiting = this.waiting.get(request);
    if (waiting !== undefined) waiting.count = count;
  }

  /** Monotonic time at which a request arrived, in milliseconds; null: it has its answer. */
  arrivedAt(request: number): number | null {
    return this.waiting.get(request)?.startedAt ?? null;
  }

  get oldestArrival(): number | undefined {
    const [oldest = -1] = this.waiting.keys();
    return this.arrivedAt(oldest) ?? undefined;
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
    waiting.tell(answer, waiting.count);
  }

  /** The client has gone. */
  leave(request: number): void {
    this.dispatch({ type: 'giveUp', request, why: 'gone' });
    this.answer(request, GONE);
  }
}
