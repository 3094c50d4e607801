/**
 * Defines how a store's filter index (disk/indexes/filters/) is asked for entries. The index only *proposes*
 * seqs, and the caller checks each entry with its own filter. It may propose too many, and never too few.
 */

/** Selects the entries that match every field. A list holds alternatives, and an empty one selects all. */
export interface Selector {
  readonly prefixes?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
  readonly headers?: readonly { readonly name: string; readonly values: readonly string[] }[] | undefined;
  /** If true, only the positions and fences of consumers are selected. */
  readonly isBookkeeping?: boolean;
}

/** What a reader is looking for. */
export interface Search {
  readonly selector: Selector;
  /** The most seqs to propose, not counting those for `showsInput`. */
  readonly count: number;
  /**
   * For an ascending search. The proposal then also has the seq `reached`, and each entry that is the last
   * one before a proposed position or fence and is neither of those itself. From these a tail can tell its
   * `input`, as if it had read every entry.
   */
  readonly showsInput?: boolean;
  /**
   * For a descending search by prefixes alone. It then wants only the last entry of each stream up to the seq
   * `at`, and none of the streams in `except`. `misses` is the number of entries that it has read in vain.
   */
  readonly lastEntries?: { readonly at: number; readonly except: ReadonlySet<string>; readonly misses: number };
}

/** The seqs `from` to `to`, inclusive, and the order in which they are searched. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
  readonly order: 'asc' | 'desc';
}

/** The answer for the first part of a range, which has at least one seq. */
export interface Proposal {
  /** The last seq of that part, in the order of the search. */
  readonly reached: number;
  /** The seqs that may match, in the order of the search. Null means that the part has to be scanned. */
  readonly seqs: readonly number[] | null;
}

export interface FilterIndexStatus {
  /** The number of retained entries that the index does not cover yet. */
  readonly pendingEntries: number;
  /** The size of the index. */
  readonly bytes: number;
  /** Why the index does not grow, as a sentence. It is absent while nothing keeps it from growing. */
  readonly obstacle?: string;
}

export interface FilterLookup {
  readonly status: FilterIndexStatus;
  /** Never rejects. Whatever the index cannot answer is left to a scan. */
  propose(range: SeqRange, search: Search): Promise<Proposal>;
}
