/**
 * Defines the events that go into the master's machine and the effects that come out. Completion is
 * an event: an effect counts as done only once its completion is reported.
 */

import type { NewEntry } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import type { Dropped } from '#protocol/log/drops';
import type { OutlineView } from '#protocol/log/outline';
import type { BatchHeader, FetchEffect, LogEffect } from '#protocol/log/replica-log';
import type { LogRecord } from '#protocol/record';
import type { ResumeToken } from '#protocol/resume-token';
import type { ControlMessage, WireMessage } from '#protocol/wire/messages';
import type { WriteConcern } from '#protocol/write-concern';
import type { Check, Outcome, Refused, RequestOrder } from './append';
import type { ForcePlan } from './election/force';
import type { Publish } from './leadership/publish-window';

/** A client appends entries. */
export interface Append {
  readonly type: 'append';
  /** Number of the request, unique in this process. */
  readonly request: number;
  /** At least one; all of them are appended, or none. */
  readonly entries: readonly NewEntry[];
  /** The master's time, ISO 8601 in UTC. */
  readonly ts: string;
  readonly writeConcern: WriteConcern;
  /** As in `AppendRequest`. Not together with `separate`. */
  readonly expectedSeq?: number | null;
  /** As in `AppendRequest`. Only the timing of a batch depends on it. */
  readonly requestId?: string | undefined;
  readonly order?: RequestOrder | undefined;
  /** As in `AppendRequest`. */
  readonly holds?: readonly ResumeToken[] | undefined;
  /** As in `AppendRequest`. Not together with `separate`. */
  readonly checks?: readonly Check[] | undefined;
  /**
   * The group stays open until a `flush`, which the driver promises for the end of its turn. Left
   * out: the group may go to the store at once.
   */
  readonly deferFlush?: boolean;
  /**
   * Each entry is an append of its own. The core takes as many as end alike, at least one, and says
   * `took` if those are not all. Left out: the entries are one append.
   */
  readonly separate?: boolean;
}

/** An operator removes a member for good, or admits a node, which may be a removed one. */
export interface ChangeMember {
  readonly type: 'remove' | 'admit';
  readonly request: number;
  readonly node: string;
}

/** A client asks for a stronger write concern of the entry `seq`, which is in the log. */
export interface Await {
  readonly type: 'await';
  readonly request: number;
  readonly seq: number;
  readonly writeConcern: WriteConcern;
}

/** A client wants a linearizable read (Raft: ReadIndex). */
export interface BeginRead {
  readonly type: 'readIndex';
  readonly request: number;
}

/** How entries are given up. */
export interface TrimWay {
  /** Their bytes leave the disks too. A recorded trim is answered when they have. */
  readonly purge?: boolean | undefined;
  /** Only the trim point moves, so the log does not grow. It is answered at once. */
  readonly isUnrecorded?: boolean | undefined;
  /** The highest seq among them that may be input. Left out: the last. */
  readonly lastInput?: number | undefined;
}

/** An operator, or the retention settings, give up the entries below `before`. */
export interface TrimLog extends TrimWay {
  readonly type: 'trim';
  readonly request: number;
  /** Seq, 1 or more. */
  readonly before: number;
  /** Seq up to which the committed stream has the log; 0: not known. Left out: there is no stream. */
  readonly published?: number | undefined;
}

/** An operator upgrades the log to format 3. */
export interface UpgradeLog {
  readonly type: 'upgrade';
  readonly request: number;
}

/** The client's timeout has passed, or the client has disconnected. */
export interface GiveUp {
  readonly type: 'giveUp';
  readonly request: number;
  readonly why: 'timeout' | 'gone';
}

/** The records that `load` asked for, as far as the store has them; null: the read failed. */
export interface Loaded {
  readonly type: 'loaded';
  readonly request: number;
  readonly records: readonly LogRecord[] | null;
}

/** A wire message has arrived. */
export interface Received {
  readonly type: 'wire';
  readonly message: WireMessage;
  readonly replyTo: string | null;
  /** It came through the lock's queue, so later messages in the reply queue may have overtaken it. */
  readonly mayBeOvertaken?: boolean;
}

