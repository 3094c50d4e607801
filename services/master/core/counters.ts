/** Defines what a master counts since its process started, for `/health` and `/metrics`. */
export interface Counters {
  /**
   * The batches whose publish failed while this node had the lock, so that all unconfirmed records had to be
   * published again. A nack causes no resend, and is not counted.
   */
  resends: number;
  /** The elections in which this node was the candidate, including one that is still under way. */
  electionsStarted: number;
  /** The elections that made this node the master. */
  electionsWon: number;
}

export function noCounts(): Counters {
  return { resends: 0, electionsStarted: 0, electionsWon: 0 };
}
