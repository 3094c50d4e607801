/**
 * Defines the requests of clients and every outcome they can have. Outcomes are values: none of
 * them is thrown.
 */

import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { ResumeToken } from '#protocol/resume-token';
import type { WriteConcern } from '#protocol/write-concern';
import type { MemberStatus } from './members/failure-detector';

/** A client asks for one new entry. */
export interface AppendRequest extends NewEntry, AppendParams {}

/** What an append asks for, besides its entries. */
export interface AppendParams {
  readonly writeConcern: WriteConcern;
  /** Null: the client waits without a bound. */
  readonly timeoutMs: number | null;
  /** Append only if the last entry has this seq, 0 for no entry. Null or left out: in any case. */
  readonly expectedSeq?: number | null;
  /** X-Request-Id of the request, for the history of the entry. */
  readonly requestId?: string;
  readonly order?: RequestOrder | undefined;
  /** Append only if the log holds all of these. */
  readonly holds?: readonly ResumeToken[] | undefined;
  /** Of an atomic bulk append, in the order of their lines. */
  readonly checks?: readonly Check[] | undefined;
}

/** A condition on a stream that writes nothing to it. */
export interface Check {
  readonly stream: string;
  /** Counting the entries before it; 0: never written. */
  readonly expectedVersion: number;
  /** Number of entries before it in its append. */
  readonly at: number;
  /** In its request, from 1. */
  readonly line: number;
}

/** The last version that an append gave each stream that it wrote. */
export type StreamVersions = ReadonlyMap<string, number>;

/** The position of a request among those of its producer (admission/producers.ts). */
export interface RequestOrder {
  readonly producer: string;
  /** From 1, and higher for each request, also for a retry. */
  readonly request: number;
  /** The request that has to be accepted first; 0: none. */
  readonly after: number;
  /** No line is appended behind one that this request did not append. */
  readonly isFailStop: boolean;
  /** Earlier lines of this request were decided in an earlier turn. Left out: none were. */
  readonly isContinued?: true;
  /** The adapter refused a line of this request, which the core never sees. Left out: none. */
  readonly hasInvalidLine?: true;
  /** An entry that has to be in the log still; null: none. */
  readonly follows: { readonly seq: number; readonly epoch: number } | null;
}

/** A secondary that is not Healthy. */
export interface MissingNode {
  readonly id: string;
  readonly status: MemberStatus;
  /** Whole milliseconds since its last message; null: never heard. */
  readonly lastSeenMs: number | null;
  /** It has announced its stop; left out: it has not. */
  readonly left?: true;
}

/** Why an append was refused; clients see it as the problem's name. */
export type Refusal =
  | 'no-quorum'
  | 'recovering'
  | 'another-log'
  | 'standby'
  | 'overloaded'
  | 'ids-pending'
  | 'out-of-order'
  | 'predecessor-lost'
  | 'other-history'
  | 'storage'
  | 'lost'
  | 'shutting-down'
  | 'deposed';

/** Why nobody waits any more for the write concern of an entry that is in the log. */
export type Unresolved = 'write-concern-timeout' | 'shutting-down' | 'deposed' | 'trimmed';

/** The log is not as the append requires (admission/conditions.ts): nothing was appended. */
export type UnmetCondition = (
  | { readonly outcome: 'not-upgraded' }
  | {
      readonly outcome: 'wrong-expected-seq';
      /** Seq of the last entry, which readers may not see yet; 0: none. */
      readonly head: number;
    }
  | {
      readonly outcome: 'wrong-expected-version';
      readonly stream: string;
      /** The version that `line` had to expect, counting earlier lines. */
      readonly version: number;
      /** Seq of the stream's last entry in the log; 0: none. */
      readonly seq: number;
      /** The first entry of the append whose condition failed, from 1. */
      readonly line: number;
      /** A check failed, and `line` is that of the `Check`. */
      readonly isCheck?: true;
    }
  | { readonly outcome: 'position-ahead'; readonly commit: number }
) & {
  /** As for `refused`. */
  readonly stored?: 'unknown';
};

const UNMET_CONDITIONS: Readonly<Record<UnmetCondition['outcome'], true>> = {
  'not-upgraded': true,
  'wrong-expected-seq': true,
  'wrong-expected-version': true,
  'position-ahead': true,
};

export function isUnmetCondition(ended: { readonly outcome: string }): ended is UnmetCondition {
  return ended.outcome in UNMET_CONDITIONS;
}

