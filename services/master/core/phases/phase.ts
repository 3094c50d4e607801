/**
 * Defines the interface of a master's three phases (standby, candidate and leader), and the events that they
 * receive.
 *
 * master.ts and peers.ts first do the part of an event that is the same in every phase, and then pass a
 * `PhaseEvent` to the current phase. A phase asks for a transition through `RaftNode`.
 */
import type { Identity } from '#protocol/identity';
import type { LogRecord, Voter } from '#protocol/record';
import type { MemberMessage, MessageOf, Sender } from '#protocol/wire/messages';
import type { Campaign } from '../election/campaign';
import type { EventOf, Step } from '../events';
import type { MasterState } from '../state';

/** A wire message, and the queue for its answer. */
export interface Addressed<Message> {
  readonly message: Message;
  readonly replyTo: string | null;
}

/** The requests that only a leader serves, apart from appends. */
export type LeaderRequest = EventOf<'readIndex' | 'remove' | 'admit' | 'trim' | 'erase' | 'transfer'>;

/** An event as the current phase receives it. */
export type PhaseEvent =
  | EventOf<'up' | 'down' | 'locked' | 'lockConfirmed' | 'declared' | 'confirmed' | 'nacked' | 'unconfirmed'>
  | EventOf<'hardStateSaved' | 'storeFailed' | 'giveUp' | 'busy' | 'force' | 'shutdown'>
  | LeaderRequest
  /** A group of records is in the store's file (`written`), or durable (`stored`). */
  | { readonly type: 'written' | 'stored'; readonly records: readonly LogRecord[] }
  /** The first retained seq has moved. */
  | { readonly type: 'trimmed' }
  /** This node can send again. */
  | { readonly type: 'connected' }
  /**
   * A tick arrives as these three events, in this order, because each may change the phase. On `tickElection`
   * a candidate or leader may leave its phase, on `campaign` a standby may become a candidate, and on
   * `tickHeartbeat` a leader announces itself. A `campaign` event is also sent after `connected`.
   */
  | { readonly type: 'tickElection' }
  | { readonly type: 'campaign'; readonly reign: string }
  /** `syncs` is the store's `syncCount`, which rises while the store makes progress with a write. */
  | { readonly type: 'tickHeartbeat'; readonly syncs: number }
  /**
   * The tick of a node that may not campaign or announce yet (`canSend`). A standby may request pre-votes.
   */
  | { readonly type: 'tickPreVote'; readonly random: number }
  /** A log that this node lacks may have become adoptable. */
  | { readonly type: 'logReported' }
  /** An operator's force takes effect. */
  | { readonly type: 'forced'; readonly begin: 'best' | 'new' }
  /**
   * A message from a member in this node's epoch, from a member in an earlier epoch, or from any other node.
   */
  | ({ readonly type: 'fromFollower' | 'fromStaleMember' | 'fromNonMember' } & Addressed<MemberMessage>)
  | ({ readonly type: 'memberRead' } & Addressed<MessageOf<'read'>>)
  | ({ readonly type: 'vote' } & Addressed<MessageOf<'vote'>>)
  | ({ readonly type: 'preVote' } & Addressed<MessageOf<'prevote'>>)
  | { readonly type: 'preVoted'; readonly message: MessageOf<'prevoted'> }
  | { readonly type: 'fetched'; readonly message: MessageOf<'entries' | 'diverged' | 'trimmed'> };

/**
 * A phase of the master. Each transition creates a new object, so a phase's own state ends with the phase.
 */
export interface Phase {
  /** Handles an event. Events that mean nothing in this phase are ignored. */
  step(event: PhaseEvent, step: Step): void;
  /** Whether a majority of the voters may be missing, so that an operator may force a configuration. */
  readonly canForce: boolean;
  /**
   * Returns a number that changes whenever the phase makes progress, or null if the phase should keep the
   * lock anyway. If the number stays the same for long, the master releases the lock
   * (election/lock-yield.ts).
   */
  progress(now: number): number | null;
  /**
   * Returns whether the phase waits for a timer or a disk sync, and not for missing nodes. Releasing the lock
   * would not help then, because the next holder would wait just as long.
   */
  waitsForTime(now: number): boolean;
  /** Returns what the recovery still needs, as words that can follow "waiting for". */
  waitingFor(now: number): string;
}

/** The state and the transitions that a phase may use. `Raft` in raft.ts implements and documents them. */
export interface RaftNode {
  readonly state: MasterState;
  readonly needsLock: boolean;
  readonly canSend: boolean;
  readonly isLockedOut: boolean;
  becomeStandby(step: Step, contradictedBy?: Voter | null): void;
  becomeCandidate(campaign: Campaign): void;
  becomeLeader(epochId: Sender, step: Step): void;
  stepDown(epoch: number, step: Step): void;
  adoptLog(log: Identity, step: Step): void;
  revokeForce(step: Step): void;
  releaseLock(step: Step): void;
}
