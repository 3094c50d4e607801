/**
 * Bounds the work of reading for all readers of one kind (see `createReads`), so that it neither fills the
 * memory nor blocks the event loop. A *step* reads for one reader: usually one chunk of the log, and up to
 * eight for `/stream-pages`. `Read` in reads.ts starts and ends the steps.
 *
 * The steps share a budget of bytes. They wait while the budget is spent, and the step with the lowest ticket
 * starts first. A running step reserves the bytes that it is expected to read. An ended step stays charged
 * with the bytes that it did read, until the budget is *refilled* in a later turn of the event loop. The
 * charge stays because the reader is still working on those bytes. Without it, a reader with only cache hits
 * would also never yield to the event loop.
 *
 * A step that hangs on a bad sector, or awaits a repair, must not stop the others. So a step that makes no
 * progress is *written off*: it keeps running, but its reservation returns to the budget.
 */
import { CHUNK_BYTES } from './chunks';

/** The budget. Reading this many bytes of small entries takes about 50 ms. */
const BUDGET_BYTES = 16 * CHUNK_BYTES;
/** The minimum charge for a step, even if it reads nothing. It bounds the number of steps in one turn. */
const STEP_BYTES_MIN = 8 * 1024;
/** The time for which a refill is postponed at first while readers keep connecting. See `refillSoon`. */
const REFILL_DELAY_MS_MIN = 20;
/** The delay doubles up to this value, for as long as it does not suffice to accept all connections. */
const REFILL_DELAY_MS_MAX = 320;
/** While steps wait, the progress of the running ones is checked this often. */
const CHECK_MS = 10;
/**
 * The running steps are considered hung after this many consecutive checks without progress. Checks are
 * counted instead of time, so that one long turn, in which no read can complete, does not look like a hang.
 */
const QUIET_CHECKS_MAX = 5;
/**
 * While other steps wait, a step is written off at this age even if there is progress, because the progress
 * may come from other reads.
 */
const STEP_MS_MAX = 1_000;

/** A step that has started. */
export interface Step {
  readonly expectedBytes: number;
  readonly startMs: number;
}

/** Counts the readers that have arrived on a new connection, for all queues of the node together. */
export interface Arrivals {
  readonly count: number;
}

export interface Disk {
  /** A counter that rises with each read that the disk completes. */
  readonly readCount: number;
}

interface Waiter {
  readonly ticket: number;
  readonly start: (step: Step) => void;
}

export class StepQueue {
  /** The number of steps that were written off, and have not ended. */
  writtenOff = 0;
  /** The waiting steps, ordered by ticket. */
  private readonly waiting: Waiter[] = [];
  /** The running steps, oldest first. Steps that were written off are not among them. */
  private readonly running: Step[] = [];
  private runningBytes = 0;
  /**
   * The bytes of the steps that have ended since the last refill. A refill is scheduled only when a step has
   * to wait.
   */
  private spentBytes = 0;
  /**
   * The reservation for the next step. It follows the sizes of recent steps, because an entry can be much
   * larger than a chunk.
   */
  private expectedBytes = CHUNK_BYTES;
  private tickets = 0;
  /**
   * The number of steps that have ended. A written-off step is not counted, because its end may be a timeout
   * rather than progress.
   */
  private endedCount = 0;
  private arrivalsSeen = 0;
  private refillDelayMs = REFILL_DELAY_MS_MIN;
  private isRefillDue = false;
  private isCheckDue = false;

  constructor(
    private readonly arrivals: Arrivals,
    private readonly disk: Disk,
  ) {}

  get hasWaiters(): boolean {
    return this.waiting.length > 0;
  }

  /**
   * Returns a place in the queue, behind all earlier tickets. A reader may use one ticket for several steps.
   */
  drawTicket(): number {
    this.tickets += 1;
    return this.tickets;
  }

  /**
   * Returns a place that lets the next tickets pass, as many as there are waiting steps. A step with such a
   * ticket thus yields to newcomers, and still cannot starve.
   */
  drawYieldingTicket(): number {
    return this.drawTicket() + this.waiting.length;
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

  /**
   * If steps wait, schedules the refill and the check for hung steps. Both free the budget without the end of
   * a step.
   */
  private planAhead(): void {
    if (!this.hasWaiters) return;
    if (this.spentBytes > 0 && !this.isRefillDue) {
      this.isRefillDue = true;
      this.refillSoon(performance.now() + this.refillDelayMs);
    }
    if (!this.isCheckDue) this.checkProgressSoon(0);
  }

  /**
   * Refills the budget in the next turn in which no reader has connected, or at the deadline. Node.js accepts
   * only one connection in each turn. If every turn also spent a whole budget, a probe or an append would
   * wait for seconds behind a burst of connecting readers.
   */
  private refillSoon(deadlineMs: number): void {
    setImmediate(() => {
      const hasArrivals = this.arrivals.count !== this.arrivalsSeen;
      this.arrivalsSeen = this.arrivals.count;
      if (hasArrivals && performance.now() < deadlineMs) return this.refillSoon(deadlineMs);
      this.refillDelayMs = hasArrivals ? Math.min(2 * this.refillDelayMs, REFILL_DELAY_MS_MAX) : REFILL_DELAY_MS_MIN;
      this.isRefillDue = false;
      this.spentBytes = 0;
      this.startWaiters();
    });
  }

  /**
   * A counter that rises when a step ends, or when the disk completes one of the many reads that a step may
   * need.
   */
  private get progress(): number {
    return this.endedCount + this.disk.readCount;
  }

  /**
   * Schedules the next check, which writes off the steps that hang or are too old.
   * @param quietBefore the number of consecutive checks that have found no progress so far
   */
  private checkProgressSoon(quietBefore: number): void {
    const { progress } = this;
    const check = (): void => {
      const quiet = this.progress === progress ? quietBefore + 1 : 0;
      const areAllHung = quiet === QUIET_CHECKS_MAX;
      const ageMsMax = areAllHung ? 0 : STEP_MS_MAX;
      this.writeOff(performance.now() - ageMsMax);
      this.startWaiters();
      this.isCheckDue = false;
      if (this.hasWaiters) this.checkProgressSoon(areAllHung ? 0 : quiet);
    };
    this.isCheckDue = true;
    setTimeout(check, CHECK_MS).unref();
  }

  /** Writes off the steps that started up to this time. */
  private writeOff(startedByMs: number): void {
    for (const step of this.running.filter(({ startMs }) => startMs <= startedByMs)) {
      this.remove(step);
      this.writtenOff += 1;
      // The reservation is reset. With a large one, only a few steps would run at a time, and writing off
      // many hanging steps would take long.
      this.expectedBytes = CHUNK_BYTES;
    }
  }
}
