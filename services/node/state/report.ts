/**
 * Defines what a node says of itself in `GET /state`, and the events in which it says it. Types only:
 * the console in a browser has them too.
 *
 * Positions are seqs, 0 is "nothing yet". Times are milliseconds of the node's own clock, which
 * `atMs` shows: an age is a difference to `atMs`, so that clocks of different nodes are never
 * compared. A time that stands still is sent once; an age would be sent again and again.
 */

/** A run of seqs, both ends included. */
export interface SeqRun {
  readonly from: number;
  readonly to: number;
}

/** A node that leads the log, and where it is reached. */
export interface Leader {
  readonly node: string;
  readonly httpUrl: string;
}

/** The release and settings of a node. */
export interface ReportedSetup {
  readonly version: string;
  readonly format: number | null;
  readonly logName: string;
  readonly promotable: boolean;
  /** RabbitMQ's management UI, without credentials; null: not configured. */
  readonly management: { readonly url: string; readonly vhost: string } | null;
}

export interface ReportedStorage {
  readonly logBytes: number;
  /** Null: the log is in memory. `freeBytes` is null without a recent measurement. */
  readonly disk: { readonly freeBytes: number | null; readonly freeBytesMin: number } | null;
}

/** What both roles say. */
interface CommonReport {
  /** When it was read. */
  readonly atMs: number;
  /** Address of this node, as others are told. */
  readonly httpUrl: string;
  /** Id of its log; null: it holds none, and has followed none. */
  readonly log: string | null;
  readonly epoch: number;
  /** Seq of the first entry that is kept: those before it were trimmed. */
  readonly first: number;
  /** Up to here its own store holds the log. */
  readonly applied: number;
  /** Up to here it knows entries to be committed. */
  readonly commit: number;
  /** Who leads the log, this node included; null: nobody that was heard lately. */
  readonly leader: Leader | null;
  /** All nodes of the log by its newest configuration, in no order. */
  readonly nodes: readonly string[];
  /** The entries that were last truncated to follow another node's log; null: none since the start. */
  readonly cut: SeqRun | null;
  /** A sentence about what is wrong with it; null: nothing. */
  readonly trouble: string | null;
  /** Older releases omit these. */
  readonly setup?: ReportedSetup;
  readonly storage?: ReportedStorage;
}

/** A node as its launcher sees it. */
export interface LaunchedNode {
  readonly id: string;
  readonly state: 'running' | 'paused' | 'stopped';
}

/** The faults of `GET /faults`. */
export interface ReportedFaults {
  readonly delayMs: number;
  readonly failRate: number;
  readonly dropRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  readonly paused: boolean;
}

export interface SecondaryReport extends CommonReport {
  readonly role: 'secondary';
  /** As in `/health`. */
  readonly status: 'ok' | 'catching-up' | 'joining' | 'disconnected' | 'passive' | 'removed' | 'foreign' | 'differs';
  /** Entries that it holds out of order, above `applied`. */
  readonly buffered: readonly SeqRun[];
  /** It is far behind, and fetches. */
  readonly isCatchingUp: boolean;
  /** Entries that it has discarded as duplicates since it started. Older releases omit it. */
  readonly duplicates?: number;
  /** Seq of its first entry that is not the master's, 0 while it is searched; null: none. */
  readonly differsAt: number | null;
  /** Null: it takes none (`FAULT_INJECTION=true` is not set). */
  readonly faults: ReportedFaults | null;
}

/** A secondary, as the master sees it. */
export interface ReportedMember {
  readonly id: string;
  readonly status: 'Unknown' | 'Healthy' | 'Suspected' | 'Unhealthy';
  /** Up to here it is known to hold the log; null: this master has not heard it. */
  readonly acked: number | null;
  /** When it was last heard; null: never. */
  readonly heardMs: number | null;
  readonly httpUrl: string | null;
  readonly isVoter: boolean;
  /** Its queue at the broker; null: not known. */
  readonly queue: { readonly messages: number; readonly bytes: number } | null;
  readonly differsAt: number | null;
}

/** An append whose write concern is not met yet. */
export interface ReportedWait {
  readonly seq: number;
  readonly id: string;
  /** Number of nodes that have to hold it. */
  readonly w: number;
  /** The nodes that are known to hold it. */
  readonly acks: readonly string[];
  /** When its request arrived. */
  readonly sinceMs: number;
}

export interface MasterReport extends CommonReport {
  readonly role: 'master';
  /** As in `/health`. */
  readonly status: 'ok' | 'degraded' | 'read-only' | 'recovering' | 'standby';
  /** It has the lock of the log at the broker. */
  readonly holdsLock: boolean;
  /** Names of the voters of the newest configuration. */
  readonly voters: readonly string[];
  readonly quorum: { readonly required: number; readonly alive: number; readonly ok: boolean };
  /** Why no append is taken; null: appends are taken. */
  readonly closed: {
    /** Name of the problem that an append gets. */
    readonly reason: string;
    readonly detail: string;
    /** Members that are not heard. */
    readonly missing: readonly string[];
  } | null;
  /** Entries that a loss of disks could take now; `oldestMs`: when the oldest was appended, null: none. */
  readonly exposure: {
    readonly masterOnly: number;
    readonly belowMajority: number;
    readonly oldestMs: number | null;
  };
  readonly members: readonly ReportedMember[];
  /** Nodes that hold another log. */
  readonly foreign: readonly { readonly id: string; readonly log: string | null }[];
  /** The appends that have waited longest, `WAITS_REPORTED_MAX` at most. */
  readonly waiting: readonly ReportedWait[];
  /** Number of all that wait. */
  readonly waitingCount: number;
  /** `DEFAULT_W`. Older releases omit it. */
  readonly defaultW?: number | 'majority' | 'all';
  /** As in `/health`; null: everything is kept. Older releases omit it. */
  readonly retention?: Readonly<Record<'entries' | 'bytes' | 'ageMs' | 'ids', number | null>> | null;
  /**
   * Answered appends since the process started, by write concern as asked for: how many took at most
   * each bound of `rlog_append_duration_seconds`, then how many there were.
   */
  readonly answered: readonly { readonly w: string; readonly within: readonly number[] }[];
}

export type NodeReport = MasterReport | SecondaryReport;

/**
 * What has changed in a node's report. One with `role` is a whole report, and replaces what was known
 * of the node.
 */
export type ReportChange = Partial<MasterReport> | Partial<SecondaryReport>;

/** The data of one event of `GET /state`: the nodes that have changed. */
export interface StateEvent {
  /** The node that sends the events. */
  readonly from: string;
  /** By node id. Null: it cannot be read, and what it said before is out of date. */
  readonly nodes: Readonly<Record<string, ReportChange | null>>;
  /** The nodes that the sender's launcher runs and can stop; left out: as before, or none at first. */
  readonly launched?: readonly LaunchedNode[];
}
