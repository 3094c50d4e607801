/**
 * Runs one campaign of a master: it sends the vote request for one epoch, counts the votes (election.ts), and
 * fetches the records that the master lacks (catch-up.ts). phases/candidate.ts feeds it events and acts on
 * its `verdict`.
 *
 *     saving its own vote ──the vote is durable──▶ requesting votes
 *     requesting votes ──a majority grants──▶ `won`
 *                   ├──no log exists, and one may be bootstrapped (bootstrap.ts)──▶ `won`
 *                   ├──an operator forces it, and no node reports a log that is ahead──▶ `won`
 *                   ├──it holds the log, and needs no votes (QUORUM_APPEND=false)──▶ `won`
 *                   └──a node refuses because its log is ahead──▶ catching up
 *     catching up ──done, or the source is silent──▶ `retry`
 *     catching up ──the source lacks records that are committed here──▶ `contradicted`
 *
 * `retry` means that the master campaigns again in a higher epoch. `contradicted` needs an operator, who must
 * choose one of the two logs.
 *
 * The vote request is repeated, because a node that was away or changing its role has missed it. It is
 * repeated quickly at first, and then once per heartbeat interval.
 *
 * A master normally saves its own vote before it requests others. A *nominated* node (one that has won a
 * pre-vote, or is the named successor) does both at once. All votes are then synced in parallel, and the
 * voters hear from it meanwhile. It still cannot win before its own vote is durable.
 */

