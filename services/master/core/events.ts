/**
 * Defines the events that go into the master's state machine (master.ts) and the effects that come out. The
 * driver (services/master/driver.ts) performs the effects. If the machine depends on the completion of an
 * effect, it waits for an event that reports it: for example, `stored` follows `store`.
 *
 * An event from a client or an operator has a `request` number, which the effect that answers it repeats.
 */

import type { NewEntry } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import type { Dropped } from '#protocol/log/drops';
import type { OutlineView } from '#protocol/log/outline';
import type { BatchHeader, FetchEffect, LogEffect } from '#protocol/log/replica-log';
import type { EraseControl, LogRecord } from '#protocol/record';
import type { ResumeToken } from '#protocol/resume-token';
import type { ControlMessage, WireMessage } from '#protocol/wire/messages';
import type { WriteConcern } from '#protocol/write-concern';
import type { Check, LoneSurrogate, Outcome, Refused, RequestOrder } from './append';
import type { ForcePlan } from './election/force';
import type { Publish } from './leadership/publish-window';

/** A client appends entries. */
export interface Append {
  readonly type: 'append';
  /** The number of the request, which is unique in this process. */
  readonly request: number;
  /** The entries, of which there is at least one. They are appended atomically, unless `separate` is set. */
  readonly entries: readonly NewEntry[];
  /**
   * The master's time, in ISO 8601 and UTC. It becomes the `ts` of the entries, unless the last entry's `ts`
   * is repeated (timestamps.ts).
   */
  readonly ts: string;
  readonly writeConcern: WriteConcern;
  /** The seq that the log's last entry must have (`AppendParams`). It cannot be combined with `separate`. */
  readonly expectedSeq?: number | null;
  /**
   * The request's `X-Request-Id`. The core uses it only to count distinct clients
   * (leadership/batch-linger.ts).
   */
  readonly requestId?: string | undefined;
  /** The request's place among the requests of its producer, if the client wants them kept in order. */
  readonly order?: RequestOrder | undefined;
  /** Resume tokens whose entries must all be in the log. */
  readonly holds?: readonly ResumeToken[] | undefined;
  /** Conditions on the versions of streams. They cannot be combined with `separate`. */
  readonly checks?: readonly Check[] | undefined;
  /**
   * The reason to reject the entries if they are new (`AppendParams`). It cannot be combined with `separate`.
   */
  readonly loneSurrogates?: readonly LoneSurrogate[] | undefined;
  /**
   * If true, the records are not handed to the store yet, so that the appends of one event loop turn share a
   * sync. The driver must then send `flush` at the end of the turn.
   */
  readonly deferFlush?: boolean;
  /**
   * If true, each entry is an append of its own. The core takes the leading entries that are new and meet
   * their conditions, and gives them one answer. If the first entry does not qualify, it is decided alone. If
   * entries remain, the core emits `took`, and the driver submits them again.
   */
  readonly separate?: boolean;
}

/** An operator removes a member permanently, or admits a node. A removed node can be admitted again. */
export interface ChangeMember {
  readonly type: 'remove' | 'admit';
  readonly request: number;
  readonly node: string;
}

/** A client waits until the existing entry `seq` meets a stronger write concern. */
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

/** The options of a trim. */
export interface TrimOptions {
  /**
   * If true, the entries' bytes are deleted from the disks too. The reply waits for that, unless
   * `isUnrecorded` is set.
   */
  readonly purge?: boolean | undefined;
  /**
   * If true, the trim point moves without a trim record, so the answer waits for no commit. The retention
   * policy uses this option.
   */
  readonly isUnrecorded?: boolean | undefined;
  /**
   * The seq of the last trimmed entry that a consumer may have to handle. The trimmed entries after it are
   * only consumers' positions and fences. The default is the last trimmed seq.
   */
  readonly lastInput?: number | undefined;
}

/** An operator or the retention policy trims the entries below `before`. */
export interface TrimLog extends TrimOptions {
  readonly type: 'trim';
  readonly request: number;
  /** The seq of the first entry to keep, which is at least 1. */
  readonly before: number;
  /**
   * The seq up to which entries were published to the committed stream, or 0 if that is unknown. It is absent
   * if there is no such stream.
   */
  readonly published?: number | undefined;
}

/** An operator erases the entries that `control` selects. */
export interface EraseLog {
  readonly type: 'erase';
  readonly request: number;
  readonly control: EraseControl;
}

