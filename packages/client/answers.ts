/**
 * Defines the types of the responses that the client returns to its caller. A response may have more members
 * at run time than its type names.
 */

/**
 * The write concern `w`: how many nodes, including the master, must hold an entry before the append resolves.
 */
export type WriteConcern = number | 'majority' | 'all';

/** An entry of the log. */
export interface Entry {
  /** The entry's number in the log. Seqs start at 1 and have no gaps. */
  readonly seq: number;
  /** The number of the election whose master wrote the entry. */
  readonly epoch: number;
  /** The idempotency key that the append gave, or a generated id. */
  readonly id: string;
  /**
   * The time at which the master received the entry, in ISO 8601. It repeats the previous entry's `ts` if
   * that is up to an hour later.
   */
  readonly ts: string;
  /**
   * The entry's number within its atomic append, counted from 1, and that append's size. The second of three
   * entries has `[2, 3]`. An entry that was appended alone has no `part`.
   */
  readonly part?: readonly [number: number, count: number];
  /** The name of the stream to which the entry belongs, if any. */
  readonly stream?: string;
  /** The entry's number within `stream`, counted from 1. An entry without a stream has no version. */
  readonly version?: number;
  /** The kind of event, if the append gave one. */
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The last seq that the consumer named by `stream` has processed. Only a consumer's entries have it. */
  readonly position?: number;
  readonly message: string;
}

/** The state of a stream. */
export interface StreamInfo {
  readonly stream: string;
  /** The version of the stream's last entry, or 0 if the stream was never written. */
  readonly version: number;
  /** The seq of the stream's last entry, or 0 if the stream was never written. */
  readonly seq: number;
  /** The first version that has not been trimmed, or `version + 1` if the stream has no retained entry. */
  readonly firstVersion: number;
  /** The stored position of the consumer with this name, or null if the stream is not a consumer's. */
  readonly position: number | null;
}

/** The state of a consumer. */
export interface ConsumerInfo {
  readonly name: string;
  /**
   * The entries that the consumer reads. An empty object means the whole log. Null means that the node does
   * not know the input, because the entry that named it was trimmed.
   */
  readonly input: {
    readonly stream?: string;
    /**
     * The prefix of the streams that the consumer reads. If there are several `prefixes`, this is the first.
     */
    readonly prefix?: string;
    /** All prefixes of the consumer. The list is present only if there is more than one. */
    readonly prefixes?: readonly string[];
    readonly types?: readonly string[];
  } | null;
  /**
   * The inputs that the consumer has left for a narrower one, as in a rollback, each with the position up to
   * which it was processed. The list is present only if there are any.
   */
  readonly former?: readonly (NonNullable<ConsumerInfo['input']> & { readonly position: number })[];
  /** The last seq that the consumer has processed. */
  readonly position: number;
  /** The number of committed entries of the input that come after `position`. */
  readonly lag: number;
  /** Whether `lag` is exact. If not, `lag` is an upper bound, or an estimate if `trimmed` is true. */
  readonly lagExact: boolean;
  /**
   * The age of the oldest unprocessed entry in milliseconds, 0 if there is none, or null if the age is not
   * known yet.
   */
  readonly waitingMs: number | null;
  /** Whether a trim has deleted entries after `position` that may have been the consumer's input. */
  readonly trimmed: boolean;
  /**
   * Whether an instance of the consumer is running, or null if the node does not know. Only the master knows,
   * and not in the first 3.5 s after its election.
   */
  readonly active: boolean | null;
}

/** The result of a successful append: the entry, and the nodes that hold it. */
export interface Receipt extends Partial<Omit<Entry, 'seq' | 'id'>> {
  readonly seq: number;
  readonly id: string;
  /** The number of nodes that had to hold the entry, with `'majority'` or `'all'` resolved to a number. */
  readonly w?: number;
  /** The names of the nodes that held the entry when the master responded. */
  readonly acks: readonly string[];
  /** Whether the id was already in the log, from an earlier call or from an earlier attempt of this call. */
  readonly repeated: boolean;
  /**
   * True if an earlier append stored this id, and its entry has since been trimmed. No node holds the entry
   * then, and only its `seq` and `id` are known.
   */
  readonly trimmed?: true;
}

/**
 * The result of a successful `appendMany`. You can pass this receipt to `get`, to `waitFor` or as `minSeq`,
 * where it names the last entry.
 */
