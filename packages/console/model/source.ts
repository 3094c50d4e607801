/**
 * Where the console gets its data, and through which it acts: a live cluster behind the node that
 * serves the page, or the simulation in the lab. Every method that acts rejects with a `Refusal`.
 */
import type { WriteConcern } from '#protocol/write-concern';
import type { Entry, LogReader } from './log-reader';
import type { Operator } from './operator';
import type { ClusterView, Faults } from './view';

export type { Entry };

export interface AppendRequest {
  readonly message: string;
  /** Null: the master's default. */
  readonly w: WriteConcern | null;
  /** Null: waits as long as it takes. */
  readonly timeoutMs: number | null;
  /** Null: the master makes one. */
  readonly id: string | null;
  /** Null: whatever the head is. */
  readonly expectedSeq: number | null;
  readonly stream?: string | undefined;
  readonly type?: string | undefined;
  readonly expectedVersion?: number | undefined;
}

/** An entry whose client waits, and the nodes that are known to hold it. */
export interface Receipt {
  readonly seq: number;
  /** Number of nodes that have to hold it. */
  readonly w: number;
  readonly acks: readonly string[];
}

/** How an append ended. `stored`: whether the entry is in the log. */
export type AppendOutcome =
  | {
      readonly status: 'acknowledged';
      readonly seq: number;
      /** In its stream, if it has one. */
      readonly version?: number | undefined;
      readonly w: number;
      readonly acks: readonly string[];
      readonly elapsedMs: number;
    }
  | {
      readonly status: 'refused' | 'timeout' | 'unknown';
      readonly seq: number | null;
      readonly detail: string;
      readonly stored: boolean | 'unknown';
      readonly elapsedMs: number;
    };

/** An entry's biography: what happened to it, in ms since it was received. */
export interface Biography {
  readonly storedMs: number | null;
  readonly publishedMs: number | null;
  readonly confirmedMs: number | null;
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly committedMs: number | null;
}

export interface WhatIf {
  readonly canElect: boolean;
  readonly canCommit: boolean;
  readonly writable: boolean;
  readonly atRisk: { readonly from: number; readonly to: number; readonly count: number } | null;
  readonly why: string;
}

/** What a source refuses or cannot do, with the reason for people. */
export class Refusal extends Error {
  override readonly name = 'Refusal';

  constructor(
    message: string,
    /** `token`: the node asks for one, or for one with more rights. */
    readonly kind: 'token' | 'unreachable' | 'trimmed' | 'refused' = 'refused',
    /** With `trimmed`: the first retained seq, and the last one before it that may have been a consumer's input. */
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
   * Calls back with every new state, at once with the present one if there is one; `null` while the
   * source has no connection. Returns what ends it.
   */
  subscribe(listener: (view: ClusterView | null, refusal: Refusal | null) => void): () => void;
  /** What the user gave after a refusal of kind `token`. Reads again with it, at once. */
  useToken(token: string): void;
  /** @param taken called, perhaps often, for an append that waits and is not in the view's `waiting` */
  append(request: AppendRequest, signal: AbortSignal, taken: (receipt: Receipt) => void): Promise<AppendOutcome>;
  /** Entries of one node, from a seq on, at most so many; fewer where its log ends. */
  entries(node: string, from: number, limit: number): Promise<readonly Entry[]>;
  /** Indexed reads of one node, until `signal` aborts. Left out: the source has no Messages view. */
  reader?(node: string, signal: AbortSignal): LogReader;
  /** Null: it is not kept any more. */
  history(seq: number): Promise<Biography | null>;
  /** What would be left if these nodes were lost now, disks included. */
  whatIf(lost: readonly string[]): Promise<WhatIf>;
  setFaults(node: string, change: Partial<Faults>): Promise<void>;
  stop(node: string): Promise<void>;
  start(node: string): Promise<void>;
  /** Suspends the node's process, or resumes it. */
  setPaused(node: string, isPaused: boolean): Promise<void>;
  /** Left out in the lab. */
  readonly operator?: Operator;
}