/** The client's timeout has passed, or the client has disconnected. */
export interface GiveUp {
  readonly type: 'giveUp';
  readonly request: number;
  readonly why: 'timeout' | 'gone';
}

/** The result of a `load` effect. `records` holds those that the store has, or is null if the read failed. */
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
  /**
   * True if a promotable master received the message over the connection that holds the lock. Messages that
   * were sent later may then have arrived earlier, over the control connection.
   */
  readonly mayBeOvertaken?: boolean;
}

/** An event of the master's machine. */
export type MasterEvent =
  | Append
  /** Hands the collected records to the store. It follows an append with `deferFlush`, or a `wake` effect. */
  | { readonly type: 'flush' }
  | Await
  | BeginRead
  | Loaded
  | GiveUp
  /** The `ts` of the log's last entry. The driver reports it before the first append of each leadership. */
  | { readonly type: 'lastTimestamp'; readonly ts: string }
  /**
   * The write of a group has succeeded, and its sync is running. `stored` or a fatal `storeFailed` follows.
   * The store may leave this event out.
   */
  | { readonly type: 'written'; readonly generation: number }
  /**
   * A group of records is durable. `checksum` is the store's running CRC-32 at the end of the group.
   * `generation` repeats that of the `store` effect, so that the log can ignore the result of an outdated
   * write.
   */
  | { readonly type: 'stored'; readonly generation: number; readonly checksum: number }
  | { readonly type: 'storeFailed'; readonly generation: number; readonly fatal: boolean; readonly what: string }
  | { readonly type: 'hardStateSaved'; readonly hardState: HardState }
  | Dropped
  /** A snapshot was received and verified. `outline` describes the records that the snapshot replaces. */
  | { readonly type: 'snapshotTaken'; readonly outline: OutlineView }
  /**
   * This node holds the lock, and the topology is declared. `freshBroker` is true if the broker knows of no
   * log. `reign` is a fresh random id, which becomes the id of the new epoch if this event starts a campaign.
   */
  | { readonly type: 'up'; readonly freshBroker: boolean; readonly reign: string }
  /**
   * The control connection of a promotable node has come up or gone down. It carries all wire messages except
   * batches, and is up whenever the lock is held. `reign` is a fresh random id for a campaign.
   */
  | { readonly type: 'controlUp'; readonly reign: string }
  | { readonly type: 'controlDown' }
  /** The broker has confirmed `declare`. */
  | { readonly type: 'declared' }
  /** The session with the broker has ended, and this node no longer holds the lock. */
  | { readonly type: 'down' }
  /** Another process has the lock. */
  | { readonly type: 'locked' }
  /**
   * The broker has answered `confirmLock`: this process has the lock. Every message that the broker had
   * delivered by then has arrived too.
   */
  | { readonly type: 'lockConfirmed'; readonly round?: number | undefined }
  /** The broker has blocked or unblocked its publishers, because an alarm has begun or ended. */
  | { readonly type: 'blocked'; readonly blocked: boolean }
  /** Reports the size of the largest message that the broker accepts. */
  | { readonly type: 'messageLimit'; readonly bytesMax: number }
  /** Reports the broker's reason for giving this node no session. Null clears the reason. */
  | { readonly type: 'brokerTrouble'; readonly reason: string | null }
  /** The broker has confirmed the batch with the id `publish`. */
  | { readonly type: 'confirmed'; readonly publish: number }
  /** At least one queue has refused the batch. The other queues have it, so it is not published again. */
  | { readonly type: 'nacked'; readonly publish: number }
  /** The publish of the batch has failed. `random` is in [0, 1), and adds jitter to the backoff. */
  | { readonly type: 'unconfirmed'; readonly publish: number; readonly random: number }
  | Received
  /**
   * The master has begun or ceased to handle large HTTP requests, which can block the event loop
   * (services/master/http/append/busy-period.ts).
   */
  | { readonly type: 'busy'; readonly isBusy: boolean }
  /**
   * The periodic timer has fired. `reign` is a fresh random id for a campaign, and `random` is in [0, 1).
   * `syncs` rises with each sync of the store, and with each slice of a large unit that the store indexes. It
   * shows a leader that a long write still makes progress.
   */
  | { readonly type: 'tick'; readonly reign: string; readonly random: number; readonly syncs?: number }
  | ChangeMember
  | TrimLog
  | EraseLog
  /**
   * An operator forces a configuration on the best reachable log (`best`), or forces a new log where there is
   * none (`new`). `at` is the time of the request, in ISO 8601.
   */
  | {
      readonly type: 'force';
      readonly request: number;
      readonly begin: 'best' | 'new';
      /** The id of the plan that the operator has approved. If it is absent, any plan may be carried out. */
      readonly approved?: string | undefined;
      readonly at: string;
    }
  /**
   * Asks for a transfer of the leadership to the node `to`, or to the most up-to-date node if `to` is null.
   */
  | { readonly type: 'transfer'; readonly request: number; readonly to: string | null }
  /**
   * The process is stopping. With `deposed`, only the master's role ends, and the node becomes a secondary.
   */
  | { readonly type: 'shutdown'; readonly why?: 'deposed' };

