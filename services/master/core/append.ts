/**
 * Defines a client's append requests and every outcome that they can have. The HTTP and AMQP adapters build
 * the requests, and admission/admission.ts decides them. An outcome is a value and is not thrown, even if it
 * is a failure.
 *
 * The body of a bulk append has one entry or check on each *line*, so outcomes name entries by line number.
 */

import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { ResumeToken } from '#protocol/resume-token';
import type { WriteConcern } from '#protocol/write-concern';
import type { MemberStatus } from './members/failure-detector';

/** A request to append one entry. */
export interface AppendRequest extends NewEntry, AppendParams {}

/** The parameters of an append, apart from its entries. */
export interface AppendParams {
  readonly writeConcern: WriteConcern;
  /** How long the client waits for its write concern, in milliseconds. Null means no limit. */
  readonly timeoutMs: number | null;
  /**
   * The seq that the log's last entry must have, or 0 to require a log without entries. If it is null or
   * absent, the append has no such condition.
   */
  readonly expectedSeq?: number | null;
  /** The request's `X-Request-Id`, which is shown in the history of the entry. */
  readonly requestId?: string;
  readonly order?: RequestOrder | undefined;
  /**
   * Resume tokens of entries that the client has based this append on. The append is refused if the log lacks
   * one of those entries, as it may after a failover or a restore (admission/history.ts).
   */
  readonly holds?: readonly ResumeToken[] | undefined;
  /** The checks of an atomic bulk append, in the order of their lines. */
  readonly checks?: readonly Check[] | undefined;
  /** If this is set, the append is rejected unless it repeats entries that are in the log. */
  readonly loneSurrogates?: readonly LoneSurrogate[] | undefined;
}

/** A text that is not valid Unicode (appends/lone-surrogates.ts). */
export interface LoneSurrogate {
  /** The number of the entry in its append, from 1. */
  readonly line: number;
  /** The field that holds the text: `message`, or `headers.` and a name. */
  readonly path: string;
}

/** A condition on the version of a stream. It is a line of an atomic append, but writes no entry. */
export interface Check {
  readonly stream: string;
  /** The version that the stream must have after the earlier entries of this append, or 0 for no entry. */
  readonly expectedVersion: number;
  /** The number of entries that precede the check in its append. */
  readonly at: number;
  /** The check's line number in the request, from 1. */
  readonly line: number;
}

/** The last version that an append gave each stream that it wrote. */
export type StreamVersions = ReadonlyMap<string, number>;

/**
 * The position of a request among the requests of its producer. It lets the master keep overlapping requests
 * in order (admission/producers.ts).
 */
export interface RequestOrder {
  readonly producer: string;
  /** The number of the request. It starts at 1 and rises with each request, including retries. */
  readonly request: number;
  /** The number of the request that must be accepted first, or 0 if there is none. */
  readonly after: number;
  /** If a line of this request is not appended, no later line may be appended either. */
  readonly isFailStop: boolean;
  /** Set if the request is split over several turns of the event loop, and this part is not the first. */
  readonly isContinued?: true;
  /** Set if the adapter has rejected a line of this request. The core never sees that line. */
  readonly hasInvalidLine?: true;
  /** The producer's previous entry, which must still be in the log, or null if the producer names none. */
  readonly follows: { readonly seq: number; readonly epoch: number } | null;
}

/** A secondary that is not Healthy. */
export interface MissingNode {
  readonly id: string;
  readonly status: MemberStatus;
  /** The time since the node's last message, in whole milliseconds, or null if it was never heard. */
  readonly lastSeenMs: number | null;
  /** Set if the node has announced a graceful shutdown. */
  readonly left?: true;
}

/** The reason why an append was refused. Clients see it as the name of the problem. */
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

/** The reason why the wait for an appended entry ended before its write concern was met. */
export type Unresolved = 'write-concern-timeout' | 'shutting-down' | 'deposed' | 'trimmed';

/** The outcome of an append whose condition failed (admission/conditions.ts). Nothing was appended. */
export type UnmetCondition = (
  | {
      readonly outcome: 'wrong-expected-seq';
      /** The seq of the log's last entry, which readers may not see yet, or 0 if there is none. */
      readonly head: number;
    }
  | {
      readonly outcome: 'wrong-expected-version';
      readonly stream: string;
      /** The version that `line` should have expected. It counts the earlier lines of the append. */
      readonly version: number;
      /** The seq of the stream's last entry in the log, or 0 if there is none. */
      readonly seq: number;
      /** The number, from 1, of the first entry whose condition failed. */
      readonly line: number;
      /** Set if the failed condition is a `Check`. `line` is then the line of that check. */
      readonly isCheck?: true;
    }
  /** An entry stores a consumer's position that is above the committed seq. */
  | { readonly outcome: 'position-ahead'; readonly commit: number }
) & {
  /** Set if an earlier attempt may have stored the entries (see `Refused.stored`). */
  readonly stored?: 'unknown';
};

const UNMET_CONDITIONS: Readonly<Record<UnmetCondition['outcome'], true>> = {
  'wrong-expected-seq': true,
  'wrong-expected-version': true,
  'position-ahead': true,
};

export function isUnmetCondition(ended: { readonly outcome: string }): ended is UnmetCondition {
  return ended.outcome in UNMET_CONDITIONS;
}

