/**
 * Decides when to fetch missing records. A gap (a batch is buffered, or the announced head is above
 * the own one) may fill by itself, so the first fetch waits for `gapTimeoutMs` without progress.
 * Fetches repeat, with backoff, as long as the gap is open.
 *
 *     whole    ──gap──▶ waiting
 *     waiting  ──gapTimeoutMs without progress──▶ probing
 *     probing  ──the probe is answered──▶ fetching
 *     fetching ──an answer was appended──▶ fetching (at once)
 *     fetching, probing ──no answer──▶ probing (after a backoff, without limit)
 *     each     ──the gap is filled──▶ whole
 *
 * No timer can tell lost records from those on a narrow link. A *probe* is a fetch without records. Its
 * answer takes their path, so they have arrived before it unless they are lost.
 *
 * The node that catches up sets the pace: it fetches again when the last answer is appended.
 *
 * A queue can stall for many seconds when a broker is lost. So after a fetch has brought records, or
 * a new epoch has begun, the next gap is fetched at once, until the queue delivers new records again.
 */
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';

/**
 * An answer takes some milliseconds. A lost one is asked for again soon; the delay grows while the
 * master is away.
 */
const FETCH_RETRY: RetryPolicy = { delayMsMin: 400, delayMsMax: 5_000 };

/** Times are milliseconds of the monotonic clock. */
export class GapRepair {
  /** When the next fetch is due; null: no gap. */
  private dueAt: number | null = null;
  /** Fetches since the last progress. */
  private attempts = 0;
  /** Whether a fetch was sent, or must wait, in this gap. */
  private asked = false;
  /** Nothing is on its way, so the next fetch asks for records. */
  private isPathClear = false;
  /** When the oldest unanswered probe was sent; null: none. */
  private probedAt: number | null = null;
  /** A late answer to a probe has been followed by a second wait, since the last progress. */
  private hasWaitedAgain = false;
  /** The queue has delivered nothing new since records were last fetched. */
  private isQueueLate = false;

  constructor(private readonly gapTimeoutMs: number) {}

  /**
   * Records whether there is a gap (`hole`). An `urgent` one does not fill by itself.
   * @returns true when it has just opened
   */
  observe(now: number, { hole, urgent }: { readonly hole: boolean; readonly urgent: boolean }): boolean {
    if (!hole) {
      this.close();
      return false;
    }
    if (this.dueAt !== null) return false;
    this.isQueueLate ||= urgent;
    this.isPathClear = urgent;
    this.dueAt = this.isQueueLate ? now : now + this.gapTimeoutMs;
    return true;
  }

  /**
   * Records were appended. `fetched`: they came in answer to a fetch, so the next fetch is due at
   * once.
   */
  recordProgress(now: number, fetched: boolean): void {
    this.forgetAttempts();
    this.isQueueLate = fetched;
    this.isPathClear = fetched;
    if (this.dueAt === null) return;
    if (fetched) this.dueAt = now;
    else if (!this.asked) this.dueAt = now + this.gapTimeoutMs;
  }

  /** An answer without records has come, for the present end of the log. */
  recordProbed(now: number): void {
    if (this.probedAt === null) return;
    // A probe that has waited behind a batch can still overtake it inside the broker.
    const waitsAgain = now - this.probedAt > this.gapTimeoutMs / 2 && !this.isQueueLate && !this.hasWaitedAgain;
    this.hasWaitedAgain ||= waitsAgain;
    this.isPathClear = !waitsAgain;
    this.dueAt = waitsAgain ? now + this.gapTimeoutMs : now;
    this.attempts = Math.max(0, this.attempts - 1);
    this.probedAt = null;
  }

  /** The master is back: ends a backoff. */
  endBackoff(now: number): void {
    if (this.dueAt !== null && this.attempts > 1) this.dueAt = Math.min(this.dueAt, now);
    this.attempts = 0;
  }

  /** The store may take records again: an open gap is fetched at once. */
  resume(): void {
    if (this.dueAt !== null) this.dueAt = 0;
  }

  /** The store failed: no fetch is due before `at`. */
  postpone(at: number): void {
    this.dueAt = at;
    this.asked = true;
  }

  /** Whether a fetch is to be sent now. */
  isDue(now: number): boolean {
    return this.dueAt !== null && now >= this.dueAt;
  }

  /**
   * A fetch is sent. `random` in [0, 1) spreads the next one.
   * @returns whether it may ask for records
   */
  recordFetch(now: number, random: number): 'fetch' | 'probe' {
    const { isPathClear } = this;
    this.isPathClear = false;
    this.probedAt = isPathClear ? null : (this.probedAt ?? now);
    this.attempts += 1;
    this.asked ||= isPathClear;
    this.dueAt = now + retryDelayMs(FETCH_RETRY, this.attempts, random);
    return isPathClear ? 'fetch' : 'probe';
  }

  private close(): void {
    this.dueAt = null;
    this.asked = false;
    this.forgetAttempts();
  }

  private forgetAttempts(): void {
    this.attempts = 0;
    this.probedAt = null;
    this.hasWaitedAgain = false;
  }

  toString(): string {
    return this.dueAt === null ? 'whole' : `gap due ${this.dueAt} attempts ${this.attempts}`;
  }
}
