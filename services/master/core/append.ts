/**
 * Defines the requests of clients and every outcome they can have. Outcomes are values: none of
 * them is thrown.
 */

import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { WriteConcern } from '#protocol/write-concern';
import type { MemberStatus } from './members/failure-detector';

/** A client asks for one new entry. */
export interface AppendRequest extends NewEntry, AppendTerms {}

/** What an append asks for, besides its entries. */
export interface AppendTerms {
  readonly writeConcern: WriteConcern;
  /** Null: the client waits without a bound. */
  readonly timeoutMs: number | null;
  /** Append only if the last entry has this seq, 0 for no entry. Null or left out: in any case. */
  readonly expectedSeq?: number | null;
  /** X-Request-Id of the request, for the history of the entry. */
  readonly requestId?: string;
  readonly order?: RequestOrder | undefined;
}

/** The place of a request among those of its producer (admission/producers.ts). */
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
  | 'out-of-order'
  | 'predecessor-lost'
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

/** How an append ends. */
export type AppendOutcome =
  | {
      readonly outcome: 'acknowledged';
      /** The same id and message were appended before. */
      readonly repeated: boolean;
      readonly seq: number;
      /** The entry as JSON in UTF-8. */
      readonly entry: Uint8Array;
      readonly w: number;
      /** Nodes known to hold the entry. */
      readonly acks: readonly string[];
    }
  /** The same id was appended before, and the entry was trimmed since. */
  | {
      readonly outcome: 'trimmed';
      readonly seq: number;
      readonly id: string;
      /** It had the same message; false: nothing was kept to compare it with. */
      readonly compared: boolean;
    }
  /** `stored`: an earlier attempt appended the entry. */
  | { readonly outcome: 'unsatisfiable'; readonly w: number; readonly nodes: number; readonly stored?: true }
  | { readonly outcome: 'id-conflict'; readonly seq: number }
  /** An id of the generated form that this log has not given. */
  | { readonly outcome: 'id-reserved' }
  | UnmetCondition
  /** Nothing was appended: no message of `bytesMax` bytes, which the broker takes, could carry it. */
  | { readonly outcome: 'too-large'; readonly bytesMax: number }
  | {
      /** Nothing was appended. */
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
  | {
      /** The entry has a seq, but its write concern was not met in time. */
      readonly outcome: 'unresolved';
      readonly problem: Unresolved;
      readonly seq: number;
      readonly id: string;
      readonly w: number;
      readonly acks: readonly string[];
      readonly stored: true | 'unknown';
    };

/** A client asks later for a stronger write concern of the entry `seq`. */
export interface ConcernRequest extends Pick<AppendRequest, 'writeConcern' | 'timeoutMs'> {
  readonly seq: number;
}

/** How a concern request ends. */
export type ConcernOutcome =
  | Extract<AppendOutcome, { outcome: 'unsatisfiable' | 'refused' | 'unresolved' }>
  | { readonly outcome: 'acknowledged'; readonly seq: number; readonly w: number; readonly acks: readonly string[] };

/** A client asks for several new entries: all of them are appended, or none. */
export interface BulkRequest extends AppendTerms {
  /** At least one; no id twice. */
  readonly entries: readonly NewEntry[];
}

/** The first entries of an append, encoded in earlier steps (admission/draft.ts). */
export interface Encoded {
  readonly records: readonly LogRecord[];
  /** Those whose id the client chose. */
  readonly byId: Map<string, LogRecord>;
}

/** Some ids of a bulk append are known and some are not: nothing was appended. */
export interface IdsKnown {
  readonly outcome: 'ids-known';
  /** Of the known ones, from 1. */
  readonly lines: readonly number[];
  /** Other lines may have been appended too, below this seq, where ids have expired. Left out: they are new. */
  readonly idsFrom?: number;
}

/** How a bulk append ends. */
export type BulkOutcome =
  | Extract<AppendOutcome, { outcome: 'unsatisfiable' | 'refused' }>
  | UnmetCondition
  | { readonly outcome: 'too-many-streams' }
  | {
      readonly outcome: 'acknowledged';
      /** All entries were appended before, with the same ids and messages. */
      readonly repeated: boolean;
      /** Seqs of the first and the last entry. */
      readonly first: number;
      readonly last: number;
      readonly count: number;
      readonly w: number;
      /** Nodes known to hold all of the entries. */
      readonly acks: readonly string[];
    }
  /** All entries were appended before, and trimmed since. */
  | {
      readonly outcome: 'trimmed';
      readonly first: number;
      readonly last: number;
      readonly count: number;
      readonly compared: boolean;
    }
  /** As for a single entry; lines, from 1, of those that are too large. */
  | { readonly outcome: 'too-large'; readonly lines: readonly number[]; readonly bytesMax: number }
  | IdsKnown
  /** Ids that are known with another message: their lines, from 1. */
  | { readonly outcome: 'ids-conflict'; readonly lines: readonly number[] }
  | {
      readonly outcome: 'unresolved';
      readonly problem: Unresolved;
      readonly first: number;
      readonly last: number;
      readonly count: number;
      readonly w: number;
      readonly acks: readonly string[];
      readonly stored: true | 'unknown';
    };

/**
 * Consecutive lines of a request in which each line is an append of its own. They have one write
 * concern and one timeout, and either all have a client's id or none has.
 */
export interface Section extends BulkRequest {
  /** Number of the first line in its request, from 0; empty lines do not count. */
  readonly at: number;
}

/** How lines of a section end. Of several lines, `seq` and `id` are those of the last one. */
export type SectionOutcome =
  | Omit<Extract<AppendOutcome, { outcome: 'acknowledged' }>, 'entry'>
  | Exclude<AppendOutcome, { outcome: 'acknowledged' }>;

/** Learns how the lines of one request end. */
export interface LineListener {
  /** The lines `at` … `at + count - 1` have ended so. Called once for each line, in any order. */
  told(at: number, count: number, outcome: SectionOutcome): void;
  /** What became of some lines cannot be told. */
  failed(error: unknown): void;
}
