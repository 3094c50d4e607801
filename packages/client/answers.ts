/** Describes what nodes answer. Members that are not named here are there as well. */

/** `w`: the number of nodes that must hold an entry. */
export type WriteConcern = number | 'majority' | 'all';

/** An entry of the log. */
export interface Entry {
  /** From 1 on, without gaps. */
  readonly seq: number;
  readonly epoch: number;
  readonly id: string;
  /** When the master received it, ISO 8601. */
  readonly ts: string;
  /** The entry's position in an atomic append of two or more entries, counted from 1. */
  readonly part?: readonly [number: number, count: number];
  readonly stream?: string;
  /** 1, 2, 3 … within the stream. */
  readonly version?: number;
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The last seq that the consumer named by `stream` has processed. */
  readonly position?: number;
  readonly message: string;
}

/** The state of a stream. */
export interface StreamInfo {
  readonly stream: string;
  /** Version and seq of its last entry; 0: never written. */
  readonly version: number;
  readonly seq: number;
  /** The first version that is not trimmed. */
  readonly firstVersion: number;
  /** The stored position of a consumer; null for other streams. */
  readonly position: number | null;
}

/** The state of a consumer. */
export interface ConsumerInfo {
  readonly name: string;
  /** What it reads; without members, the whole log. Null: the entry that named it was trimmed. */
  readonly input: {
    readonly stream?: string;
    /** With `prefixes`, the first of them. */
    readonly prefix?: string;
    /** All its prefixes, if it has more than one. */
    readonly prefixes?: readonly string[];
    readonly types?: readonly string[];
  } | null;
  readonly position: number;
  /** Committed entries of its input after the position. */
  readonly lag: number;
  /** False: `lag` is an upper bound, or with `trimmed` an estimate. */
  readonly lagExact: boolean;
  /** Age of its oldest unhandled entry; 0: there is none. Null: not known. Nodes up to 0.5.0 omit it. */
  readonly waitingMs?: number | null;
  /** Entries after the position that may have been its input were trimmed. */
  readonly trimmed: boolean;
  /** Whether an instance is running. Null: only a master knows, from 3.5 s after its election. */
  readonly active: boolean | null;
}

/** An append that is done. */
export interface Receipt extends Partial<Omit<Entry, 'seq' | 'id'>> {
  readonly seq: number;
  readonly id: string;
  /** Number of nodes that were to hold it. */
  readonly w?: number;
  /** Names of nodes that hold it. */
  readonly acks: readonly string[];
  /** The id was in the log already, from an earlier call or an earlier attempt of this one. */
  readonly repeated: boolean;
  /**
   * The id is that of an earlier append, whose entry was trimmed since: no node holds it, and only seq
   * and id are known.
   */
  readonly trimmed?: true;
}

/**
 * A bulk append that is done; `first` and `last` are seqs, and 0 for an empty list. `repeated` and
 * `trimmed` as in a `Receipt`.
 */
export interface BulkReceipt {
  readonly first: number;
  readonly last: number;
  readonly count: number;
  /**
   * The last version that it gave each stream. Missing when it wrote no stream, when a stream's entries
   * were trimmed, and from a master of an earlier release.
   */
  readonly versions?: Readonly<Record<string, number>>;
  /** Of the last message. */
  readonly id: string;
  /** Of the last entry; missing when it was trimmed, and from a master of an earlier release. */
  readonly epoch?: number;
  /** Only in the receipt of an update: the time of its entries, and the resume token of the last one. */
  readonly ts?: string;
  readonly token?: string;
  /** Likewise: the `rlog-writer` that a grant has given its entries; null: the master removes that header. */
  readonly writer?: string | null;
  readonly w?: number;
  readonly acks: readonly string[];
  readonly repeated: boolean;
  readonly trimmed?: true;
}

/** The nodes that hold an entry. */
export interface Replication {
  readonly seq: number;
  readonly acks: readonly string[];
  readonly committed: boolean;
  readonly w: number;
}

/** What happened to an entry, in ms since the master received it. */
export interface History {
  readonly seq: number;
  readonly receivedAt: string;
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly [milestone: string]: unknown;
}

/** A member as the master sees it. */
export interface Member {
  readonly id: string;
  readonly status: string;
  /** Both are null until the master has heard the member. */
  readonly acked: number | null;
  readonly lag: number | null;
  readonly lastSeenMs: number | null;
  readonly httpUrl?: string | null;
  readonly [more: string]: unknown;
}

/** The state of a node as it sees it. */
export interface Health {
  readonly node: string;
  readonly role: 'master' | 'secondary';
  readonly status: string;
  readonly epoch: number;
  /** Seq of the first entry that is kept; missing in the answer of an older release. */
  readonly first?: number;
  readonly head: number;
  /** 3 once the log has streams, null without a log; missing in the answer of an older release. */
  readonly format?: number | null;
  /** Of the master: the members whose release cannot read the format. */
  readonly outdated?: readonly string[];
  /** What corruption has taken from the node, as sentences. */
  readonly losses?: readonly string[];
  /** When the last complete scrub ended, in ISO 8601; left out: none has since the store was opened. */
  readonly scrubbedAt?: string;
  /** `page-cache`: that scrub could not read past it. */
  readonly scrubSource?: 'disk' | 'page-cache';
  /** Fingerprint of the grants that the node enforces; null: it has none. Releases up to 0.7.0 omit it. */
  readonly grants?: string | null;
  readonly [more: string]: unknown;
}
