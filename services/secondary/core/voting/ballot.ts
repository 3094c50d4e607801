/**
 * Keeps a secondary's hard state: its current epoch, its one vote in that epoch (Raft's currentTerm and
 * votedFor, §5.2), and the log that the epoch belongs to. It decides on vote requests, and a vote is sent
 * only once the hard state is durable.
 *
 *     durable ──a vote request or an announcement of a higher epoch──▶ being saved
 *     being saved ──saved──▶ durable (a waiting vote request is answered)
 *     being saved ──a still higher epoch──▶ being saved (the former vote request is not answered)
 *
 * Unlike Raft's terms, epochs can be compared only within one log (protocol/identity.ts):
 *
 * - Any epoch of a later branch of this node's log supersedes every epoch of the former branch.
 * - A blank node compares a candidate's epoch with its own only if both are of the same log. It follows any
 *   elected master, whatever the epoch.
 *
 * A node learns which log it belongs to (`identity`) from an elected master, and never forgets it. A
 * candidate can only teach it a later branch of a log that it knows, so a blank node learns nothing from a
 * candidate.
 */

import { checkVote, type HardState } from '#protocol/hard-state';
import { extendsLog, type Identity, isPrefixOf, longerOf } from '#protocol/identity';
import { isAtLeastAsUpToDate } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { type EpochId, endFields, endOf, isSameEpoch, type MessageOf, type Sender } from '#protocol/wire/messages';
import type { SecondaryEffect } from '../events';

/**
 * A candidate's vote request (the wire message `claim`), and the queue for the answer, or null if it named
 * none.
 */
export interface VoteRequest {
  readonly message: MessageOf<'claim'>;
  readonly replyTo: string | null;
}

/** The state that a ballot reads. */
export interface BallotParts {
  readonly self: Voter;
  /** The store is in memory, and ends with the process. */
  readonly inMemory: boolean;
  /** The log that the settings name (`LOG_ID`), or null if they allow any. */
  readonly logId: Identity | null;
  readonly log: Pick<ReplicaLog, 'outline' | 'commitIndex' | 'durableCommitIndex' | 'trimPoint' | 'trimFields'>;
}

/** Other code reads `isDurable`, but only the methods change it. */
export class Ballot {
  /**
   * Whether the epoch, the vote and the identity are durable. The node must not vote, append or ack records
   * in a new epoch before that.
   */
  isDurable = true;
  /** The vote request that waits for the hard state to become durable, or null if there is none. */
  private waiting: VoteRequest | null = null;
  /** The commit index in the hard state that was last handed to the driver. */
  private savedCommit: number;
  /**
   * The candidate and epoch of the last logged grant and refusal, so that a repeated request is logged once.
   */
  private readonly traced = { 'vote.granted': '', 'vote.refused': '' };

  constructor(
    private readonly parts: BallotParts,
    private hardState: HardState,
  ) {
    this.savedCommit = hardState.commit;
  }

  /** The node's current epoch (Raft: currentTerm), or 0 if there is none yet. */
  get epoch(): number {
    return this.hardState.epoch;
  }

  /**
   * The id of the current epoch: its number, reign and log. Every message of this node carries these fields.
   */
  get sender(): Sender {
    return { epoch: this.hardState.epoch, reign: this.hardState.reign, log: this.identity };
  }

  /**
   * The longest identity that this node knows of its log, or null if the node is blank and may follow any
   * log.
   */
  get identity(): Identity | null {
    return longerOf(this.hardState.identity, this.parts.log.outline.identity) ?? this.parts.logId;
  }

  /** Returns whether `id` is the node's current epoch. */
  follows(id: EpochId): boolean {
    return isSameEpoch(id, this.hardState);
  }

  /**
   * Returns whether the sender's log is one that this node could follow. A sender without a log is accepted
   * too: it is a candidate that looks for a log, and may find it here.
   */
  accepts({ log }: Pick<Sender, 'log'>): boolean {
    return log === null || isPrefixOf(this.identity, log);
  }

  /**
   * Returns whether the sender's epoch supersedes this node's current one. It does if its number is higher or
   * it is of a later branch. For a blank node, any epoch of another log does too.
   */
  isSupersededBy({ epoch, log }: Pick<Sender, 'epoch' | 'log'>): boolean {
    const { identity, hardState } = this;
    if (identity === null) return log !== hardState.log || epoch > hardState.epoch;
    return (log !== null && extendsLog(log, identity)) || epoch > hardState.epoch;
  }

  /**
   * Returns whether to adopt the epoch of an announcement.
   *
   * A blank node adopts even a lower epoch than its own, which it may have taken from a candidate that then
   * lost. The master needs no vote from a blank node, so it would go on in its epoch and not learn of the
   * higher one.
   */
  isToFollow(sender: Sender): boolean {
    return this.isSupersededBy(sender) || (this.identity === null && !this.follows(sender));
  }

