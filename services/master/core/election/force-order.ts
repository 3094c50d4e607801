/**
 * Keeps an operator's order to force a configuration or a new log until it has taken effect.
 *
 *     none ──asked, not ready──▶ prepared (the lock is kept for 60 s) ──asked again, ready──▶ given
 *     given ──the leadership begins, or the lock is lost──▶ none
 *
 * The rules for when an order is ready are in force.ts.
 */

/** Time for which the lock is kept after a request, to listen and to fetch the best log. */
const PREPARED_MS = 60_000;
/** Time for which the lock is kept after an operator has polled for the plan. */
const HELD_MS = 3_000;

/** One operator's order at most. Times are milliseconds. */
export class ForceOrder {
  /** The next leadership begins a new configuration with this node as its only voter. */
  isBranchForced = false;
  /** Time at which the log of that branch was restored from a backup, as far as is known; null: it was not. */
  restoredAt: string | null = null;
  /** A new log may be bootstrapped. */
  isNewLogForced = false;
  /** 0: no order is prepared. */
  private preparedUntil = 0;
  private heldUntil = 0;

  get isGiven(): boolean {
    return this.isBranchForced || this.isNewLogForced;
  }

  isPrepared(now: number): boolean {
    return now < this.preparedUntil;
  }

  /** Whether an operator is waiting for this node, which must then not release the lock. */
  keepsLock(now: number): boolean {
    return now < this.keepsLockUntil;
  }

  get keepsLockUntil(): number {
    return this.isGiven ? Number.POSITIVE_INFINITY : Math.max(this.preparedUntil, this.heldUntil);
  }

  /** Keeps the lock so that listening can finish. Unlike `prepare`, it lets no log be adopted. */
  hold(now: number): void {
    this.heldUntil = now + HELD_MS;
  }

  prepare(now: number): void {
    this.preparedUntil = now + PREPARED_MS;
  }

  /**
   * The lock is lost: another master may be elected and take appends.
   * @returns true if an order was given, which is void now
   */
  revoke(): boolean {
    const { isGiven } = this;
    this.isBranchForced = false;
    this.isNewLogForced = false;
    return isGiven;
  }

  /** The order has begun a leadership. */
  finish(): void {
    this.revoke();
    this.preparedUntil = 0;
  }
}