export interface BulkReceipt {
  /** The seq of the first entry, or 0 if the list was empty. */
  readonly first: number;
  /** The seq of the last entry, or 0 if the list was empty. */
  readonly last: number;
  /** The number of entries. Checks do not count. */
  readonly count: number;
  /**
   * The last version that the append gave to each stream. It is absent if no stream was written, or if a
   * stream's entries were trimmed.
   */
  readonly versions?: Readonly<Record<string, number>>;
  /** The id of the last entry, or '' if the list was empty. */
  readonly id: string;
  /** The epoch of the last entry. It is absent if that entry was trimmed. */
  readonly epoch?: number;
  /** The time of the entries, in ISO 8601. Only receipts from `update()` or a `Writer` can have it. */
  readonly ts?: string;
  /** The resume token of the last entry. Only receipts from `update()` or a `Writer` can have it. */
  readonly token?: string;
  /**
   * The value to which the master has set the entries' header `rlog-writer`, according to the caller's grant.
   * Null means that the master has removed that header. Only receipts from `update()` or a `Writer` can have
   * this member.
   */
  readonly writer?: string | null;
  /** The number of nodes that had to hold the entries. */
  readonly w?: number;
  /** The names of the nodes that held the entries when the master responded. */
  readonly acks: readonly string[];
  /**
   * Whether the ids were already in the log, from an earlier call or from an earlier attempt of this call.
   */
  readonly repeated: boolean;
  /** True if an earlier append stored these ids, and its entries have since been trimmed. */
  readonly trimmed?: true;
}

/** The result of `waitFor`: how far an entry is replicated. */
export interface Replication {
  readonly seq: number;
  /** The names of the nodes that hold the entry. */
  readonly acks: readonly string[];
  /** Whether the entry is committed, so that no failover can discard it. */
  readonly committed: boolean;
  /** The number of nodes that the call waited for. */
  readonly w: number;
}

/**
 * The timeline of an entry. Milestones such as `storedMs` and `committedMs` count milliseconds since the
 * master received the entry.
 */
export interface History {
  readonly seq: number;
  /** The time at which the master received the entry, in ISO 8601. */
  readonly receivedAt: string;
  /** The secondaries that have acknowledged the entry, each with its delay since `receivedAt`. */
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly [milestone: string]: unknown;
}

/** A node that the master replicates to, as the master sees it. */
export interface Member {
  readonly id: string;
  /**
   * `Healthy`, `Suspected` or `Unhealthy`, mainly by the time since the member's last message. It is
   * `Unknown` while the member's first message is not yet overdue.
   */
  readonly status: string;
  /** The seq up to which the member holds the log, or null if this master has not heard from the member. */
  readonly acked: number | null;
  /** The number of entries that the member lacks, or null if this master has not heard from the member. */
  readonly lag: number | null;
  /** The milliseconds since the member's last message, or null if it was never seen. */
  readonly lastSeenMs: number | null;
  /** The address of the member's HTTP API, or null if the member has not reported it yet. */
  readonly httpUrl?: string | null;
  readonly [more: string]: unknown;
}

/** The state of a node, as that node reports it at `/health`. */
export interface Health {
  readonly node: string;
  readonly role: 'master' | 'secondary';
  /** `ok`, or a word for the node's condition, such as `degraded`, `read-only` or `catching-up`. */
  readonly status: string;
  readonly epoch: number;
  /** The seq of the first retained entry. */
  readonly first: number;
  /**
   * The seq of the last entry in the master's log. A secondary reports the head that the master last
   * announced.
   */
  readonly head: number;
  /** The log's format, or null if the node has no log. */
  readonly format: number | null;
  /**
   * Messages that describe the data which corruption has destroyed on this node, and which no repair has
   * restored yet.
   */
  readonly losses?: readonly string[];
  /**
   * The time at which the node last finished verifying its whole store (a scrub), in ISO 8601. It is absent
   * if no scrub has finished since the store was opened.
   */
  readonly scrubbedAt?: string;
  /**
   * The source of the last scrub's reads. `page-cache` means that the scrub could not bypass the page cache.
   */
  readonly scrubSource?: 'disk' | 'page-cache';
  /**
   * The node's index of prefixes, types and headers. A filtered read scans the `pendingEntries`, which the
   * index does not cover yet. `obstacle` says why it does not grow.
   */
  readonly filterIndex?: { readonly pendingEntries: number; readonly bytes: number; readonly obstacle?: string };
  /** A fingerprint of the grants that the node enforces, or null if it has none. */
  readonly grants: string | null;
  readonly [more: string]: unknown;
}