  /**
   * Adopts the epoch of a vote request, and votes for the candidate if its log is at least as up to date as
   * this one. The vote is not sent yet: after `recordSaved`, `takeWaiting` returns the request to be
   * answered.
   */
  adoptEpochAndVote(request: VoteRequest, out: SecondaryEffect[]): void {
    const { message } = request;
    const { epoch, reign } = message;
    // A candidate without a log is treated as one that looks for this node's log.
    const log = message.log ?? this.identity;
    // The hard state's `log` is the log in which the epoch counts, and its `identity` is the log to which
    // this node belongs. A blank node stays blank, because the candidate may lose.
    const identity = this.identity === null ? null : log;
    const votedFor = this.isUpToDate(message, identity) ? voterKey(message) : null;
    this.save({ epoch, reign, votedFor, log, identity }, out);
    this.waiting = request;
  }

  /** Adopts an epoch that already has a master, without voting in it. */
  adoptEpochOfLeader({ epoch, reign, log }: Sender, out: SecondaryEffect[]): void {
    this.save({ epoch, reign, votedFor: null, log, identity: log }, out);
  }

  /**
   * Saves the log that the master of the current epoch has announced as this node's own.
   * @returns false if the hard state has that identity already, and nothing is saved
   */
  learnIdentity({ log }: Sender, out: SecondaryEffect[]): boolean {
    if (log === null || !extendsLog(log, this.hardState.identity)) return false;
    const { epoch, reign, votedFor } = this.hardState;
    this.save({ epoch, reign, votedFor, log, identity: log }, out);
    return true;
  }

  /**
   * Saves the commit index and the trim point if either has moved, unless an epoch or identity is being
   * saved.
   */
  saveCommit(out: SecondaryEffect[]): void {
    const commit = this.parts.log.durableCommitIndex;
    const { toSave } = this.parts.log.trimPoint;
    if (!this.isDurable || (commit <= this.savedCommit && toSave.trimmed === this.hardState.trimmed)) return;
    this.savedCommit = Math.max(commit, this.savedCommit);
    this.hardState = { ...this.hardState, commit: this.savedCommit, ...toSave };
    out.push({ do: 'saveHardState', hardState: this.hardState });
  }

  /**
   * Records that a hard state is durable. Returns true if the ballot has just become durable through it, and
   * false if it is outdated or the ballot was durable already.
   */
  recordSaved(saved: HardState): boolean {
    if (this.isDurable || !this.follows(saved) || saved.identity !== this.hardState.identity) return false;
    this.isDurable = true;
    return true;
  }

  /** Removes and returns the vote request that waited for the hard state, or returns null if none did. */
  takeWaiting(): VoteRequest | null {
    const { waiting } = this;
    this.waiting = null;
    return waiting;
  }

  /** Returns whether the candidate has this node's vote in exactly the epoch that it asks for. */
  grants(message: MessageOf<'claim'>): boolean {
    return this.follows(message) && this.hardState.votedFor === voterKey(message);
  }

  /**
   * Answers a vote request, or a repetition of it, with a grant or a refusal.
   * @param voteAbilities this node's capabilities, from which the next master learns whether it could be a
   * successor
   */
  sendVote(
    message: MessageOf<'claim'>,
    to: string,
    out: SecondaryEffect[],
    voteAbilities: Pick<MessageOf<'vote'>, 'canLead'> = {},
  ): void {
    const granted = this.grants(message);
    const { self, log, inMemory } = this.parts;
    const { outline } = log;
    const end = endFields(outline.last, outline.lastSeq);
    const voters = [...(outline.newestConfiguration().members?.voters ?? [])];
    const storeKind = inMemory ? 'memory' : 'disk';
    const { epoch: claimed } = message;
    const vote = { granted, claimed, ...end, storeKind, voters, ...log.trimFields, ...voteAbilities } as const;
    out.push({ do: 'send', to, message: { type: 'vote', ...this.sender, ...self, ...vote } });
    const event = granted ? 'vote.granted' : 'vote.refused';
    const key = `${voterKey(message)} ${claimed}`;
    if (this.traced[event] !== key) out.push(trace('info', event, { peer: message.node, epoch: claimed }));
    this.traced[event] = key;
  }

  /**
   * Returns whether the candidate's log passes Raft's election restriction (§5.4.1). Its records must also be
   * of this node's log or a later branch, and must not end below this node's commit index.
   */
  private isUpToDate(message: MessageOf<'claim'>, identity: Identity | null): boolean {
    const { log } = this.parts;
    const theirs = endOf(message);
    // `theirs.log` is the identity that the candidate's records show. It is an earlier branch than
    // `message.log` if the candidate has learned of a force, but lacks the force's record.
    if (!isPrefixOf(identity, theirs.log) || theirs.index < log.commitIndex) return false;
    return isAtLeastAsUpToDate(theirs, log.outline.last);
  }

  /**
   * Returns whether the epoch of `next` counts in the same log and branch as the current one. For a blank
   * node that matters only if it votes, because it may follow an elected master of any epoch.
   */
  private staysInLog({ log, votedFor }: Pick<HardState, 'log' | 'votedFor'>): boolean {
    const { identity, hardState } = this;
    return identity === null ? log === hardState.log && votedFor !== null : !extendsLog(log, identity);
  }

  private save(hardState: Omit<HardState, 'commit'>, out: SecondaryEffect[]): void {
    if (this.staysInLog(hardState)) checkVote(this.hardState, hardState);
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
