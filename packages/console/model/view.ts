/**
 * What the console shows: the state of all nodes of one log at one moment. A live cluster and the
 * lab both produce it, and no part of the page knows which of them did.
 *
 * Positions are seqs, 0 is "nothing yet". Times are milliseconds of the source's clock.
 */
import type { WriteConcern } from '#protocol/write-concern';

/** A run of seqs, both ends included. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

/** `unreachable`: this node's own state cannot be read; what is shown of it is what others say. */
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
  | 'stopped';

/** The faults that a secondary can be told to have: those of `GET /faults`. */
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
  /** Null: the log is in memory. */
  readonly disk: { readonly freeBytes: number | null; readonly freeBytesMin: number } | null;
}

export interface NodeView {
  readonly id: string;
  readonly role: 'master' | 'secondary';
  readonly state: NodeState;
  /** A master that has won its election; false: a candidate. Left out: only `state` tells. */
  readonly isElected?: boolean;
  /** What the lab has done to it, whether or not any node has noticed. Left out or null: nothing. */
  readonly injected?: { readonly word: string; readonly isOutage: boolean } | null;
  /** It has the lock of the log at the broker; of several masters one has it. */
  readonly holdsLock: boolean;
  readonly isVoter: boolean;
  readonly epoch: number;
  /** Seq of the first entry that it keeps: those before it were trimmed. */
  readonly first: number;
  /** Seq up to which its own store holds the log without a gap. */
  readonly applied: number;
  /** False: it has never reported, so `epoch` and `commit` are placeholders, and `applied` is `acked` or 0. */
  readonly hasReported?: boolean;
  /** Its last ack at the master, read together with the head; left out: unknown. */
  readonly acked?: number | undefined;
  /** Seq up to which it knows entries to be committed. */
  readonly commit: number;
  /** Entries that it holds out of order, above `applied`. */
  readonly buffered: readonly SeqRange[];
  /** The last range of the node's log that a new master truncated, or null if none since the node started. */
  readonly truncated: SeqRange | null;
  /** The newest epoch in its log, if that has no entry yet; left out: not known. */
  readonly emptyEpoch?: number | null;
  /** It fetches entries from others instead of its queue. */
  readonly isCatchingUp: boolean;
  /** Its queue at the broker, where each message is a batch of entries; null: not known. */
  readonly queue: { readonly messages: number; readonly bytes: number } | null;
  /** Since the master heard it last; null: never, or it is the master. */
  readonly lastSeenMs: number | null;
  /** Id of the log that it holds instead of this one; null: it holds this one, or none. */
  readonly foreignLog: string | null;
  /** Seq of its first entry that is not the master's, 0 while it is searched; null: none. */
  readonly differsAt: number | null;
  /** Duplicate entries that it has discarded since it started; left out: unknown, or not a secondary. */
  readonly duplicates?: number | undefined;
  /** Null: it takes none (`FAULT_INJECTION=true` is not set). */
  readonly faults: Faults | null;
  /** Whether the source can stop, start and pause it. */
  readonly canStop: boolean;
  /** Its process is suspended, as by `rlog pause`. */
  readonly isPaused?: boolean;
  /** A sentence of the node's own about what is wrong with it; null: nothing. */
  readonly trouble: string | null;
  /** Where the node serves this page itself; left out or null: nowhere that is known. */
  readonly httpUrl?: string | null;
  /** As last reported; left out: unknown. */
  readonly setup?:
    | { readonly version: string; readonly format: number | null; readonly promotable: boolean }
    | undefined;
  /** Left out: unknown. */
  readonly storage?: StorageView | undefined;
}

/** An append that is in the log and whose write concern is not met yet. */
export interface WaitingAppend {
  readonly seq: number;
  readonly id: string;
  /** Number of nodes that have to hold it. */
  readonly w: number;
  /** Names of the nodes that are known to hold it. */
  readonly acks: readonly string[];
  /** Time at which the master took it. */
  readonly sinceMs: number;
}

/**
 * The answered appends of one write concern since the source began, by latency. Numbers only grow;
 * one that shrank means that another master, or a new process, counts from 0.
 */
export interface AnsweredAppends {
  /** As asked for: `1`, `majority`, `all`. */
  readonly w: string;
  /** For each of `LATENCY_BOUNDS_MS` how many took at most so long, then how many there were. */
  readonly within: readonly number[];
}

/** Why no entry is taken. */
export interface Closed {
  /** Name of the rule: a problem's type without `/problems/`. */
  readonly reason: string;
  /** A sentence that says what would end it. */
  readonly detail: string;
  /** Nodes that are missing. */
  readonly missing: readonly string[];
}

/** An exchange or a queue. */
export interface BrokerObject {
  readonly name: string;
  /** Its page in the management UI; null: unknown. */
  readonly url: string | null;
}

/** The log's topology in RabbitMQ. A queue's backlog is in `NodeView.queue`. */
export interface BrokerView {
  readonly logName: string;
  /** The management UI, without credentials; null: unknown. */
  readonly url: string | null;
  readonly exchange: BrokerObject;
  readonly replies: BrokerObject;
  /** By node id. */
  readonly queues: Readonly<Record<string, BrokerObject>>;
}

export interface ClusterView {
  readonly atMs: number;
  /** Id of the log; null: there is none yet. */
  readonly log: string | null;
  /** Node that leads the log; null: none does, or it is not known. */
  readonly master: string | null;
  readonly epoch: number;
  /** Highest seq of the master's log. */
  readonly head: number;
  readonly commit: number;
  readonly nodes: readonly NodeView[];
  readonly quorum: { readonly required: number; readonly alive: number; readonly ok: boolean } | null;
  /** Null: appends are taken. */
  readonly closed: Closed | null;
  /** Entries that a loss of disks could take now; null: not known. */
  readonly exposure: {
    readonly masterOnly: number;
    readonly belowMajority: number;
    /** Null: not known. */
    readonly oldestMs: number | null;
  } | null;
  /** The oldest ones, at most `WAITING_SHOWN_MAX`. */
  readonly waiting: readonly WaitingAppend[];
  /** Number of all that wait. Several requests for one entry count once. */
  readonly waitingCount: number;
  /** Empty: not known. */
  readonly answered: readonly AnsweredAppends[];
  /** The node that serves the page, which cannot be stopped from it; left out: none does. */
  readonly servedBy?: string;
  /** The master's `DEFAULT_W`; null: unknown; left out: `all`. */
  readonly defaultW?: WriteConcern | null;
  /** The master's limits; null: none; left out: unknown. */
  readonly retention?: Readonly<Record<'entries' | 'bytes' | 'ageMs', number | null>> | null | undefined;
  /** Left out: no node reports it. */
  readonly broker?: BrokerView | undefined;
}

export const WAITING_SHOWN_MAX = 50;

/** Upper bounds in milliseconds, inclusive: those of `rlog_append_duration_seconds`. */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 60_000,
];
