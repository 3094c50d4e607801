/**
 * Decides when a secondary fetches missing records. replication.ts reports a *gap* if a batch has arrived out
 * of order, if the master has announced a longer log, or if the two logs are not known to match yet. Missing
 * records may still arrive, so the node first waits for `gapTimeoutMs` without progress. Fetches then repeat,
 * with backoff, for as long as the gap is open.
 *
 *     whole    ──gap──▶ waiting
 *     waiting  ──gapTimeoutMs without progress──▶ probing
 *     probing  ──the probe is answered──▶ fetching
 *     fetching ──an answer was appended──▶ fetching (at once)
 *     fetching, probing ──no answer──▶ probing (after a backoff, without limit)
 *     any      ──the gap is filled──▶ whole
 *
 * No timeout can tell lost records from records that are still on a slow link, and fetching those again would
 * add to the load. So the node first sends a *probe*, which is a fetch for no records. The answer takes the
 * same path as the records, so a record that has not arrived before it normally counts as lost.
 *
 * The node that catches up sets the pace: it sends the next fetch when it has appended the last answer.
 *
 * The entries queue can stall for many seconds when a broker is lost. So after a fetch has brought records,
 * or a new epoch has begun, gaps skip the wait until the queue delivers new records again.
 */
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';

/**
 * The backoff between unanswered fetches. An answer normally takes a few milliseconds, so the first retry
 * comes soon. The delay grows while the master is away.
 */
const FETCH_RETRY: RetryPolicy = { delayMsMin: 400, delayMsMax: 5_000 };

/** Times are in milliseconds of the monotonic clock. */
export class GapRepair {
  /** The time at which the next fetch or probe is due, or null if there is no gap. */
  private dueAt: number | null = null;
  /** The number of fetches and unanswered probes since the last progress, which sets the backoff. */
  private attempts = 0;
  /**
   * Whether progress from the queue no longer delays `dueAt`. That is so for the rest of a gap, once the node
   * has asked for records or postponed a fetch.
   */
  private keepsDueTime = false;
  /** No records are on their way, so the next fetch asks for records and is not a probe. */
  private isPathClear = false;
  /** The time at which the oldest unanswered probe was sent, or null if there is none. */
  private probedAt: number | null = null;
  /** Since the last progress, a slow answer to a probe has already caused one extra wait. */
  private hasWaitedAgain = false;
  /**
   * The entries queue has delivered nothing new since records were last fetched, or since the epoch began.
   */
  private isQueueLate = false;

  constructor(private readonly gapTimeoutMs: number) {}

  /**
   * Records whether there is a gap, and returns true if it has just opened. An `urgent` gap cannot fill by
   * itself, and is fetched at once.
   */
  observe(now: number, { hasGap, urgent }: { readonly hasGap: boolean; readonly urgent: boolean }): boolean {
    if (!hasGap) {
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
   * Records that the log has advanced. If the progress came from the answer to a fetch (`fetched`), the next
   * fetch is due at once.
   */
  recordProgress(now: number, fetched: boolean): void {
    this.forgetAttempts();
    this.isQueueLate = fetched;
    this.isPathClear = fetched;
    if (this.dueAt === null) return;
    if (fetched) this.dueAt = now;
    else if (!this.keepsDueTime) this.dueAt = now + this.gapTimeoutMs;
  }

  /** Records the answer to a probe: a batch without records that fits the present end of the log. */
  recordProbed(now: number): void {
    if (this.probedAt === null) return;
    const isSlow = now - this.probedAt > this.gapTimeoutMs / 2;
    // A slow answer suggests that the probe has waited behind a batch, and it can still overtake that batch
    // inside the broker. So the node waits once more before it fetches.
    const waitsAgain = isSlow && !this.isQueueLate && !this.hasWaitedAgain;
    this.hasWaitedAgain ||= waitsAgain;
    this.isPathClear = !waitsAgain;
    this.dueAt = waitsAgain ? now + this.gapTimeoutMs : now;
    // An answered probe does not count towards the backoff.
    this.attempts = Math.max(0, this.attempts - 1);
    this.probedAt = null;
  }

  /** Ends the backoff, because the master is heard again after a silence. */
  endBackoff(now: number): void {
    if (this.dueAt !== null && this.attempts > 1) this.dueAt = Math.min(this.dueAt, now);
    this.attempts = 0;
  }

  /** Makes the fetch for an open gap due at once, because the store may accept records again. */
  resume(): void {
    if (this.dueAt !== null) this.dueAt = 0;
  }

  /** Puts the next fetch off until `at`, because a write has failed. */
  postpone(at: number): void {
    this.dueAt = at;
    this.keepsDueTime = true;
  }

  /** Whether a fetch is to be sent now. */
  isDue(now: number): boolean {
    return this.dueAt !== null && now >= this.dueAt;
  }

  /**
   * Records that a fetch is being sent, and schedules the next one. `random` is in [0, 1), and adds jitter.
   * @returns `fetch` if this one may ask for records, or `probe` if it must not
   */
  recordFetch(now: number, random: number): 'fetch' | 'probe' {
    const { isPathClear } = this;
    this.isPathClear = false;
    this.probedAt = isPathClear ? null : (this.probedAt ?? now);
    this.attempts += 1;
    this.keepsDueTime ||= isPathClear;
    this.dueAt = now + retryDelayMs(FETCH_RETRY, this.attempts, random);
    return isPathClear ? 'fetch' : 'probe';
  }

  private close(): void {
    this.dueAt = null;
    this.keepsDueTime = false;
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
