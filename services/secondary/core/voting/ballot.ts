/**
 * Keeps the epoch that this node follows and its one vote in it: Raft's currentTerm and votedFor (§5.2), and
 * the log that the epoch belongs to. A vote waits until the hard state is durable.
 *
 *     durable ──a vote request or an announcement of a higher epoch──▶ being saved
 *     being saved ──saved──▶ durable (a vote request is answered)
 *     being saved ──a still higher epoch──▶ being saved (the former vote request is not answered)
 *
 * An epoch binds within its log only. A later branch of the own log is above every epoch of the former
 * branch. A blank node is bound by the log whose epoch it adopted last, by no other, and only until a master
 * leads.
 *
 * A node learns its log (`identity`) from an elected master, or from a sender of a later branch of
 * the log that it knows, and never forgets it. A blank node learns nothing from a candidate.
 */

import type { HardState } from '#protocol/hard-state';
import { extendsLog, type Identity, isPrefixOf, longerOf } from '#protocol/identity';
import { isAtLeastAsUpToDate } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { type EpochId, endOf, isSameEpoch, type MessageOf, type Sender, saidEnd } from '#protocol/wire/messages';
import type { SecondaryEffect } from '../events';

/**
 * A candidate's vote request (the wire message `claim`), and the queue for the vote; null: none was named.
 */
export interface VoteRequest {
  readonly message: MessageOf<'claim'>;
  readonly replyTo: string | null;
}

/** What a ballot reads. */
export interface BallotParts {
  readonly self: Voter;
  /** The store ends with the process. */
  readonly inMemory: boolean;
  /** The log that the settings name; null: any. */
  readonly logId: Identity | null;
  readonly log: Pick<ReplicaLog, 'outline' | 'commitIndex' | 'durableCommitIndex' | 'trimPoint' | 'saidFirst'>;
}

/** `isDurable` is read from outside, and changes by the methods only. */
export class Ballot {
  /** Whether epoch, vote and identity are durable. Until then nothing is sent or appended in that epoch. */
  isDurable = true;
  /** The vote request that waits for the hard state; null: none. */
  private waiting: VoteRequest | null = null;
  /** Commit index of the hard state saved last. */
  private savedCommit: number;
  /** The vote requests of the last traced grant and refusal. A candidate repeats its vote request. */
  private readonly traced = { 'vote.granted': '', 'vote.refused': '' };

  constructor(
    private readonly parts: BallotParts,
    private hardState: HardState,
  ) {
    this.savedCommit = hardState.commit;
  }

  /** The node's current epoch (Raft: currentTerm); 0: none. */
  get epoch(): number {
    return this.hardState.epoch;
  }

  /** The sender fields of every message of this node. */
  get id(): Sender {
    return { epoch: this.hardState.epoch, reign: this.hardState.reign, log: this.identity };
  }

  /** The longest identity that this node knows of its log; null: blank, it may follow any log. */
  get identity(): Identity | null {
    return longerOf(this.hardState.identity, this.parts.log.outline.identity) ?? this.parts.logId;
  }

  /** Whether this is the node's current epoch. */
  follows(id: EpochId): boolean {
    return isSameEpoch(id, this.hardState);
  }

  /**
   * Whether this node could follow the sender, by its log. A candidate without a log looks for one,
   * and may find it here.
   */
  accepts({ log }: Pick<Sender, 'log'>): boolean {
    return log === null || isPrefixOf(this.identity, log);
  }

  /** Whether this epoch is above the node's current epoch, or its log makes the two incomparable. */
  isAbove({ epoch, log }: Pick<Sender, 'epoch' | 'log'>): boolean {
    const { identity, hardState } = this;
    if (identity === null) return log !== hardState.log || epoch > hardState.epoch;
    return (log !== null && extendsLog(log, identity)) || epoch > hardState.epoch;
  }

  /**
   * Whether to follow an announced epoch. A blank node is not bound here by an epoch that it adopted from a
   * candidate: its vote does not count, and the master was elected without it and does not learn of that
   * epoch.
   */
  isToFollow(sender: Sender): boolean {
    return this.isAbove(sender) || (this.identity === null && !this.follows(sender));
  }