import { electionTimeoutMs, repeatMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { nodeLabel } from '#protocol/node-label';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { endFields, isSameEpoch, type MessageOf, type Sender } from '#protocol/wire/messages';
import { majority } from '#protocol/write-concern';
import type { MasterEffect } from '../events';
import { type BootstrapFacts, isTornBootstrap, mayBootstrap } from './bootstrap';
import { CatchUp } from './catch-up';
import { Election, type Refuser } from './election';
import { VotePace } from './vote-pace';

/** The facts that a campaign begins with. */
interface CampaignOptions extends Timers {
  /**
   * The epoch and reign for which this node requests votes, and the log that it wants to lead. `log` is null
   * if this node knows of none.
   */
  readonly epochId: Sender;
  readonly self: Voter;
  /** The other members that the settings name. */
  readonly secondaries: readonly string[];
  /** False with QUORUM_APPEND=false, where a master leads without votes. */
  readonly needsVotes: boolean;
  /**
   * An operator has forced the log to continue without a majority, from the most up-to-date reachable copy.
   */
  readonly forced: boolean;
  /** This node may request votes without the lock. The default is false. */
  readonly isNominated?: boolean;
  /**
   * The number of consecutive earlier catch-ups that ended without progress. Each doubles the time for which
   * the next catch-up waits for a silent source, up to a limit. The default is 0.
   */
  readonly stalls?: number;
}

/**
 * The bootstrap facts that the caller supplies with each call. The campaign adds the others itself. This file
 * reads three of them:
 *
 * - `mode` says when this master may bootstrap: on evidence that no log exists (`auto`), on an operator's
 *   word (`new`), or `never`.
 * - `freshBroker` is such evidence: the broker lacks the exchange that a leader declares, and no node has
 *   reported a log.
 * - `someoneHoldsALog` means that a node has recently reported a log other than this master's.
 */
export type BootstrapSituation = Omit<
  BootstrapFacts,
  'answered' | 'secondaries' | 'needsVotes' | 'hasNoLog' | 'hadTimeForAnswers'
>;

/**
 * The number of heartbeat intervals for which a forced candidate or a sole voter waits for answers. Neither
 * needs a vote, but a node whose log is ahead must get the time to say so.
 */
const ANSWER_INTERVALS = 2;

/**
 * The number of heartbeat intervals for which a bootstrap waits for the answers of connected nodes. Answers
 * take milliseconds, so half an interval is ample.
 */
const BOOTSTRAP_ANSWER_INTERVALS = 0.5;

/** One campaign, in one epoch. Times are in milliseconds. */
export class Campaign {
  /**
   * Whether a vote may still be waiting for a sync, here or on a voter, as of the last tick (vote-pace.ts).
   */
  waitsForDisks = true;
  /**
   * The time at which the own vote became durable, or infinity until then. Waits for answers count from it.
   */
  ownVoteDurableAt: number = Number.POSITIVE_INFINITY;
  private readonly pace: VotePace;
  private readonly election: Election;
  /** The last index of this node's log when the campaign began. */
  private readonly requestLastIndex: number;
  private isOwnVoteDurable = false;
  private nextRequestAt = 0;
  private catchUp: CatchUp | null = null;
  /** The catch-up is complete or has stalled, so the master must campaign again. */
  private hasCatchUpEnded = false;
  private isForced: boolean;

  constructor(
    private readonly log: ReplicaLog,
    private readonly options: CampaignOptions,
  ) {
    const { outline } = log;
    const voters = outline.newestConfiguration().members?.voters ?? [];
    this.election = new Election(options.epochId, options.self, outline.last, voters);
    this.requestLastIndex = outline.lastIndex;
    this.isForced = options.forced;
    this.pace = new VotePace(repeatMs(options));
  }

  /** The epoch, reign and log that this campaign's vote request names. */
  get epochId(): Sender {
    return this.options.epochId;
  }

  get isCatchingUp(): boolean {
    return this.catchUp !== null;
  }

  /** The node whose log is being fetched, or null if there is no catch-up. */
  get source(): Refuser | null {
    return this.catchUp?.source ?? null;
  }

  /** The number of batches and truncations that the catch-up has applied, or 0 without a catch-up. */
  get progress(): number {
    return this.catchUp?.steps ?? 0;
  }

  /**
   * Whether this campaign is decided by the vote of a sole voter, and not by a force or QUORUM_APPEND=false.
   * It can be won before any other node has reported its log, so phases/candidate.ts makes further checks.
   */
  get isDecidedBySoleVoter(): boolean {
    const { members } = this.log.outline.newestConfiguration();
    return members?.voters.length === 1 && !this.isForced && this.options.needsVotes;
  }

  /** The names of the voters whose node now runs with another store. */
  get lostVoters(): readonly string[] {
    return this.election.lost.map(({ node }) => node);
  }

  /** Whether so many of the voters' stores are lost that the others cannot form a majority. */
  get lacksVoters(): boolean {
    const { knownVoters: voters, lost } = this.election;
    const dependsOnVotes = this.catchUp === null && !this.isForced && this.options.needsVotes;
    return dependsOnVotes && lost.length > 0 && voters.length - lost.length < majority(voters.length);
  }

  /**
   * Whether a node with an in-memory store has answered, with a grant or a refusal. Such an answer may be
   * outdated once this node has lost the lock. The other node may have restarted with an empty store, and
   * another master may have made that store a voter (members/readmission.ts).
   */
  get hasAnswerFromInMemoryStore(): boolean {
    return [...this.election.answered.values()].some(({ inMemory }) => inMemory);
  }

  /** Returns whether `node` has adopted this campaign's epoch and answered, with a grant or a refusal. */
  hasHeard(node: string): boolean {
    return this.election.hasHeard(node);
  }

  /** Returns whether a connected node whose log is ahead has had the time to say so. */
  hadTimeToAnswer(now: number): boolean {
    return now >= this.ownVoteDurableAt + ANSWER_INTERVALS * this.options.heartbeatIntervalMs;
  }

  /** Lets this campaign win without a majority, on an operator's order. */
  force(): void {
    this.isForced = true;
  }

  /** Returns the outcome so far. The diagram at the top of this file shows the cases. */
  verdict(now: number, bootstrap: BootstrapSituation): 'pending' | 'won' | 'retry' | 'contradicted' {
    if (!this.isOwnVoteDurable) return 'pending';
    if (this.catchUp?.isContradicted === true) return 'contradicted';
    if (this.hasCatchUpEnded) return 'retry';
    // The votes were granted for the log that the vote request described. They do not count once a catch-up
    // has changed that log.
    const isUnchanged = this.log.outline.lastIndex === this.requestLastIndex && this.log.isIdle && this.progress === 0;
    if (this.election.won && isUnchanged && this.holdsRequestedLog) return 'won';
    if (this.catchUp !== null) return 'pending';
    if (mayBootstrap(this.bootstrapFacts(now, bootstrap))) return 'won';
    if (this.isForced && this.hasConfiguration && this.hadTimeToAnswer(now)) return 'won';
    if (!this.holdsRequestedLog) return 'pending';
    const winsWithoutVotes = !this.options.needsVotes && this.hasConfiguration;
    return winsWithoutVotes ? 'won' : 'pending';
  }

  /**
   * Returns whether no log exists yet, as far as this node knows. The master then has nothing to recover, and
   * only waits for the nodes with which to bootstrap a log.
   */
  isBootstrapping({ mode, freshBroker, someoneHoldsALog }: BootstrapSituation): boolean {
    return !this.hasConfiguration && !someoneHoldsALog && (mode === 'new' || (mode === 'auto' && freshBroker));
  }

  /** Starts the campaign. The caller has just begun to save this node's own vote. */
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

  /**
   * Broadcasts the vote request, if it may be sent yet, and schedules its repetition. A failover waits for
   * the votes, so the request is repeated quickly for one election timeout, and then once per heartbeat.
   */
  sendVoteRequest(now: number, out: MasterEffect[]): void {
    const { heartbeatIntervalMs: intervalMs, isNominated = false } = this.options;
    // A nominated node requests votes before its own is durable, but only for a limited time. If its disk has
    // stopped, it falls silent so that another node can campaign.
    const mayRequestEarly = isNominated && this.waitsForDisks;
    if (!this.isOwnVoteDurable && !mayRequestEarly) return;
    const isRecent = mayRequestEarly || now - this.ownVoteDurableAt < electionTimeoutMs(this.options);
    this.nextRequestAt = now + (isRecent ? Math.min(intervalMs, repeatMs(this.options)) : intervalMs);
    out.push({ do: 'broadcast', message: this.message() });
  }

  /** Sends the vote request to the queue of a node that has missed it. */
  sendVoteRequestTo(to: string, out: MasterEffect[]): void {
    if (this.isOwnVoteDurable) out.push({ do: 'send', to, message: this.message() });
  }

  /**
   * Records a grant or a refusal. Starts a catch-up if a node is ahead and the votes have not decided yet.
   */
  recordVote(now: number, vote: MessageOf<'vote'>, replyTo: string | null, out: MasterEffect[]): void {
    const isForThisCampaign = isSameEpoch(vote, this.epochId);
    if (isForThisCampaign) this.pace.recordVote(now);
    this.election.recordVote(vote, replyTo);
    const ahead = this.election.mostUpToDate;
    if (!this.isOwnVoteDurable || this.catchUp !== null) return;
    if (this.election.won && this.holdsRequestedLog) return;
    if (ahead === null || ahead.replyTo === null || !isForThisCampaign) return;
    const asker = { ...this.epochId, node: this.options.self.node };
    this.catchUp = new CatchUp(this.log, { ...ahead, replyTo: ahead.replyTo }, asker, now, this.options.stalls);
    const { node, last } = ahead;
    const facts = { from: node, log: `${this.log.outline}`, index: last.index, epoch: last.epoch };
    out.push(trace('info', 'log.catching-up', facts));
    this.catchUp.ask(now, out);
  }

  /** Handles an answer to one of the catch-up's fetches. */
  receive(now: number, message: MessageOf<'entries' | 'diverged' | 'trimmed'>, out: MasterEffect[]): void {
    if (this.catchUp === null || !isSameEpoch(message, this.epochId)) return;
    if (message.type === 'entries') this.catchUp.receive(now, message, out);
    else if (message.type === 'trimmed') this.catchUp.trimmed(now, message, out);
    else this.catchUp.diverged(now, message, out);
    this.checkCatchUpEnded(now);
  }

  /** Continues the catch-up after fetched records have become durable. */
  recordStored(now: number, out: MasterEffect[]): void {
    this.catchUp?.proceed(now, out);
    this.checkCatchUpEnded(now);
  }

  tick(now: number, out: MasterEffect[]): void {
    this.waitsForDisks = this.pace.isWaiting(now);
    if (now >= this.nextRequestAt) this.sendVoteRequest(now, out);
    this.catchUp?.ask(now, out);
    this.checkCatchUpEnded(now);
  }

  /** Describes for an operator what the campaign lacks, in words that can follow "waiting for". */
  waitingFor(bootstrap: BootstrapSituation): string {
    const force = this.lacksVoters ? ', or else for an operator to force the log (rlog force)' : '';
    if (this.lacksVoters && (!this.hasConfiguration || !this.holdsRequestedLog))
      return `votes from the former stores of ${this.lostVoters.map(nodeLabel).join(', ')}${force}`;
    if (this.catchUp !== null) {
      const { node, last } = this.catchUp.source;
      return `the log of ${nodeLabel(node)}, which is ahead (index ${last.index} of epoch ${last.epoch}; here ${this.log.outline.lastIndex})`;
    }
    if (this.hasConfiguration && !this.holdsRequestedLog) return this.waitingForLog(bootstrap);
    const { votes, from } = this.election.missing;
    if (from.length > 0)
      return `${votes} more ${votes === 1 ? 'vote' : 'votes'} from ${from.map(nodeLabel).join(', ')}${force}`;
    if (this.hasConfiguration) return 'answers from its members';
    return this.waitingForLog(bootstrap);
  }

  toString(): string {
    return `${this.election}${this.catchUp === null ? '' : ` catching up from ${this.catchUp.source.node}`}`;
  }

  /**
   * Whether this node's log has a configuration. A log without one may still have a record, because a first
   * write can be torn after its first record.
   */
  private get hasConfiguration(): boolean {
    return this.log.outline.newestConfiguration().members !== null;
  }

  /**
   * Whether this node's records belong to the log and branch that the vote request names. A master may have
   * learnt the identity of a later branch without getting any of its records. It then cannot lead, unless an
   * operator forces the log and so gives up that branch's entries.
   */
  private get holdsRequestedLog(): boolean {
    return this.log.outline.identity !== null && this.log.outline.identity === this.epochId.log;
  }

  /**
   * Whether the log's first record names this store. In a log without a configuration, this means that the
   * store's own first write was torn.
   */
  private get isTornBootstrap(): boolean {
    return this.holdsRequestedLog && isTornBootstrap(this.log.outline.bootstrapVoter, this.options.self);
  }

  private bootstrapFacts(now: number, bootstrap: BootstrapSituation): BootstrapFacts {
    const { secondaries, needsVotes } = this.options;
    // A node that belongs to a log without holding it must not bootstrap one. Neither must a node that has
    // fetched only the first records of a log.
    const hasNoLog = !this.hasConfiguration && (this.epochId.log === null || this.isTornBootstrap);
    const hadTimeForAnswers =
      now >= this.ownVoteDurableAt + BOOTSTRAP_ANSWER_INTERVALS * this.options.heartbeatIntervalMs;
    return { ...bootstrap, hasNoLog, secondaries, needsVotes, answered: this.election.answered, hadTimeForAnswers };
  }

  /** Does the work of `waitingFor` for a node that does not hold the log that it would lead. */
  private waitingForLog({ mode, freshBroker, someoneHoldsALog }: BootstrapSituation): string {
    const silent = this.options.secondaries.filter((node) => !this.election.hasHeard(node));
    const from = silent.length === 0 ? '' : `; no answer yet: ${silent.map(nodeLabel).join(', ')}`;
    if (this.epochId.log !== null)
      return `the log ${this.epochId.log}, which this node belongs to and does not hold${from}`;
    if (someoneHoldsALog) return `a majority of the voters of a log that another node holds${from}`;
    if (mode === 'never') return `a master that may bootstrap the log: this one may not${from}`;
    if (silent.length > 0) return `answers from ${silent.map(nodeLabel).join(', ')}, which may hold the log`;
    return freshBroker ? 'answers from its secondaries' : WAITING_FOR_LOST_LOG;
  }

  private checkCatchUpEnded(now: number): void {
    if (this.catchUp?.isDone === true || this.catchUp?.isStalled(now) === true) this.hasCatchUpEnded = true;
  }

  private message(): MessageOf<'claim'> {
    const { outline } = this.log;
    return { type: 'claim', ...this.epochId, ...this.options.self, ...endFields(outline.last, outline.lastSeq) };
  }
}

const WAITING_FOR_LOST_LOG =
  'an operator: a log of this name exists or existed, and no reachable node holds it. Start a node that holds it, or restore a backup; or, if the log is lost permanently, bootstrap a new one: rlog force --new';