export type EventOf<Type extends MasterEvent['type']> = Extract<MasterEvent, { readonly type: Type }>;

/** The event that ends the publish of a batch. */
export type PublishOutcome = EventOf<'confirmed' | 'nacked' | 'unconfirmed'>;

export function isPublishOutcome(event: MasterEvent): event is PublishOutcome {
  return event.type === 'confirmed' || event.type === 'nacked' || event.type === 'unconfirmed';
}

/** The answer to an append, or to a wait for a write concern. */
export type AppendAnswer =
  | Outcome
  /** Nothing was appended, because the store could not read an id, an entry or the version of a stream. */
  | { readonly outcome: 'unreadable' }
  /** The log has no such entry: the seq is above the head, or the entry was trimmed. */
  | { readonly outcome: 'no-such-entry' };

/** The answer to a linearizable read. */
export type ReadIndex =
  /**
   * This node was the leader when the read began. The read must wait until the entries up to the seq `head`
   * are committed, and must show them. It may also show later committed entries.
   */
  | { readonly outcome: 'confirmed'; readonly head: number }
  /** This node does not lead, or could not confirm that it does. */
  | Refused;

/** The result of an operator's request to admit or remove a member. */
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

/** The result of a request to trim the log. */
export type Trim =
  /** Readers see the log from the seq `first` on, which may be higher than was asked for. */
  | { readonly outcome: 'done'; readonly first: number }
  /**
   * The log is trimmed, but these nodes have not confirmed the purge. They will purge as soon as they can.
   */
  | { readonly outcome: 'not-purged'; readonly first: number; readonly nodes: readonly string[] }
  /** Some of the entries to trim are not committed yet. `commit` is the last committed seq. */
  | { readonly outcome: 'not-committed'; readonly commit: number }
  /**
   * The committed stream (COMMITTED_STREAM) has the entries only up to the seq `published`. A trim beyond
   * that seq would leave a gap for the stream's readers.
   */
  | { readonly outcome: 'not-published'; readonly published: number }
  /** QUORUM_APPEND=false forbids trims, because two masters may lead and committed entries may be lost. */
  | { readonly outcome: 'without-quorum' }
  /** These nodes may be unable to follow a trim: they have an in-memory store, or were not heard yet. */
  | { readonly outcome: 'not-known'; readonly nodes: readonly string[] }
  | Refused;

/** A reason why a leader appends no erase record. */
export type EraseObstacle =
  /** QUORUM_APPEND=false forbids erasures, because a committed erase record may be lost. */
  | { readonly outcome: 'without-quorum' }
  /** The logs of these members differ from the master's, and an erasure would hide that. */
  | { readonly outcome: 'differs'; readonly nodes: readonly string[] }
  /** These members run a release that cannot follow a log with an erase record. */
  | { readonly outcome: 'unable'; readonly nodes: readonly string[] }
  /** The selection reaches beyond `commit`, the last committed seq. */
  | { readonly outcome: 'not-committed'; readonly commit: number };

/**
 * The result of a request to erase. With `done`, the erase record at `index` is committed. After a refusal,
 * the record may still be committed later.
 */
export type Erase = { readonly outcome: 'done'; readonly index: number } | EraseObstacle | Refused;

/** A node that may still have erased entries. The optional fields are those of its `ErasureReport`. */
export interface UnfinishedNode {
  readonly node: string;
  readonly isReachable: boolean;
  readonly bytesLeft?: number;
  readonly obstacle?: string;
}

