/**
 * Defines `ClusterView`, the state of all nodes of one log at one moment. A live cluster and the lab both
 * produce it, so the same components can show either.
 *
 * Positions are seqs, and 0 means that there is no entry yet. Times are milliseconds of the source's clock.
 */
import type { WriteConcern } from '#protocol/write-concern';

/** A range of seqs, with both ends included. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

/**
 * The state of a node:
 *
 * - `ok`, `degraded`, `read-only`, `recovering` and `standby` are a master's status. A secondary can be
 *   `recovering` too.
 * - The capitalized values are the health of a member as the master sees it.
 * - `differs` means that the node holds an entry that differs from the master's.
 * - `unreachable` means that the node's own state cannot be read, and that no master is there to judge it.
 * - `unreported` means that the state is unknown. The node could not be asked, or other nodes still hear it
 *   although it cannot be read.
 */
export type NodeState =
  | 'ok'
  | 'degraded'
  | 'read-only'
  | 'recovering'
  | 'standby'
  | 'Healthy'
  | 'Suspected'
  | 'Unhealthy'
  | 'Unknown'
  | 'foreign'
  | 'differs'
  | 'removed'
  | 'unreachable'
  | 'unreported'
  | 'stopped';

/** The faults that can be injected into a secondary, as in `GET /faults`. */
export interface Faults {
  readonly delayMs: number;
  readonly failRate: number;
  readonly dropRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  readonly paused: boolean;
}

interface StorageView {
  readonly logBytes: number;
  /** This number changes whenever an erasure replaces entries. It is absent before the first time. */
  readonly rewrites?: number;
  /** The free space on the node's disk and its setting `DISK_FREE_MIN`, or null if the log is in memory. */
  readonly disk: { readonly freeBytes: number | null; readonly freeBytesMin: number } | null;
}

export interface NodeView {
  readonly id: string;
  readonly role: 'master' | 'secondary';
  readonly state: NodeState;
  /** Whether a master has won its election or is still a candidate. Only the lab sets this field. */
  readonly isElected?: boolean;
  /**
   * The fault that the lab has injected, whether or not any node has noticed it. `word` is the label to show,
   * such as "Frozen". `isOutage` is true if the node is frozen, cut off or out of disk space. Absent or null
   * means that there is no such fault.
   */
  readonly injected?: { readonly word: string; readonly isOutage: boolean } | null;
  /** Whether the node holds the log's lock at the broker. Only one of several masters can hold it. */
  readonly holdsLock: boolean;
  /**
   * False for a node that does not count towards a write concern, such as a standby or a removed node. It is
   * absent if unknown.
   */
  readonly isMember?: boolean | undefined;
  /** Whether the node has a vote, or undefined if that is unknown. */
  readonly isVoter: boolean | undefined;
  readonly epoch: number;
  /** The seq of the node's first retained entry. Earlier entries were trimmed. */
  readonly first: number;
  /** The seq up to which the node's own store holds the log without a gap. */
  readonly applied: number;
  /**
   * False if the node's own state cannot be read. `epoch`, `commit`, `buffered` and `truncated` are then
   * placeholders, and `applied` is `acked` or 0.
   */
  readonly hasReported?: boolean;
  /**
   * The seq of the node's last ack at the master, or absent if unknown. Unlike `applied`, it always comes
   * from the same report as `ClusterView.head`.
   */
  readonly acked?: number | undefined;
  /** The seq up to which the node knows entries to be committed. */
  readonly commit: number;
  /** The entries above `applied` that the node has received out of order. */
  readonly buffered: readonly SeqRange[];
  /** The last range of the node's log that a new master truncated, or null if none since the node started. */
  readonly truncated: SeqRange | null;
  /**
   * The newest epoch in the node's log if that epoch has no entry yet, or else null. Only the lab sets this
   * field.
   */
  readonly emptyEpoch?: number | null;
  /** Whether the node is so far behind that it fetches entries instead of taking them from its queue. */
  readonly isCatchingUp: boolean;
  /**
   * The depth of the node's queue at the broker, or null if it is unknown. Each message is a batch of
   * entries.
   */
  readonly queue: { readonly messages: number; readonly bytes: number } | null;
  /**
   * The time since the master last heard from the node. It is null if the master never has, if no master
   * leads, and for the master itself.
   */
  readonly lastSeenMs: number | null;
  /** The id of the other log that a foreign node holds, or null if the node holds this log or none. */
  readonly foreignLog: string | null;
  /**
   * The seq of the node's first entry that differs from the master's. It is 0 while that entry is being
   * located, and null if no entry differs.
   */
  readonly differsAt: number | null;
  /**
   * The number of duplicate entries that a secondary has discarded since it started. It is absent if unknown.
   */
  readonly duplicates?: number | undefined;
  /**
   * The injected faults, or null if the node accepts none. That is the case for a master, for a secondary
   * without `FAULT_INJECTION=true`, and for a node that is down.
   */
  readonly faults: Faults | null;
  /** Whether the source can stop, start and pause the node. */
  readonly canStop: boolean;
  /** Whether the node's process is suspended, as by `rlog pause`. */
  readonly isPaused?: boolean;
  /** True if the node is known to have no connection to the broker. */
  readonly isDisconnected?: boolean;
  /** The node's own description of what is wrong with it, as a sentence, or null if it reports nothing. */
  readonly trouble: string | null;
  /** The address at which the node serves its own console. It is absent or null if unknown. */
  readonly httpUrl?: string | null;
  /** The node's release and settings. They are absent if unknown. */
  readonly setup?:
    | { readonly version: string; readonly format: number | null; readonly promotable: boolean }
    | undefined;
  /** The size of the node's log and its free space. They are absent if unknown. */
  readonly storage?: StorageView | undefined;
}