/** Nothing was appended. */
export interface Refused {
  readonly outcome: 'refused';
  readonly problem: Refusal;
  /** Sentences for people: the reason, and what would end it. */
  readonly detail: string;
  readonly retryAfterS: number;
  readonly quorum: { readonly required: number; readonly alive: number };
  readonly missing: readonly MissingNode[];
  /**
   * An earlier attempt may have stored the entry: its id was in this node's log, or another
   * node may be the master. Left out: the entry is in no log.
   */
  readonly stored?: 'unknown';
}

/** Seqs of the first and the last entry of an append. */
interface Seqs {
  readonly first: number;
  readonly seq: number;
}

/** The entries that a client waited for. */
interface Awaited extends Seqs {
  /** All of them were in the log when the client asked for them. */
  readonly repeated: boolean;
  readonly w: number;
  /** Nodes known to hold all of them. */
  readonly acks: readonly string[];
}

/**
 * How an append of one or more entries ends, or a wait for a write concern. `id` is that of the last
 * entry, and `lines` count the append's entries from 1. An outcome without `Seqs` appended nothing.
 */
export type Outcome =
  /** `versions` is left out if there are none, or some are known no longer. */
  | ({ readonly outcome: 'acknowledged'; readonly versions?: StreamVersions } & Awaited)
  /** The write concern was not met in time. */
  | ({
      readonly outcome: 'unresolved';
      readonly problem: Unresolved;
      readonly id: string;
      readonly stored: true | 'unknown';
    } & Awaited)
  /**
   * All entries were appended before, and trimmed since. `compared`: the texts are the same; false:
   * nothing was kept to compare some of them with.
   */
  | ({ readonly outcome: 'trimmed'; readonly id: string; readonly compared: boolean } & Seqs)
  | Refused
  | UnmetCondition
  /** `stored`: an earlier attempt appended the entries. */
  | { readonly outcome: 'unsatisfiable'; readonly w: number; readonly nodes: number; readonly stored?: true }
  | ({ readonly outcome: 'id-conflict' } & IdConflict)
  /** Ids of the generated form that this log has not given. */
  | { readonly outcome: 'id-reserved'; readonly lines: readonly number[] }
  /** Only these ids are known. `idsFrom`: ids below this seq have expired, maybe the others too. */
  | { readonly outcome: 'ids-known'; readonly lines: readonly number[]; readonly idsFrom?: number }
  /** No message of `bytesMax` bytes, which the broker takes, could carry these entries. */
  | { readonly outcome: 'too-large'; readonly lines: readonly number[]; readonly bytesMax: number }
  /** The entries and checks name more than `UNIT_STREAMS_MAX` streams. */
  | { readonly outcome: 'too-many-streams' };

/** The ids of these lines belong to other messages, the first to the entry `seq`. */
export interface IdConflict {
  readonly lines: readonly number[];
  readonly seq: number;
  /** One of those entries was erased or trimmed. A new id could bring an erased message back. */
  readonly removed?: true;
  /** The append repeats the entries with these seqs, but for what was erased. */
  readonly erased?: { readonly first: number; readonly last: number };
}

export type OutcomeOf<Name extends Outcome['outcome']> = Extract<Outcome, { readonly outcome: Name }>;

/** An outcome that clients get as a problem. */
export type Failure = Exclude<Outcome, { readonly outcome: 'acknowledged' | 'trimmed' }>;

/** A client asks later for a stronger write concern of the entry `seq`. */
export interface ConcernRequest extends Pick<AppendRequest, 'writeConcern' | 'timeoutMs'> {
  readonly seq: number;
}

/** The first entries of an append, encoded in earlier steps (admission/draft.ts). */
export interface Encoded {
  readonly records: readonly LogRecord[];
  /** Those whose id the client chose. */
  readonly byId: Map<string, LogRecord>;
}

/**
 * Consecutive units of a request, with equal parameters. A unit is appended whole or not at all, and has one
 * outcome. Units of one entry share a run so that they cost no object and no event each.
 */
export interface UnitRun extends AppendParams {
  /** Number of its first unit in the request, from 0. */
  readonly at: number;
  /** At least one. */
  readonly entries: readonly NewEntry[];
  /** The entries are one unit, and no id is given twice. False: each entry is a unit. */
  readonly isBulk: boolean;
}

/** Learns how the units of one request end. */
export interface UnitListener {
  /** The units `at` … `at + count - 1` have ended so. Called once for each unit, in any order. */
  onOutcome(at: number, count: number, outcome: Outcome): void;
  /** What became of some units cannot be told. */
  failed(error: unknown): void;
}
