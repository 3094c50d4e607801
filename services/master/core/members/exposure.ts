/** Computes which entries of the master's log a loss of disks could take now. */

/** Numbers of entries, and the age of the oldest one. */
export interface Exposure {
  /** Entries that no other node is known to hold. */
  readonly masterOnly: number;
  /** Entries that are not committed: no majority of the voters is known to hold them. */
  readonly belowMajority: number;
  /** Milliseconds since the oldest entry that is not committed was appended; 0 when all are. */
  readonly oldestMs: number;
}

interface Positions {
  readonly head: number;
  readonly commit: number;
  /** Seqs up to which the members are known to hold the log. A new leadership begins with zeros. */
  readonly acked: readonly number[];
  /** Number of voters; the commit of a sole voter says nothing of other nodes. */
  readonly voters: number;
  readonly oldestMs: number;
}

/** The exposure at these positions, all of them seqs. */
export function exposure({ head, commit, acked, voters, oldestMs }: Positions): Exposure {
  const held = Math.max(0, ...acked, voters > 1 ? commit : 0);
  return { masterOnly: Math.max(0, head - held), belowMajority: head - commit, oldestMs };
}
