/** Defines the counters that a secondary shows in `/health`. They start at 0 with each `SecondaryMachine`. */
export interface Counters {
  /** The number of records that arrived although the log already had them. */
  duplicates: number;
  /** The number of times that the node found records missing (entries/gap-repair.ts). */
  gaps: number;
  /**
   * The number of fetches sent for missing records. Probes, which are fetches for no records, do not count.
   */
  fetches: number;
  /** The number of batches and announcements that came from a stale epoch. */
  staleEpoch: number;
}

export function noCounts(): Counters {
  return { duplicates: 0, gaps: 0, fetches: 0, staleEpoch: 0 };
}
