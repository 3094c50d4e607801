/**
 * Decides when a filtered tail sends `event: progress`, which reports how far it has scanned. Without these
 * events, a client with few matches would resume at its last match, and the node would scan the omitted
 * entries again.
 */

/** The minimum interval between reports of a tail that is at the end of a growing log. */
const AT_END_MS = 100;
/** The minimum interval between reports during a long scan. */
const SCANNING_MS = 1_000;

/** The data of `event: progress`. */
export interface Progress {
  /** Every match up to this seq has been sent. */
  readonly seq: number;
  /**
   * The highest seq that was scanned on this connection, not counting bookkeeping, or 0 if there is none. A
   * consumer uses it to tell whether it has a new position to store, because bookkeeping alone is no reason
   * to store one.
   */
  readonly input: number;
}

/** The progress of one tail. */
export class ProgressReports {
  private input = 0;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  private readonly startMs = performance.now();
  private timer: NodeJS.Timeout | null = null;

  constructor(
    /** The seq in the id of the client's last event. */
    private resumeSeq: number,
    /** Called when a postponed report is due. */
    private readonly wake: () => void,
  ) {}

  /** Notes that the client would resume after `seq`. */
  recordEvent(seq: number): void {
    this.resumeSeq = seq;
  }

  /** Notes an `event: reset`, which tells the client to discard its entries above `seq`. */
  recordReset(seq: number): void {
    this.resumeSeq = seq;
    this.input = Math.min(this.input, seq);
  }

  recordInput(seq: number): void {
    this.input = Math.max(this.input, seq);
  }

  /** Returns the report to send in the middle of a scan, or null if no report is due. */
  whileScanning(seq: number): Progress | null {
    const isDue = performance.now() - Math.max(this.reportedAtMs, this.startMs) >= SCANNING_MS;
    return isDue && seq > this.resumeSeq ? this.report(seq) : null;
  }

  /**
   * Returns the report to send at the end of the log. Returns null if there is no progress, or if it is too
   * early for another report. In the second case, `wake` is called later.
   */
  atEnd(seq: number): Progress | null {
    return seq > this.resumeSeq && this.isDueElseWake() ? this.report(seq) : null;
  }

  /** Whether a report may be sent now. If it may not, a timer calls `wake` when the report is due. */
  isDueElseWake(): boolean {
    if (this.timer !== null) return false;
    const leftMs = this.reportedAtMs + AT_END_MS - performance.now();
    if (leftMs <= 0) return true;
    this.timer = setTimeout(() => {
      this.timer = null;
      this.wake();
    }, Math.ceil(leftMs));
    return false;
  }

  close(): void {
    if (this.timer !== null) clearTimeout(this.timer);
  }

  private report(seq: number): Progress {
    this.resumeSeq = seq;
    this.reportedAtMs = performance.now();
    return { seq, input: this.input };
  }
}
