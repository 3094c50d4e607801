/**
 * Counts the votes for one campaign (campaign.ts). This is Raft's election (§5.2, §5.4.1), except that a
 * voter is a pair of a node and its store.
 *
 *     open ──a majority of the voters has granted──▶ `won`
 *     open ──a node refused because its log is ahead──▶ `mostUpToDate` (fetch, then campaign again)
 *
 * An answer from a higher epoch ends the campaign before it gets here (peers.ts).
 *
 * The voters are those of the candidate's own newest configuration. The candidate counts itself only if it is
 * one of them with its present store, so a wiped master or a standby needs a majority from the other voters
 * alone. Only nodes of the candidate's own log can be ahead of it.
 */
import type { Identity } from '#protocol/identity';
import { isAtLeastAsUpToDate, type LogEnd } from '#protocol/log/outline';
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import { type EpochId, endOf, isSameEpoch, type MessageOf } from '#protocol/wire/messages';
import { majority } from '#protocol/write-concern';
import type { VoterAnswer } from './bootstrap';

/** A node that refused its vote because its log is ahead. */
export interface Refuser {
  readonly node: string;
  readonly store: string;
  /** The end of the node's log. */
  readonly last: LogEnd;
  /** The seq of the node's last entry, or 0 if it has none. */
  readonly lastSeq: number;
  /** The queue for messages to the node. Null means that it is unknown, so no records can be fetched. */
  readonly replyTo: string | null;
}

export class Election {
  /** The nodes that have granted their vote, each with its store. Some of them may not be voters. */
  readonly granted: Voter[] = [];
  /** The answers of the nodes that have adopted the epoch of this vote request. */
  private readonly answers = new Map<string, VoterAnswer>();
  /** The store that each node has answered with. */
  private readonly stores = new Map<string, string>();
  /** The voters named in the latest answer that named any. */
  private reportedVoters: readonly Voter[] = [];
  private ahead: Refuser | null = null;

  /**
   * @param epochId the campaign's epoch, and the log that the candidate wants to lead (null if it knows
   * of none)
   * @param last the end of the candidate's log
   * @param voters empty if the candidate's log has no configuration, in which case no majority is possible
   */
  constructor(
    readonly epochId: EpochId & { readonly log: Identity | null },
    readonly self: Voter,
    private readonly last: LogEnd,
    readonly voters: readonly Voter[],
  ) {
    if (includesVoter(voters, self)) this.granted.push(self);
  }

  recordVote(vote: MessageOf<'vote'>, replyTo: string | null): void {
    const voter = { node: vote.node, store: vote.store };
    const last = endOf(vote);
    this.stores.set(vote.node, vote.store);
    if (vote.voters.length > 0) this.reportedVoters = vote.voters;
    // `vote.epoch` is the node's own epoch when it answered. `vote.claimed` is the epoch of the request that
    // it answers, which may belong to an earlier campaign.
    if (isSameEpoch(vote, this.epochId))
      this.answers.set(vote.node, { holdsLog: vote.log !== null, inMemory: vote.storeKind === 'memory' });
    if (vote.granted) {
      const isForThisCampaign = vote.claimed === this.epochId.epoch && vote.reign === this.epochId.reign;
      if (isForThisCampaign && !includesVoter(this.granted, voter)) this.granted.push(voter);
      return;
    }
    if (vote.log === null || vote.log !== this.epochId.log) return;
    const isAhead = isAtLeastAsUpToDate(last, this.last) && !isAtLeastAsUpToDate(this.last, last);
    if (!isAhead) return;
    if (this.ahead === null || !isAtLeastAsUpToDate(this.ahead.last, last))
      this.ahead = { ...voter, last, lastSeq: vote.lastSeq, replyTo };
  }

  get won(): boolean {
    return isMajority(this.voters, (voter) => includesVoter(this.granted, voter));
  }

  /** The most up-to-date node that refused because its log is ahead, or null if none did. */
  get mostUpToDate(): Refuser | null {
    return this.ahead;
  }

  /** The answers of the nodes that have adopted the epoch of this vote request, by node. */
  get answered(): ReadonlyMap<string, VoterAnswer> {
    return this.answers;
  }

  /**
   * The voters of the candidate's log or, if it has no configuration, those that another node has reported.
   */
  get knownVoters(): readonly Voter[] {
    return this.voters.length > 0 ? this.voters : this.reportedVoters;
  }

  /** The voters whose node now runs with another store. The candidate's own node may be among them. */
  get lost(): readonly Voter[] {
    const storeOf = (node: string) => (node === this.self.node ? this.self.store : this.stores.get(node));
    return this.knownVoters.filter(({ node, store }) => (storeOf(node) ?? store) !== store);
  }

  /**
   * The number of votes that are still needed, and the names of the voters that could give them. A lost voter
   * is named as its node's "former store".
   */
  get missing(): { readonly votes: number; readonly from: readonly string[] } {
    const notGranted = this.voters.filter((voter) => !includesVoter(this.granted, voter));
    return {
      votes: Math.max(0, majority(this.voters.length) - (this.voters.length - notGranted.length)),
      from: notGranted
        .filter((voter) => !sameVoter(voter, this.self))
        .map((voter) => (this.lost.includes(voter) ? `${voter.node}'s former store` : voter.node)),
    };
  }

  hasHeard(node: string): boolean {
    return this.answers.has(node);
  }

  toString(): string {
    return `claim ${this.epochId.epoch} granted ${this.granted.length}/${this.voters.length}`;
  }
}
