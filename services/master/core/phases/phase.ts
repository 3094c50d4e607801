/** Defines what standby, candidate and leader have in common: their events, and the node that they run in. */
import type { Identity } from '#protocol/identity';
import type { LogRecord, Voter } from '#protocol/record';
import type { MemberMessage, MessageOf, Sender } from '#protocol/wire/messages';
import type { Campaign } from '../election/campaign';
import type { EventOf, Step } from '../events';
import type { Refused } from '../refusals';
import type { MasterState } from '../state';

/** A wire message, and the queue for its answer. */
export interface Addressed<Message> {
  readonly message: Message;
  readonly replyTo: string | null;
}

/** The requests that only a leader serves, apart from appends. */
export type LeaderRequest = EventOf<'readIndex' | 'remove' | 'admit' | 'trim' | 'upgrade' | 'transfer'>;

/** `refusal`: what an append would get now. */
export type UpgradeRequest = EventOf<'upgrade'> & { readonly refusal: Refused | null };

/** What is left of an event for the phase, once its shared part is done. */
export type PhaseEvent =
  | EventOf<'up' | 'down' | 'locked' | 'lockConfirmed' | 'declared' | 'confirmed' | 'nacked' | 'unconfirmed'>
  | EventOf<'hardStateSaved' | 'storeFailed' | 'giveUp' | 'busy' | 'force' | 'shutdown'>
  | Exclude<LeaderRequest, { readonly type: 'upgrade' }>
  | UpgradeRequest
  | { readonly type: 'stored'; readonly records: readonly LogRecord[] }
  /** The first retained seq has moved. */
  | { readonly type: 'trimmed' }
  /** This node can send again. */
  | { readonly type: 'connected' }
  /** A tick, in order: a candidate or leader may end, a standby campaigns, a leader announces. */
  | { readonly type: 'tickElection' }
  | { readonly type: 'campaign'; readonly reign: string }
  | { readonly type: 'tickHeartbeat'; readonly syncs: number }
  /** The tick of a node that may not send yet. */
  | { readonly type: 'tickPreVote'; readonly random: number }
  /** A log that this node lacks may have become adoptable. */
  | { readonly type: 'logReported' }
  /** An operator's force takes effect. */
  | { readonly type: 'forced'; readonly begin: 'best' | 'new' }
  /** From a member in this node's epoch, from a member in an earlier one, or from any other node. */
  | ({ readonly type: 'fromFollower' | 'fromStaleMember' | 'fromNonMember' } & Addressed<MemberMessage>)
  | ({ readonly type: 'vote' } & Addressed<MessageOf<'vote'>>)
  | ({ readonly type: 'preVote' } & Addressed<MessageOf<'prevote'>>)
  | { readonly type: 'preVoted'; readonly message: MessageOf<'prevoted'> }
  | { readonly type: 'fetched'; readonly message: MessageOf<'entries' | 'diverged' | 'trimmed'> };

/** One of Raft's three states. It owns its parts, which end with it. */
export interface Phase {
  /** Ignores the events that mean nothing in this phase. */
  step(event: PhaseEvent, step: Step): void;
  /** May a majority of the voters be missing, so that an operator may force a configuration? */
  readonly canForce: boolean;
  /** As `LockWait.progress`. */
  progress(now: number): number | null;
  /** Does it wait for time rather than for nodes? Another holder of the lock would wait as long. */
  waitsForTime(now: number): boolean;
  /** The condition that would end the recovery, as words that follow "waiting for". */
  waitingFor(now: number): string;
}

/** What a phase may use of its node. raft.ts explains each member. */
export interface RaftNode {
  readonly state: MasterState;
  readonly needsLock: boolean;
  readonly canSend: boolean;
  readonly isLockedOut: boolean;
  becomeStandby(step: Step, contradictedBy?: Voter | null): void;
  becomeCandidate(campaign: Campaign): void;
  becomeLeader(voteRequest: Sender, step: Step): void;
  stepDown(epoch: number, step: Step): void;
  adoptLog(log: Identity, step: Step): void;
  revokeForce(step: Step): void;
  releaseLock(step: Step): void;
}
