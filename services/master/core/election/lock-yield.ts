/**
 * Decides when a master that makes no progress releases the lock, so that another master can try. A process
 * that waits for the lock may be the only one that can be elected, can commit, or may bootstrap a log. That
 * process neither votes nor acks while it waits, so the holder of the lock could otherwise wait for ever.
 *
 *     at rest ──votes or acks are missing──▶ waiting ──no progress for YIELD_AFTER──▶ ended
 *     waiting ──progress──▶ waiting (from the start)
 *     waiting ──nothing is missing, or no other master could do better──▶ at rest
 *     ended (the lock is released) ──▶ at rest, and the next wait is longer
 */
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';

/** The time without progress before the lock is released. It doubles with each consecutive release. */
const YIELD_AFTER: RetryPolicy = { delayMsMin: 5_000, delayMsMax: 20_000 };

/** The state of a master's wait for votes or acks. */
export interface LockWait {
  /** A number that changes whenever the master makes progress, or null if it waits for no vote and no ack. */
  readonly progress: number | null;
  /** Too few nodes are alive, so another master could not do better. */
  readonly isShortOfNodes: boolean;
  /** A random number in [0, 1), for the jitter of the timeout. */
  readonly random: number;
}

/** Measures how long a master has held the lock without progress. Times are in milliseconds. */
export class LockYieldTimer {
  /** The time at which the lock is to be released, or null if the master does not wait. */
  private endsAt: number | null = null;
  private progress: number | null = null;
  /** The number of consecutive releases. It is reset once no vote and no ack is missing. */
  private releases = 0;

  /** Advances the timer, and returns true if the lock is to be released now. */
  hasEnded(now: number, { progress, isShortOfNodes, random }: LockWait): boolean {
    if (progress === null) this.releases = 0;
    if (progress === null || progress !== this.progress || isShortOfNodes) this.endsAt = null;
    this.progress = progress;
    if (progress === null || isShortOfNodes) return false;
    this.endsAt ??= now + retryDelayMs(YIELD_AFTER, this.releases + 1, random);
    if (now < this.endsAt) return false;
    this.releases += 1;
    this.endsAt = null;
    return true;
  }

  /**
   * Discards the time waited so far. That is done when the connection is lost, and while the master waits for
   * a timer or a disk sync instead of for other nodes.
   */
  restart(): void {
    this.endsAt = null;
  }
}
