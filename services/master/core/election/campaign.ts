/**
 * Runs one campaign of a master: its vote request, the votes, and the fetches of the records it lacks.
 *
 *     saving its vote ──the vote is durable──▶ requesting votes
 *     requesting votes ──a majority grants──▶ `won`
 *                   ├──no log exists, one may be bootstrapped (bootstrap.ts)──▶ `won`
 *                   ├──an operator forces it, no log is ahead──▶ `won`
 *                   └──refused as behind──▶ catching up
 *     catching up ──done, or the source is silent──▶ `retry`
 *     catching up ──the source lacks records that are committed here──▶ `contradicted`
 *
 * `retry` means that the master campaigns again, one epoch higher. The vote request is repeated, because a
 * node that was away or changing its role has not received it: quickly at first, then every heartbeat
 * interval.
 *
 * A nominated node requests votes while it saves its own vote, so that all votes are synced at the same time
 * and the voters hear from it meanwhile. It counts no vote before its own is durable.
 */

import { electionTimeoutMs, repeatMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { nodeLabel } from '#protocol/node-label';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { isSameEpoch, type MessageOf, type Sender, saidEnd } from '#protocol/wire/messages';
import { majority } from '#protocol/write-concern';
import type { MasterEffect } from '../events';
import { type BootstrapFacts, isTornBootstrap, mayBootstrap } from './bootstrap';
import { CatchUp } from './catch-up';
import { Election, type Refuser } from './election';
import { VotePace } from './vote-pace';

/** The facts that a campaign begins with. */
interface CampaignOptions extends Timers {
  /** The request's `log` is the log that this node wants to lead; null if this node knows of none. */
  readonly voteRequest: Sender;
  readonly self: Voter;
  /** Members named by the settings. */
  readonly secondaries: readonly string[];
  /** False: this master leads without votes. */
  readonly needsVotes: boolean;
  /** An operator has given up a lost majority: the best log that was heard is enough. */
  readonly forced: boolean;
  /** A majority stands behind this node. Left out: it has the lock instead. */
  readonly isNominated?: boolean;
  /** Catch-ups in a row that have stalled before. Left out: none. */
  readonly stalls?: number;
}

/** The facts about the bootstrap of a log that may change during a campaign. */
export type BootstrapSituation = Omit<
  BootstrapFacts,
  'answered' | 'secondaries' | 'needsVotes' | 'isBlank' | 'hasSettled'
>;

/**
 * Heartbeat intervals between the vote request and the start of the leadership, if no vote is needed. A node
 * with a log that is ahead gets the time to answer.
 */
const ANSWER_INTERVALS = 2;

/**
 * Heartbeat intervals in which connected nodes answer a vote request. Answers take milliseconds, so half an
 * interval is ample.
 */
const SETTLING_INTERVALS = 0.5;

/** One vote request and the steps after it. Positions are indexes of records, times are milliseconds. */
export class Campaign {
  /** As of the last tick, a vote may still be on its way to a disk. */
  waitsForDisks = true;
  /** The waits for the other nodes' answers count from this time. */
  ownVoteDurableAt: number = Number.POSITIVE_INFINITY;
  private readonly pace: VotePace;
  private readonly election: Election;
  /** Last index of this node's log at the time of the vote request. */
  private readonly requestLastIndex: number;
  private isOwnVoteDurable = false;
  private nextRequestAt = 0;
  private catchUp: CatchUp | null = null;
  private isOver = false;
  private isForced: boolean;

  constructor(
    private readonly log: ReplicaLog,
    private readonly options: CampaignOptions,
  ) {
    const { outline } = log;
    const voters = outline.newestConfiguration().members?.voters ?? [];
    this.election = new Election(options.voteRequest, options.self, outline.last, voters);
    this.requestLastIndex = outline.lastIndex;
    this.isForced = options.forced;
    this.pace = new VotePace(repeatMs(options));
  }

  get voteRequest(): Sender {
    return this.options.voteRequest;
  }

  get isCatchingUp(): boolean {
    return this.catchUp !== null;
  }

  /** The node whose log is fetched; null: no fetch is under way. */
  get source(): Refuser | null {
    return this.catchUp?.source ?? null;
  }

  /** Changes with every step of a catch-up; 0 without one. */
  get progress(): number {
    return this.catchUp?.steps ?? 0;
  }

  /** Is this node's own vote enough? Then no other node was asked whether it holds another log. */
  get needsNobody(): boolean {
    const { members } = this.log.outline.newestConfiguration();
    return members?.voters.length === 1 && !this.isForced && this.options.needsVotes;
  }

  /** Names of the voters whose node has another store now. */
  get lostVoters(): readonly string[] {
    return this.election.lost.map(({ node }) => node);
  }

  /** Are so many of the voters' stores lost that this election cannot be won? */
  get lacksVoters(): boolean {
    const { knownVoters: voters, lost } = this.election;
    const isPending = this.catchUp === null && !this.isForced && this.options.needsVotes;
    return isPending && lost.length > 0 && voters.length - lost.length < majority(voters.length);
  }

  /** Such a store may end, and be replaced by another master as soon as this node loses the lock. */
  get hasVoteFromMemory(): boolean {
    return [...this.election.answered.values()].some(({ inMemory }) => inMemory);
  }

  /** Has the node answered this vote request? */
  hasHeard(node: string): boolean {
    return this.election.hasHeard(node);
  }

  /** Has a connected node with a log that is ahead had the time to say so? */
  hadTimeToAnswer(now: number): boolean {
    return now >= this.ownVoteDurableAt + ANSWER_INTERVALS * this.options.heartbeatIntervalMs;
  }

  /** An operator forces this campaign. */
  force(): void {
    this.isForced = true;
  }

  verdict(now: number, bootstrap: BootstrapSituation): 'pending' | 'won' | 'retry' | 'contradicted' {
    if (!this.isOwnVoteDurable) return 'pending';
    if (this.catchUp?.isContradicted === true) return 'contradicted';
    if (this.isOver) return 'retry';
    // Votes are granted to the log as the vote request described it. A catch-up may have changed the log
    // since.
    const isUnchanged = this.log.outline.lastIndex === this.requestLastIndex && this.log.isIdle && this.progress === 0;
    if (this.election.won && isUnchanged && this.isWhole) return 'won';
    if (this.catchUp !== null) return 'pending';
    if (mayBootstrap(this.bootstrapFacts(now, bootstrap))) return 'won';
    if (this.isForced && !this.isBlank && this.hadTimeToAnswer(now)) return 'won';
    if (!this.isWhole) return 'pending';
    return this.options.needsVotes || this.isBlank ? 'pending' : 'won';
  }

  /**
   * Is there no log yet, as far as is known? Then no log has to be recovered: the master only waits for the
   * nodes with which to bootstrap one.
   */
  isBootstrapping({ mode, freshBroker, someoneHoldsALog }: BootstrapSituation): boolean {
    return this.isBlank && !someoneHoldsALog && (mode === 'new' || (mode === 'auto' && freshBroker));
  }

  /** This node has begun to save its own vote. */
  start(now: number, out: MasterEffect[]): void {
    this.pace.start(now);
    this.sendVoteRequest(now, out);
  }

  recordOwnVoteDurable(now: number, out: MasterEffect[]): void {
    if (this.isOwnVoteDurable) return;
    this.pace.recordVote(now);
    this.isOwnVoteDurable = true;
    this.ownVoteDurableAt = now;
    this.sendVoteRequest(now, out);
  }

  sendVoteRequest(now: number, out: MasterEffect[]): void {
    const { heartbeatIntervalMs: intervalMs, isNominated = false } = this.options;
    // A node whose disk has stopped falls silent, and lets another one stand.
    const isAwaited = isNominated && this.waitsForDisks;
    if (!this.isOwnVoteDurable && !isAwaited) return;
    const isRecent = isAwaited || now - this.ownVoteDurableAt < electionTimeoutMs(this.options);
    this.nextRequestAt = now + Math.min(intervalMs, isRecent ? repeatMs(this.options) : intervalMs);
    out.push({ do: 'broadcast', message: this.message() });
  }

  /** Sends the vote request to a node that has not received it. */
  sendVoteRequestTo(to: string, out: MasterEffect[]): void {
    if (this.isOwnVoteDurable) out.push({ do: 'send', to, message: this.message() });
  }

  recordVote(now: number, vote: MessageOf<'vote'>, replyTo: string | null, out: MasterEffect[]): void {
    if (isSameEpoch(vote, this.voteRequest)) this.pace.recordVote(now);
    this.election.recordVote(vote, replyTo);
    const ahead = this.election.mostUpToDate;
    if (!this.isOwnVoteDurable || this.catchUp !== null || (this.election.won && this.isWhole)) return;
    if (ahead === null || ahead.replyTo === null || !isSameEpoch(vote, this.voteRequest)) return;
    const asker = { ...this.voteRequest, node: this.options.self.node };
    this.catchUp = new CatchUp(this.log, { ...ahead, replyTo: ahead.replyTo }, asker, now, this.options.stalls);
    const { node, last } = ahead;
    const facts = { from: node, log: `${this.log.outline}`, index: last.index, epoch: last.epoch };
    out.push(trace('info', 'log.catching-up', facts));
    this.catchUp.ask(now, out);
  }

  /** Takes an answer of the source of the catch-up. */
  receive(now: number, message: MessageOf<'entries' | 'diverged' | 'trimmed'>, out: MasterEffect[]): void {
    if (this.catchUp === null || !isSameEpoch(message, this.voteRequest)) return;
    if (message.type === 'entries') this.catchUp.receive(now, message, out);
    else if (message.type === 'trimmed') this.catchUp.trimmed(now, message, out);
    else this.catchUp.diverged(now, message, out);
    this.checkIsOver(now);
  }

  /** Fetched records are durable. */
  recordStored(now: number, out: MasterEffect[]): void {
    this.catchUp?.proceed(now, out);
    this.checkIsOver(now);
  }

  tick(now: number, out: MasterEffect[]): void {
    this.waitsForDisks = this.pace.isWaiting(now);
    if (now >= this.nextRequestAt) this.sendVoteRequest(now, out);
    this.catchUp?.ask(now, out);
    this.checkIsOver(now);
  }

  /** The missing condition, as words that follow "waiting for". */
  waitingFor(bootstrap: BootstrapSituation): string {
    const force = this.lacksVoters ? ', or else for an operator to force the log (rlog force)' : '';
    if (this.lacksVoters && (this.isBlank || !this.isWhole))
      return `votes from the former stores of ${this.lostVoters.map(nodeLabel).join(', ')}${force}`;
    if (this.catchUp !== null) {
      const { node, last } = this.catchUp.source;
      return `the log of ${nodeLabel(node)}, which is ahead (index ${last.index} of epoch ${last.epoch}; here ${this.log.outline.lastIndex})`;
    }
    if (!this.isBlank && !this.isWhole) return this.wordOfALog(bootstrap);
    const { votes, from } = this.election.missing;
    if (from.length > 0)
      return `${votes} more ${votes === 1 ? 'vote' : 'votes'} from ${from.map(nodeLabel).join(', ')}${force}`;
    if (!this.isBlank) return 'answers from its members';
    return this.wordOfALog(bootstrap);
  }

  toString(): string {
    return `${this.election}${this.catchUp === null ? '' : ` catching up from ${this.catchUp.source.node}`}`;
  }

  /**
   * A log exists once it has a configuration: the first write may have been torn after its first
   * record.
   */
  private get isBlank(): boolean {
    return this.log.outline.newestConfiguration().members === null;
  }

  /**
   * Do the records belong to the log that the vote request names? A master cannot lead a later branch of
   * which it knows only the identity, unless an operator gives that branch up.
   */
  private get isWhole(): boolean {
    return this.log.outline.identity !== null && this.log.outline.identity === this.voteRequest.log;
  }

  /** Did this store bootstrap the log, with a first write that was torn after its first record? */
  private get isTornBootstrap(): boolean {
    return this.isWhole && isTornBootstrap(this.log.outline.bootstrapVoter, this.options.self);
  }

  private bootstrapFacts(now: number, bootstrap: BootstrapSituation): BootstrapFacts {
    const { secondaries, needsVotes } = this.options;
    // A node that belongs to a log without holding it bootstraps none. Neither does a node that has fetched
    // only the first records of a log.
    const isBlank = this.isBlank && (this.voteRequest.log === null || this.isTornBootstrap);
    const hasSettled = now >= this.ownVoteDurableAt + SETTLING_INTERVALS * this.options.heartbeatIntervalMs;
    return { ...bootstrap, isBlank, secondaries, needsVotes, answered: this.election.answered, hasSettled };
  }

  private wordOfALog({ mode, freshBroker, someoneHoldsALog }: BootstrapSituation): string {
    const silent = this.options.secondaries.filter((node) => !this.election.hasHeard(node));
    const from = silent.length === 0 ? '' : `; no answer yet: ${silent.map(nodeLabel).join(', ')}`;
    if (this.voteRequest.log !== null)
      return `the log ${this.voteRequest.log}, which this node belongs to and does not hold${from}`;
    if (someoneHoldsALog) return `a majority of the voters of a log that another node holds${from}`;
    if (mode === 'never') return `a master that may bootstrap the log: this one may not${from}`;
    if (silent.length > 0) return `answers from ${silent.map(nodeLabel).join(', ')}, which may hold the log`;
    return freshBroker ? 'answers from its secondaries' : NOWHERE;
  }

  private checkIsOver(now: number): void {
    if (this.catchUp?.isDone === true || this.catchUp?.isStalled(now) === true) this.isOver = true;
  }

  private message(): MessageOf<'claim'> {
    const { outline } = this.log;
    return { type: 'claim', ...this.voteRequest, ...this.options.self, ...saidEnd(outline.last, outline.lastSeq) };
  }
}

const NOWHERE =
  'an operator: a log of this name exists or existed, and no reachable node holds it. Start a node that holds it, or restore a backup; or, if the log is lost permanently, bootstrap a new one: rlog force --new';