/** An event of the master's machine. */
export type MasterEvent =
  | Append
  /** The end of a turn with appends: their group may go to the store. */
  | { readonly type: 'flush' }
  | Await
  | BeginRead
  | Loaded
  | GiveUp
  /** `checksum`: running CRC-32 of the store at the end of the group. */
  | { readonly type: 'stored'; readonly generation: number; readonly checksum: number }
  | { readonly type: 'storeFailed'; readonly generation: number; readonly fatal: boolean; readonly what: string }
  | { readonly type: 'hardStateSaved'; readonly hardState: HardState }
  | Dropped
  /** A snapshot is here and intact. `outline`: of the records that it stands for. */
  | { readonly type: 'snapshotTaken'; readonly outline: OutlineView }
  /**
   * The lock is held and the topology is declared. `reign` is a fresh random id for the epoch of a campaign.
   * `freshBroker`: the broker knows of no log.
   */
  | { readonly type: 'up'; readonly freshBroker: boolean; readonly reign: string }
  /**
   * The control connection of a promotable node is up, or down. It carries all wire messages except
   * batches, and is up whenever the lock is held. `reign` as in `up`.
   */
  | { readonly type: 'controlUp'; readonly reign: string }
  | { readonly type: 'controlDown' }
  /** The broker has confirmed `declare`. */
  | { readonly type: 'declared' }
  | { readonly type: 'down' }
  /** Another process has the lock. */
  | { readonly type: 'locked' }
  /** The broker's answer to `confirmLock`: this process has the lock. What it had delivered by then has come, too. */
  | { readonly type: 'lockConfirmed'; readonly round?: number | undefined }
  | { readonly type: 'blocked'; readonly blocked: boolean }
  /** Bytes of the largest message that the broker takes. */
  | { readonly type: 'messageLimit'; readonly bytesMax: number }
  /** Why the broker gives this node no session, in its words; null: it does. */
  | { readonly type: 'brokerTrouble'; readonly reason: string | null }
  | { readonly type: 'confirmed'; readonly publish: number }
  /** Some queue has refused the batch; the others have it. */
  | { readonly type: 'nacked'; readonly publish: number }
  | { readonly type: 'unconfirmed'; readonly publish: number; readonly random: number }
  | Received
  /** Large requests have begun, or the last has ended. */
  | { readonly type: 'busy'; readonly isBusy: boolean }
  /** Time has passed. `reign` as in `up`; `random` in [0, 1); `syncs`: how many the store has completed. */
  | { readonly type: 'tick'; readonly reign: string; readonly random: number; readonly syncs?: number }
  | ChangeMember
  | TrimLog
  | UpgradeLog
  /**
   * An operator forces a configuration (`best`), or a log where there is none (`new`). `at`: the time, in
   * ISO 8601.
   */
  | {
      readonly type: 'force';
      readonly request: number;
      readonly begin: 'best' | 'new';
      /** Id of the only plan that may be carried out; left out: any. */
      readonly approved?: string | undefined;
      readonly at: string;
    }
  /** Hand the leadership over to this node; null: to the most up-to-date one. */
  | { readonly type: 'transfer'; readonly request: number; readonly to: string | null }
  /** The process stops, or (`deposed`) this node is no master any more and goes on as a secondary. */
  | { readonly type: 'shutdown'; readonly why?: 'deposed' };

export type EventOf<Type extends MasterEvent['type']> = Extract<MasterEvent, { readonly type: Type }>;

/** The answer to an append, or to a wait for a write concern. */
export type AppendAnswer =
  | Outcome
  /** Nothing was appended: the store cannot tell whether an id is known, its text, or a stream's version. */
  | { readonly outcome: 'unreadable' }
  /** The log has no such entry: the seq is above the head. */
  | { readonly outcome: 'no-such-entry' };

/** The answer to a linearizable read. */
export type ReadIndex =
  /**
   * This node led the log when the read began. The read has to show the entries up to the seq
   * `head`, once they are committed, and may show more committed entries.
   */
  | { readonly outcome: 'confirmed'; readonly head: number }
  /** This node does not lead, or could not confirm that it does. */
  | Refused;

/** How an operator's change of the members ends. */
export type MemberChange =
  /** The configuration with the change is committed; `isNew` is false if nothing had to change. */
  | { readonly outcome: 'done'; readonly isNew: boolean }
  /** There is no such member. */
  | { readonly outcome: 'unknown' }
  /** The node is the master itself, which is not a member. */
  | { readonly outcome: 'own-node' }
  /** The opposite change was requested before this one was committed. */
  | { readonly outcome: 'superseded' }
  | Refused;

