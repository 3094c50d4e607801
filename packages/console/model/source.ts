/**
 * Defines `ClusterSource`, through which the console reads a cluster's state and acts on the cluster. The
 * source is either a live cluster behind the node that serves the page (live/), or the simulation of the lab
 * (lab/). Its methods fail with a `Refusal`.
 */
import type { Verdict } from '#client/transport/stored';
import type { WriteConcern } from '#protocol/write-concern';
import type { Entry, LogReader } from './log-reader';
import type { Operator } from './operator';
import type { ClusterView, Faults } from './view';

export { storedAfter } from '#client/transport/stored';
export type { Entry };

export interface AppendRequest {
  readonly message: string;
  /** The write concern, or null for the master's default. */
  readonly w: WriteConcern | null;
  /** The time to wait for the write concern, or null to wait indefinitely. */
  readonly timeoutMs: number | null;
  /** The entry's id, or null to have an id generated. */
  readonly id: string | null;
  /** The seq that the head must have, or null for an unconditional append. */
  readonly expectedSeq: number | null;
  readonly stream?: string | undefined;
  readonly type?: string | undefined;
  readonly expectedVersion?: number | undefined;
}

/**
 * The progress of an append that still waits for its write concern. Unlike the API's receipt, it is not a
 * final result. `acks` names the nodes known to hold the entry.
 */
export interface Receipt {
  readonly seq: number;
  /** The number of nodes that must hold the entry. */
  readonly w: number;
  readonly acks: readonly string[];
}

/** The listeners to what a source learns about an append, apart from its outcome. */
export interface AppendProgress {
  /** Called repeatedly while the append waits, but only if `ClusterView.waiting` does not list the append. */
  readonly onReceipt: (receipt: Receipt) => void;
  /**
   * Called whenever the lab's time travel changes an outcome that was already delivered. Null means that the
   * append waits again.
   */
  readonly onRevised: (outcome: AppendOutcome | null) => void;
  /** Called if the lab goes back to before the append, or opens another cluster. */
  readonly onDiscarded: () => void;
}

/** A failed attempt to append. Its `Verdict` says whether the entry is in the log nevertheless. */
export interface AppendFailure extends Verdict {
  readonly status: 'refused' | 'timeout' | 'unknown';
  readonly seq: number | null;
  readonly detail: string;
  /** True if the request itself was refused, as for a version conflict, so that a retry would be too. */
  readonly isFinal?: boolean;
  readonly elapsedMs: number;
}

/** The result of one attempt to append. */
export type AppendOutcome =
  | AppendFailure
  | {
      readonly status: 'acknowledged';
      readonly seq: number;
      /** The entry's version, if the entry belongs to a stream. */
      readonly version?: number | undefined;
      /** True if the log already had the entry, so that this attempt has stored nothing new. */
      readonly repeated?: boolean | undefined;
      /** The write concern that was met, or null if the entry was trimmed since. `acks` is then empty. */
      readonly w: number | null;
      readonly acks: readonly string[];
      readonly elapsedMs: number;
    };

/**
 * The times of the steps in an entry's replication, in milliseconds since the master received the entry. Null
 * means that the master has not seen that step.
 */
export interface Biography {
  readonly storedMs: number | null;
  readonly publishedMs: number | null;
  readonly confirmedMs: number | null;
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly committedMs: number | null;
}

/** The consequences of losing some nodes together with their disks. */
export interface WhatIf {
  readonly canElect: boolean;
  readonly canCommit: boolean;
  readonly writable: boolean;
  /** The range of seqs that may be lost, or null if no entry is at risk. */
  readonly atRisk: { readonly from: number; readonly to: number; readonly count: number } | null;
  readonly why: string;
}

/** The error of a source that refuses or fails to do something. Its message is shown to the user. */
export class Refusal extends Error {
  override readonly name = 'Refusal';

  constructor(
    message: string,
    /** The kind `token` means that the node requires a token, or a token with more rights. */
    readonly kind: 'token' | 'unreachable' | 'trimmed' | 'refused' = 'refused',
    /**
     * The details of the kind `trimmed`. `first` is the first retained seq. `lastInput` is the last trimmed
     * seq that a consumer may have to handle. Any trimmed entries after it are only consumers' bookkeeping.
     */
    readonly trim: { readonly first: number; readonly lastInput: number } | null = null,
  ) {
    super(message);
  }

  /** @param first the first retained seq */
  static trimmed(first: number, lastInput = first - 1): Refusal {
    const message = `This range was trimmed. The log starts at seq ${first.toLocaleString('en')}.`;
    return new Refusal(message, 'trimmed', { first, lastInput });
  }
}

export interface ClusterSource {
  readonly kind: 'live' | 'lab';
  /**
   * Calls `listener` with every new view, and at once with the current view if there is one. The view is null
   * while the source has no connection. Returns a function that unsubscribes.
   */
  subscribe(listener: (view: ClusterView | null, refusal: Refusal | null) => void): () => void;
  /** Returns the simulated time in milliseconds. A source that runs in real time has no such method. */
  now?(): number;
  /** Whether the user is signed in. */
  readonly hasToken: boolean;
  /**
   * Signs in with the token, or signs out if it is null, and reconnects. If the node refuses the token, this
   * rejects, and the former token stays in use.
   */
  useToken(token: string | null): Promise<void>;
  /** Appends an entry, and waits for its write concern. */
  append(request: AppendRequest, signal: AbortSignal, progress: AppendProgress): Promise<AppendOutcome>;
  /** Returns a node's entries among the `limit` seqs that begin at `from`. */
  entries(node: string, from: number, limit: number): Promise<readonly Entry[]>;
  /**
   * Returns a reader of one node's log, which works until `signal` aborts. The lab has no reader, and
   * therefore no Messages view.
   */
  reader?(node: string, signal: AbortSignal): LogReader;
  /** Returns the replication history of an entry, or null if the master has no record of it. */
  history(seq: number): Promise<Biography | null>;
  /** Evaluates what would happen if these nodes were lost now, together with their disks. */
  whatIf(lost: readonly string[]): Promise<WhatIf>;
  setFaults(node: string, change: Partial<Faults>): Promise<void>;
  stop(node: string): Promise<void>;
  start(node: string): Promise<void>;
  /** Suspends the node's process, or resumes it. */
  setPaused(node: string, isPaused: boolean): Promise<void>;
  /** The administrative operations, which the lab does not have. */
  readonly operator?: Operator;
}