  /**
   * Adopts the higher epoch of a vote request, and votes for the candidate if its log is at least as up to
   * date as this one. The vote waits for `recordSaved`, then `takeWaiting` returns the request.
   */
  adoptEpochAndVote(request: VoteRequest, out: SecondaryEffect[]): void {
    const { message } = request;
    const { epoch, reign } = message;
    // A candidate without a log counts as one that looks for this log.
    const log = message.log ?? this.identity;
    const identity = this.identity === null ? null : log;
    const votedFor = this.isUpToDate(message, identity) ? voterKey(message) : null;
    this.save({ epoch, reign, votedFor, log, identity }, out);
    this.waiting = request;
  }

  /** Follows a higher epoch that has a master already; there is no vote left to give. */
  adoptEpochOfLeader({ epoch, reign, log }: Sender, out: SecondaryEffect[]): void {
    this.save({ epoch, reign, votedFor: null, log, identity: log }, out);
  }

  /**
   * The master of the current epoch announces itself: this node belongs to its log from now on.
   * @returns false when that is known already
   */
  learnIdentity({ log }: Sender, out: SecondaryEffect[]): boolean {
    if (log === null || !extendsLog(log, this.hardState.identity)) return false;
    const { epoch, reign, votedFor } = this.hardState;
    this.save({ epoch, reign, votedFor, log, identity: log }, out);
    return true;
  }

  /** Saves the commit index and the trim point, if either has moved and no hard state is being saved. */
  saveCommit(out: SecondaryEffect[]): void {
    const commit = this.parts.log.durableCommitIndex;
    const { toSave } = this.parts.log.trimPoint;
    if (!this.isDurable || (commit <= this.savedCommit && toSave.trimmed === this.hardState.trimmed)) return;
    this.savedCommit = Math.max(commit, this.savedCommit);
    this.hardState = { ...this.hardState, commit: this.savedCommit, ...toSave };
    out.push({ do: 'saveHardState', hardState: this.hardState });
  }

  /** @returns false for a hard state that a higher one has replaced, or that was durable already */
  recordSaved(saved: HardState): boolean {
    if (this.isDurable || !this.follows(saved) || saved.identity !== this.hardState.identity) return false;
    this.isDurable = true;
    return true;
  }

  /** Removes and returns the vote request that can be answered now; null: none. */
  takeWaiting(): VoteRequest | null {
    const { waiting } = this;
    this.waiting = null;
    return waiting;
  }

  /** Whether the candidate has this node's vote in exactly this epoch. */
  grants(message: MessageOf<'claim'>): boolean {
    return this.follows(message) && this.hardState.votedFor === voterKey(message);
  }

  /**
   * Answers a vote request, the first time and again.
   * @param ability whether this node could lead itself, as the next master needs to know
   */
  sendVote(
    message: MessageOf<'claim'>,
    to: string,
    out: SecondaryEffect[],
    ability: Pick<MessageOf<'vote'>, 'canLead' | 'knowsStreams'> = {},
  ): void {
    const granted = this.grants(message);
    const { self, log, inMemory } = this.parts;
    const { outline } = log;
    const end = saidEnd(outline.last, outline.lastSeq);
    const voters = [...(outline.newestConfiguration().members?.voters ?? [])];
    const storeKind = inMemory ? 'memory' : 'disk';
    const { epoch: claimed } = message;
    const vote = { granted, claimed, ...end, storeKind, voters, ...log.saidFirst, ...ability } as const;
    out.push({ do: 'send', to, message: { type: 'vote', ...this.id, ...self, ...vote } });
    const event = granted ? 'vote.granted' : 'vote.refused';
    const key = `${voterKey(message)} ${claimed}`;
    if (this.traced[event] !== key) out.push(trace('info', event, { peer: message.node, epoch: claimed }));
    this.traced[event] = key;
  }

  /**
   * Raft's election restriction (§5.4.1), within one log. A log that ends below this node's commit
   * index never passes.
   */
  private isUpToDate(message: MessageOf<'claim'>, identity: Identity | null): boolean {
    const { log } = this.parts;
    const theirs = endOf(message);
    if (!isPrefixOf(identity, theirs.log) || theirs.index < log.commitIndex) return false;
    return isAtLeastAsUpToDate(theirs, log.outline.last);
  }

  private save(hardState: Omit<HardState, 'commit'>, out: SecondaryEffect[]): void {
    const commit = this.parts.log.durableCommitIndex;
    this.hardState = { ...hardState, commit, ...this.parts.log.trimPoint.toSave };
    this.savedCommit = commit;
    this.isDurable = false;
    this.waiting = null;
    out.push({ do: 'saveHardState', hardState: this.hardState });
  }
}

function voterKey({ node, store }: Voter): string {
  return `${node}/${store}`;
}