/** How a request to trim the log ends. */
export type Trim =
  /** Readers see the log from the seq `first` on, which may be higher than was asked for. */
  | { readonly outcome: 'done'; readonly first: number }
  /** As `done`, but these nodes have not confirmed the purge. They purge once they can. */
  | { readonly outcome: 'not-purged'; readonly first: number; readonly nodes: readonly string[] }
  /** Entries below the seq are not committed yet: those up to `commit` are. */
  | { readonly outcome: 'not-committed'; readonly commit: number }
  /** With COMMITTED_STREAM: it has the entries up to this seq, and its readers take them one by one. */
  | { readonly outcome: 'not-published'; readonly published: number }
  /** With QUORUM_APPEND=false two masters may lead, and committed entries may be lost. */
  | { readonly outcome: 'without-quorum' }
  /** Nodes that may be unable to follow: in memory, of an older release, or not heard yet. */
  | { readonly outcome: 'not-known'; readonly nodes: readonly string[] }
  | Refused;

/** How a request to upgrade the log ends. */
export type Upgrade =
  /** The format record is committed. */
  | { readonly outcome: 'done' }
  /** Members that run an older release, or were not heard yet. */
  | { readonly outcome: 'not-known'; readonly nodes: readonly string[] }
  | Refused;

/** How a planned change of master ends. */
export type Transfer =
  /** The successor holds everything: this node must end its leadership now. */
  | { readonly outcome: 'ready'; readonly to: string }
  /** No node can take over, or not this one. `detail`: sentences that say why. */
  | { readonly outcome: 'impossible'; readonly detail: string }
  | Refused;

/** The reply to each kind of request that is not an append. */
export interface Replies {
  readonly readIndex: ReadIndex;
  readonly memberChange: MemberChange;
  /** A plan that is `ready` takes effect now. */
  readonly force: ForcePlan;
  readonly trim: Trim;
  readonly upgrade: Upgrade;
  readonly transfer: Transfer;
}

/** The effect that ends such a request. */
export type Reply<Kind extends keyof Replies = keyof Replies> = {
  [To in Kind]: { readonly do: 'reply'; readonly to: To; readonly request: number; readonly reply: Replies[To] };
}[Kind];

/** An answer from this log that holds only if no other master has been elected (read-rounds.ts). */
export interface Read {
  readonly result: Extract<MasterEffect, { do: 'answer' }> | Reply<'readIndex' | 'memberChange' | 'trim'>;
  /** When it began. */
  readonly since: number;
  /** Of a producer's append. A retry could follow its later appends, so it waits as long as its client. */
  readonly isOrdered?: boolean;
  /** Of an append: what a refusal in place of the result says of earlier attempts. */
  readonly fate?: Pick<Refused, 'stored'>;
}

/** An effect that the master's machine asks its driver for. */
export type MasterEffect =
  | LogEffect
  | FetchEffect
  | { readonly do: 'saveHardState'; readonly hardState: HardState }
  /** A log has been bootstrapped: declare the entries exchange and the members' queues. */
  | { readonly do: 'declare' }
  | { readonly do: 'publish'; readonly publish: Publish; readonly header: BatchHeader }
  | { readonly do: 'broadcast'; readonly message: ControlMessage }
  /**
   * Release the lock for a while, so that another master can try to be elected. `isOutnumbered`: members
   * hold another log, and the lock is for a node of theirs.
   */
  | { readonly do: 'yield'; readonly isOutnumbered: boolean }
  /** Ask the broker whether this process still has the lock; `lockConfirmed` reports that it has, with this `round`. */
  | { readonly do: 'confirmLock'; readonly round?: number }
  | { readonly do: 'answer'; readonly request: number; readonly answer: AppendAnswer }
  /** Asks for a `flush` after this time, which is shorter than a tick. Replaces an earlier request. */
  | { readonly do: 'wake'; readonly afterMs: number }
  /** A `separate` append stands for its first `count` entries only. In its first step, before any answer. */
  | { readonly do: 'took'; readonly request: number; readonly count: number }
  /** Read these records of the log for a request; `loaded` reports them. */
  | { readonly do: 'load'; readonly request: number; readonly indexes: readonly number[] }
  | Reply
  | { readonly do: 'ensureMember'; readonly node: string }
  /** The configuration without the node is committed: delete its queue. */
  | { readonly do: 'removeMember'; readonly node: string }
  /** This store came back with less than it had acknowledged: give it a new id and restart. */
  | { readonly do: 'renewStore' }
  /** The store is broken: the process has to stop. */
  | { readonly do: 'halt'; readonly why: string };

/** One step of the machine: its time in milliseconds and its effects. */
export interface Step {
  readonly now: number;
  readonly out: MasterEffect[];
}