/** The master does not accept the request in its present state. Nothing was appended. */
export interface Refused {
  readonly outcome: 'refused';
  readonly problem: Refusal;
  /** A text for people, which gives the reason and says what would end the refusal. */
  readonly detail: string;
  readonly retryAfterS: number;
  readonly quorum: { readonly required: number; readonly alive: number };
  readonly missing: readonly MissingNode[];
  /**
   * Set if an earlier attempt may have stored the entry: its id was in this node's log, or another node may
   * be the master. If the field is absent, the entry is in no log.
   */
  readonly stored?: 'unknown';
}

/** The seqs of the first and the last entry of an append. */
interface Seqs {
  readonly first: number;
  readonly seq: number;
}

/** The entries that a client waited for. */
interface Awaited extends Seqs {
  /** All entries were already in the log when the request arrived, as after a retry. */
  readonly repeated: boolean;
  readonly w: number;
  /** The nodes that are known to hold all the entries. */
  readonly acks: readonly string[];
}

/**
 * The outcome of an append, or of a later wait for a write concern. `id` is the id of the last entry, and
 * `lines` number the append's entries from 1. Every outcome other than `acknowledged`, `unresolved` and
 * `trimmed` means that this attempt appended nothing.
 */
export type Outcome =
  /** The write concern is met. `versions` is absent if there are none, or if some are no longer known. */
  | ({ readonly outcome: 'acknowledged'; readonly versions?: StreamVersions } & Awaited)
  /** The entries were appended, but the wait ended before the write concern was met. */
  | ({
      readonly outcome: 'unresolved';
      readonly problem: Unresolved;
      readonly id: string;
      readonly stored: true | 'unknown';
    } & Awaited)
  /**
   * An earlier attempt appended all the entries, and they have been trimmed since. `compared` is true if
   * their texts are known to match, and false if nothing was kept to compare some of them with.
   */
  | ({ readonly outcome: 'trimmed'; readonly id: string; readonly compared: boolean } & Seqs)
  | Refused
  | UnmetCondition
  /** `w` exceeds the number of nodes. `stored` is set if an earlier attempt appended the entries. */
  | { readonly outcome: 'unsatisfiable'; readonly w: number; readonly nodes: number; readonly stored?: true }
  | ({ readonly outcome: 'id-conflict' } & IdConflict)
  /** These lines have ids that look like generated ids, but this log has not generated them. */
  | { readonly outcome: 'id-reserved'; readonly lines: readonly number[] }
  /**
   * The ids of these lines are in the log, but the ids of the other lines were not found. `idsFrom` is set if
   * some of those other lines may have been appended too, and their ids have expired. It is the seq of the
   * oldest entry whose id is still remembered.
   */
  | { readonly outcome: 'ids-known'; readonly lines: readonly number[]; readonly idsFrom?: number }
  /** Each of these entries is too large for a message of `bytesMax` bytes, which is the broker's limit. */
  | { readonly outcome: 'too-large'; readonly lines: readonly number[]; readonly bytesMax: number }
  | { readonly outcome: 'lone-surrogate'; readonly found: readonly LoneSurrogate[] }
  /** The entries and checks name more than `UNIT_STREAMS_MAX` streams. */
  | { readonly outcome: 'too-many-streams' };

/**
 * The ids of these lines already belong to entries with other content, or are reserved. `seq` is the log's
 * entry for the first line whose id belongs to other content.
 */
export interface IdConflict {
  readonly lines: readonly number[];
  readonly seq: number;
  /**
   * Set if one of those entries was erased or trimmed. A retry with a new id could then bring an erased
   * message back.
   */
  readonly removed?: true;
  /**
   * Set if the append looks like a retry of the entries in this range of seqs. Each line either matches its
   * entry, or has the id, stream and type of an erased entry, whose message cannot be compared.
   */
  readonly erased?: { readonly first: number; readonly last: number };
}

export type OutcomeOf<Name extends Outcome['outcome']> = Extract<Outcome, { readonly outcome: Name }>;

/** An outcome that is reported to the client as an error. */
export type Failure = Exclude<Outcome, { readonly outcome: 'acknowledged' | 'trimmed' }>;

/** A request to wait until the existing entry `seq` meets a stronger write concern. */
export interface ConcernRequest extends Pick<AppendRequest, 'writeConcern' | 'timeoutMs'> {
  readonly seq: number;
}

/** The first entries of a large append, which earlier steps have already encoded (admission/draft.ts). */
export interface Encoded {
  readonly records: readonly LogRecord[];
  /** The records whose id the client chose, by that id. */
  readonly byId: Map<string, LogRecord>;
}

/**
 * Consecutive units of one request that have the same parameters. A unit is appended whole or not at all, and
 * has one outcome. Many single-entry units can share one `UnitRun`, which saves an object and an event for
 * each.
 */
export interface UnitRun extends AppendParams {
  /** The number of the run's first unit in the request, from 0. */
  readonly at: number;
  /** The entries of the run. There is at least one. */
  readonly entries: readonly NewEntry[];
  /** If true, the entries form one unit and no id occurs twice. If false, each entry is a unit. */
  readonly isBulk: boolean;
}

/** Receives the outcomes of the units of one request. */
export interface UnitListener {
  /** Reports the outcome of `count` units, starting at `at`. Each unit is reported once, in any order. */
  onOutcome(at: number, count: number, outcome: Outcome): void;
  /** Reports an error that leaves the outcome of some units unknown. */
  failed(error: unknown): void;
}
