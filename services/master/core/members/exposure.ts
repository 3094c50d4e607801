/**
 * Counts the entries of the master's log that are not safely replicated yet, for the status report and the
 * metrics.
 */

/** The entries that could be lost if disks failed now. */
export interface Exposure {
  /** The number of entries that no other node is known to hold. */
  readonly masterOnly: number;
  /** The number of uncommitted entries, which no majority of the voters is known to hold. */
  readonly belowMajority: number;
  /** The age of the oldest uncommitted entry in milliseconds, or 0 if all entries are committed. */
  readonly oldestMs: number;
}

interface Positions {
  /** The seq of the first retained entry. Trimmed entries cannot be lost. The default is 1. */
  readonly first?: number;
  readonly head: number;
  readonly commit: number;
  /** The seq up to which each member is known to hold the log. All are 0 at the start of a leadership. */
  readonly acked: readonly number[];
  /** The number of voters. With more than one voter, a committed entry is also on another node. */
  readonly voters: number;
  readonly oldestMs: number;
}

/** Returns the exposure for these positions, which are seqs and not indexes. */
export function exposure({ first = 1, head, commit, acked, voters, oldestMs }: Positions): Exposure {
  const held = Math.max(first - 1, ...acked, voters > 1 ? commit : 0);
  return { masterOnly: Math.max(0, head - held), belowMajority: head - commit, oldestMs };
}
