/**
 * Remembers an operator's order to force a branch or a new log until it has taken effect. While an operator
 * waits for this master, the master must not release the lock for lack of progress (lock-yield.ts).
 *
 * A force is *ready* once the master has listened long enough to hear every node that is up, and has fetched
 * the most up-to-date log among theirs (force.ts). Until then the operator repeats the request.
 *
 *     none ──an operator requests a force that is not ready──▶ prepared (for `PREPARED_MS`)
 *     none, prepared ──an operator requests a force that is ready──▶ given
 *     given ──the leadership begins, or the order is revoked──▶ none
 *
 * forced-recovery.ts makes the transitions.
 */

/** The time for which `prepare` keeps the lock, so that the force can become ready. */
const PREPARED_MS = 60_000;
/** The time for which `hold` keeps the lock, so that the operator can ask again. */
const HELD_MS = 3_000;

/** At most one order at a time. Times are in milliseconds. */
export class ForceOrder {
  /** The next leadership begins a new configuration with this node as its only voter. */
  isBranchForced = false;
  /**
   * The time of the order if the forced log seems to be restored from a backup, and otherwise null. The log
   * records it as the time of the restore.
   */
  restoredAt: string | null = null;
  /** An operator has ordered the bootstrap of a new log. */
  isNewLogForced = false;
  /** The time until which an order is prepared, or 0 if none is. */
  private preparedUntil = 0;
  private heldUntil = 0;

  get isGiven(): boolean {
    return this.isBranchForced || this.isNewLogForced;
  }

  /**
   * Whether a force is prepared. A candidate may then adopt the identity of the log that the force would
   * continue, even if too few nodes report that log for an ordinary adoption.
   */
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

  /**
   * Keeps the lock briefly without preparing the force, so that the master can go on listening until the
   * operator asks again. The master calls this method in two cases:
   *
   * - The operator has approved one particular plan for the force. The current plan differs from it, or
   *   cannot be compared with it yet.
   * - A request for a force makes a leader step down, which would normally release the lock.
   */
  hold(now: number): void {
    this.heldUntil = now + HELD_MS;
  }

  prepare(now: number): void {
    this.preparedUntil = now + PREPARED_MS;
  }

  /**
   * Cancels a given order, for example because the lock is lost and another master may accept appends.
   * @returns true if an order had been given
   */
  revoke(): boolean {
    const { isGiven } = this;
    this.isBranchForced = false;
    this.isNewLogForced = false;
    return isGiven;
  }

  /** Clears the order and its preparation when a leadership begins. */
  finish(): void {
    this.revoke();
    this.preparedUntil = 0;
  }
}
