/**
 * Bounds the work of reading for all readers together, so that it neither fills the memory nor blocks the event
 * loop. A *step* reads for one reader: usually one chunk of the log, and up to eight for `/stream-pages`.
 *
 * The steps share a budget of bytes. A running step reserves the bytes that it is expected to read. An ended step
 * is charged what it did read, at least until the next turn of the event loop: its reader is still working on
 * those bytes, and a cache hit would otherwise never yield. A step waits while the budget is spent, and the lowest
 * ticket starts first.
 *
 * A step that hangs on a bad sector, or awaits a repair, must not stop the others. So a step that makes no
 * progress is *written off*: it keeps running, and no longer takes any of the budget.
 */
import { CHUNK_BYTES } from './chunks';

/** Reading so many bytes of small entries takes about 50 ms. */
const BUDGET_BYTES = 16 * CHUNK_BYTES;
/** A step costs this even if it reads nothing, so that the number of steps in a turn is bounded too. */
const STEP_BYTES_MIN = 8 * 1024;
/** Readers that keep connecting postpone each refill of the budget for about this long at most. */
const REFILL_DELAY_MS_MAX = 20;
/** While steps wait, the progress of the running ones is checked this often. */
const CHECK_MS = 10;
/**
 * The running steps hang if so many checks in a row find no progress. Each check takes a turn of its own, so one
 * long turn, in which no read can complete, is no hang.
 */
const QUIET_CHECKS_MAX = 5;
/** While others wait, a step is written off at this age despite progress, which may be that of other reads. */
const STEP_MS_MAX = 1_000;

/** A step that has started. */
export interface Step {
  readonly expectedBytes: number;
  readonly startMs: number;
}

/** Counts the readers that have come to any queue of the node on a new connection. */
export interface Arrivals {
  readonly count: number;
}

export interface Disk {
  /** Rises with each read that the disk completes. */
  readonly readCount: number;
}

interface Waiter {
  readonly ticket: number;
  readonly start: (step: Step) => void;
}

export class StepQueue {
  /** The number of steps that were written off, and have not ended. */
  writtenOff = 0;
  /** Ordered by ticket. */
  private readonly waiting: Waiter[] = [];
  /** Oldest first, and without the steps that were written off. */
  private readonly running: Step[] = [];
  private runningBytes = 0;
  /** The bytes of the steps that have ended. They are forgotten only when a step has to wait for that. */
  private spentBytes = 0;
  /** An entry can be much larger than a chunk, so recent steps set the expectation for the next. */
  private expectedBytes = CHUNK_BYTES;
  private tickets = 0;
  /** A step that was written off does not count: its end may be a timeout, and no progress. */
  private endedCount = 0;
  private arrivalsSeen = 0;
  private isRefillDue = false;
  private isCheckDue = false;

  constructor(
    private readonly arrivals: Arrivals,
    private readonly disk: Disk,
  ) {}

  get hasWaiters(): boolean {
    return this.waiting.length > 0;
  }

  drawTicket(): number {
    this.tickets += 1;
    return this.tickets;
  }

  /** Starts a step if it need not wait. Otherwise it returns null. */
  tryStart(): Step | null {
    return this.hasWaiters || !this.hasSpace ? null : this.start();
  }

  /**
   * Calls `start` when the step may run, and never before this call has returned.
   * @returns the function that withdraws the step while it waits
   */
  enqueue(ticket: number, start: Waiter['start']): () => void {
    const { waiting } = this;
    const waiter = { ticket, start };
    waiting.splice(waiting.findLastIndex((each) => each.ticket < ticket) + 1, 0, waiter);
    this.planAhead();
    return () => void waiting.splice(waiting.indexOf(waiter), 1);
  }

  /** Must be called once for each step that has started, with the bytes that it has read. */
  end(step: Step, bytes: number): void {
    if (this.remove(step)) this.endedCount += 1;
    else this.writtenOff -= 1;
    this.spentBytes += Math.max(bytes, STEP_BYTES_MIN);
    this.expectedBytes = Math.max(bytes, this.expectedBytes >>> 1, CHUNK_BYTES);
    this.startWaiters();
  }

  private get hasSpace(): boolean {
    return this.runningBytes + this.spentBytes < BUDGET_BYTES;
  }

  private start(): Step {
    const step = { expectedBytes: this.expectedBytes, startMs: performance.now() };
    this.running.push(step);
    this.runningBytes += step.expectedBytes;
    return step;
  }

  /** Returns false if the step was not among the running ones. */
  private remove(step: Step): boolean {
    const at = this.running.indexOf(step);
    if (at < 0) return false;
    this.running.splice(at, 1);
    this.runningBytes -= step.expectedBytes;
    return true;
  }

  private startWaiters(): void {
    while (this.hasWaiters && this.hasSpace) this.waiting.shift()?.start(this.start());
    this.planAhead();
  }

  /** Schedules the two events that free the budget without the end of a step. */
  private planAhead(): void {
    if (!this.hasWaiters) return;
    if (this.spentBytes > 0 && !this.isRefillDue) {
      this.isRefillDue = true;
      this.refillSoon(performance.now() + REFILL_DELAY_MS_MAX);
    }
    if (!this.isCheckDue) this.checkProgressSoon(0);
  }

  /**
   * Node accepts only one connection in each turn. If every turn also spent a budget, a probe or an append
   * would wait for seconds behind a burst of readers that connect. So the refill waits for a turn without
   * such a reader.
   */
  private refillSoon(deadlineMs: number): void {
    setImmediate(() => {
      const hasArrivals = this.arrivals.count !== this.arrivalsSeen;
      this.arrivalsSeen = this.arrivals.count;
      if (hasArrivals && performance.now() < deadlineMs) return this.refillSoon(deadlineMs);
      this.isRefillDue = false;
      this.spentBytes = 0;
      this.startWaiters();
    });
  }

  /** Rises whenever a step ends, or the disk completes one of the many reads of which a step may consist. */
  private get progress(): number {
    return this.endedCount + this.disk.readCount;
  }

  /** @param quietBefore the checks in a row that have found no progress */
  private checkProgressSoon(quietBefore: number): void {
    const { progress } = this;
    const check = (): void => {
      const quiet = this.progress === progress ? quietBefore + 1 : 0;
      const hangs = quiet === QUIET_CHECKS_MAX;
      this.writeOff(performance.now() - (hangs ? 0 : STEP_MS_MAX));
      this.startWaiters();
      this.isCheckDue = false;
      if (this.hasWaiters) this.checkProgressSoon(hangs ? 0 : quiet);
    };
    this.isCheckDue = true;
    setTimeout(check, CHECK_MS).unref();
  }

  /** Writes off the steps that started up to this time. */
  private writeOff(startedByMs: number): void {
    for (const step of this.running.filter(({ startMs }) => startMs <= startedByMs)) {
      this.remove(step);
      this.writtenOff += 1;
      // With a high expectation, a large number of hanging steps would be written off only a few at a time.
      this.expectedBytes = CHUNK_BYTES;
    }
  }
}