export interface ErasureProgress {
  /** The index of the newest erase record that is known to be committed, or 0 if there is none. */
  readonly index: number;
  /** The master and the members that are not known to have finished every committed erasure. */
  readonly unfinished: readonly UnfinishedNode[];
}

/** The result of a request to transfer the leadership. */
export type Transfer =
  /** The successor holds the whole log. This node must end its leadership now. */
  | { readonly outcome: 'ready'; readonly to: string }
  /** The transfer could not begin, or was abandoned. `detail` says why. */
  | { readonly outcome: 'impossible'; readonly detail: string }
  | Refused;

/** The reply to each kind of request that is not an append. */
export interface Replies {
  readonly readIndex: ReadIndex;
  readonly memberChange: MemberChange;
  /** If the plan is `ready`, the force takes effect in the same step. */
  readonly force: ForcePlan;
  readonly trim: Trim;
  readonly erase: Erase;
  readonly transfer: Transfer;
}

/** The effect that delivers one of the `Replies`. */
export type Reply<Kind extends keyof Replies = keyof Replies> = {
  [To in Kind]: { readonly do: 'reply'; readonly to: To; readonly request: number; readonly reply: Replies[To] };
}[Kind];

/**
 * An answer that was derived from this node's log, and is valid only if no other master has been elected. It
 * is held back until a majority confirms this leader (leadership/read-rounds.ts).
 */
export interface Read {
  /** The effect to emit once the leader is confirmed. */
  readonly result: Extract<MasterEffect, { do: 'answer' | 'send' }> | Reply<'readIndex' | 'memberChange' | 'trim'>;
  /** The time at which the read began, in milliseconds. */
  readonly since: number;
  /**
   * True if the result answers a producer's ordered append. Such a read does not time out before its client
   * does, because the retry after a refusal could be appended behind the producer's later appends.
   */
  readonly isOrdered?: boolean;
  /**
   * For an append, whether an earlier attempt may have stored it. If the leader is not confirmed, these
   * fields are added to the refusal that is sent instead of `result`.
   */
  readonly fate?: Pick<Refused, 'stored'>;
}

/** An effect that the master's machine asks its driver for. */
export type MasterEffect =
  | LogEffect
  | FetchEffect
  | { readonly do: 'saveHardState'; readonly hardState: HardState }
  /** Declare the entries exchange and the members' queues, because the broker does not know this log yet. */
  | { readonly do: 'declare' }
  | { readonly do: 'publish'; readonly publish: Publish; readonly header: BatchHeader }
  | { readonly do: 'broadcast'; readonly message: ControlMessage }
  /**
   * Release the lock for a while, so that another master can try to be elected. `isOutnumbered` means that
   * members hold another log. The pause is then longer, so that one of their nodes can take the lock.
   */
  | { readonly do: 'yield'; readonly isOutnumbered: boolean }
  /**
   * Ask the broker whether this process still has the lock. If so, send `lockConfirmed`. That event repeats
   * `round`, which tells a leader which of its questions was answered.
   */
  | { readonly do: 'confirmLock'; readonly round?: number }
  | { readonly do: 'answer'; readonly request: number; readonly answer: AppendAnswer }
  /** Send a `flush` event after this delay, which is shorter than a tick. It replaces an earlier `wake`. */
  | { readonly do: 'wake'; readonly afterMs: number }
  /**
   * The core has taken only the first `count` entries of a `separate` append. This effect comes in the
   * append's first step, before any answer.
   */
  | { readonly do: 'took'; readonly request: number; readonly count: number }
  /** Read these records of the log for a request, and report them with `loaded`. */
  | { readonly do: 'load'; readonly request: number; readonly indexes: readonly number[] }
  | Reply
  /** Declare and bind the member's queue. */
  | { readonly do: 'ensureMember'; readonly node: string }
  /** Delete the node's queue, because a configuration without the node is committed. */
  | { readonly do: 'removeMember'; readonly node: string }
  /** Give the store a new id and restart, because it has lost records that it had acknowledged. */
  | { readonly do: 'renewStore' }
  /** Stop the process, because the store is broken. */
  | { readonly do: 'halt'; readonly why: string };

/** One step of the machine: the monotonic time in milliseconds, and the list that collects the effects. */
export interface Step {
  readonly now: number;
  readonly out: MasterEffect[];
}