/** An append that is in the log and whose write concern is not met yet. */
export interface WaitingAppend {
  readonly seq: number;
  readonly id: string;
  /** The number of nodes that must hold the entry. */
  readonly w: number;
  /** The ids of the nodes that are known to hold the entry. */
  readonly acks: readonly string[];
  /** The time at which the master received the append. */
  readonly sinceMs: number;
}

/**
 * A latency histogram of the answered appends of one write concern. The counts only grow. If a count shrinks,
 * another master or a new process has started again from 0.
 */
export interface AnsweredAppends {
  /** The write concern as it was requested, such as `1`, `majority` or `all`. */
  readonly w: string;
  /** The cumulative count for each bound in `LATENCY_BOUNDS_MS`, followed by the total. */
  readonly within: readonly number[];
}

/** The reason why appends are refused. */
export interface Closed {
  /** The type of the problem that an append would get, without `/problems/`. */
  readonly reason: string;
  /** An explanation for the user, which says what would end the refusal. */
  readonly detail: string;
  /** The ids of the members that the master does not hear. */
  readonly missing: readonly string[];
}

/** An exchange or a queue. */
export interface BrokerObject {
  readonly name: string;
  /** The URL of the object's page in the management UI, or null if it is unknown. */
  readonly url: string | null;
}

/** The log's topology in RabbitMQ. A queue's backlog is in `NodeView.queue`. */
export interface BrokerView {
  readonly logName: string;
  /** The URL of the management UI without credentials, or null if it is unknown. */
  readonly url: string | null;
  readonly exchange: BrokerObject;
  readonly replies: BrokerObject;
  /** The queue of each node, by node id. */
  readonly queues: Readonly<Record<string, BrokerObject>>;
}

export interface ClusterView {
  readonly atMs: number;
  /** How far the master's clock, which stamps the entries, is ahead of `atMs`. The default is 0. */
  readonly clockAheadMs?: number;
  /** The id of the log, or null if there is no log yet. */
  readonly log: string | null;
  /** The id of the node that leads the log, or null if no node is known to lead. */
  readonly master: string | null;
  readonly epoch: number;
  /**
   * The highest seq in the master's log. If `quorum` is null, then `epoch`, `head` and `commit` are only the
   * highest that any node reports, and the true values may be higher.
   */
  readonly head: number;
  readonly commit: number;
  readonly nodes: readonly NodeView[];
  /** The master's count of the nodes that are up, or null if no master reports. */
  readonly quorum: { readonly required: number; readonly alive: number; readonly ok: boolean } | null;
  /**
   * The reason why appends are refused. It is null if they are accepted, and undefined if that is unknown.
   */
  readonly closed: Closed | null | undefined;
  /** The numbers of entries that a loss of disks could destroy now, or null if no master leads. */
  readonly exposure: {
    /** The number of entries that only the master is known to hold. */
    readonly masterOnly: number;
    /** The number of uncommitted entries. */
    readonly belowMajority: number;
    /**
     * The age of the oldest uncommitted entry. It is 0 if there is no such entry, and null if the age is
     * unknown.
     */
    readonly oldestMs: number | null;
  } | null;
  /** The appends that have waited longest, at most `WAITING_SHOWN_MAX` of them. */
  readonly waiting: readonly WaitingAppend[];
  /** The number of all waiting appends. Several requests for one entry count once. */
  readonly waitingCount: number;
  /** The latencies of the answered appends, by write concern. The list is empty if none are known. */
  readonly answered: readonly AnsweredAppends[];
  /**
   * The node that serves the page, and therefore cannot be stopped from the page. It is absent in the lab.
   */
  readonly servedBy?: string;
  /** The master's `DEFAULT_W`, or null if it is unknown. If the field is absent, the page assumes `all`. */
  readonly defaultW?: WriteConcern | null;
  /**
   * The master's retention limits. Null means that there are none, and an absent value that they are unknown.
   */
  readonly retention?: Readonly<Record<'entries' | 'bytes' | 'ageMs', number | null>> | null | undefined;
  /** The log's exchange and queues. They are absent if no node has reported its setup. */
  readonly broker?: BrokerView | undefined;
  /**
   * The broker's fault, or absent if none is known. `unreachable` means that no readable node is connected.
   * Only the lab can know that the broker is `down`.
   */
  readonly brokerFault?: 'down' | 'unreachable' | 'blocked' | undefined;
}

export const WAITING_SHOWN_MAX = 50;

/** The inclusive upper bounds of the buckets of `rlog_append_duration_seconds`, in milliseconds. */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 60_000,
];
