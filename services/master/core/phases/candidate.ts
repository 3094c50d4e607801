/**
 * Runs a master as Raft's candidate, for one epoch.
 *
 * election/campaign.ts counts the votes. If a node refuses its vote because its log is ahead, the campaign
 * fetches the missing records from that node (a *catch-up*). This file acts on the campaign's verdict: the
 * node becomes the leader, or returns to standby. A sole voter, a force and a bootstrap that an operator has
 * asked for can win without a majority of the nodes, so they must pass further checks (`mustAwaitMembers`,
 * `mustConfirmLock`).
 *
 * A *readmission* is a leader's way to give restarted in-memory members their votes back. It is safe only if
 * the leader can rule out that another master was elected meanwhile (members/readmission.ts).
 */
import { extendsLog } from '#protocol/identity';
import { trace } from '#protocol/trace';
import { isSameEpoch, type MessageOf } from '#protocol/wire/messages';
import { majority, nodeCount } from '#protocol/write-concern';
import type { BootstrapSituation, Campaign } from '../election/campaign';
import type { Step } from '../events';
import type { Addressed, Phase, PhaseEvent, RaftNode } from './phase';

export class Candidate implements Phase {
  readonly name = 'candidate';
  readonly canForce = true;

  constructor(
    private readonly raft: RaftNode,
    readonly campaign: Campaign,
  ) {}

  step(event: PhaseEvent, step: Step): void {
    const { raft, campaign } = this;
    const { now, out } = step;
    switch (event.type) {
      case 'hardStateSaved':
        if (!isSameEpoch(campaign.epochId, event.hardState)) return;
        campaign.recordOwnVoteDurable(now, out);
        return this.poll(step);
      case 'vote':
        this.recordVote(event, step);
        return this.poll(step);
      case 'fetched':
        campaign.receive(now, event.message, out);
        // The fetched configuration may name other members than the settings do.
        raft.state.membership.followConfiguration();
        return this.poll(step);
      case 'tickElection':
        campaign.tick(now, out);
        return this.poll(step);
      case 'forced':
        // `best` continues the most up-to-date reachable log. `new` starts a new log, and reaches the
        // campaign through `bootstrapFacts` instead.
        if (event.begin === 'best') campaign.force();
        return this.poll(step);
      case 'lockConfirmed':
        // Only the confirmations that a leader requests for a readmission have a `round`. Such a confirmation
        // does not answer this campaign's request.
        return event.round === undefined && raft.state.broker.hasLock
          ? this.poll(step, { isLockConfirmed: true })
          : undefined;
      case 'connected':
        return campaign.sendVoteRequest(now, out);
      case 'fromStaleMember':
        // The member is still in an earlier epoch, so it may have missed the vote request.
        return event.replyTo === null ? undefined : campaign.sendVoteRequestTo(event.replyTo, out);
      case 'logReported':
        return this.adoptReportedLog(step);
      case 'stored':
        raft.state.hasFailedCatchUp = false;
        return campaign.recordStored(now, out);
      case 'storeFailed':
        // After a fatal failure, master.ts halts the node.
        return event.fatal ? undefined : this.abandon(step);
      case 'up':
        // This node has just taken the lock.
        return this.votesEndWithLock ? raft.becomeStandby(step) : undefined;
      case 'locked':
        // Another process has the lock.
        return raft.becomeStandby(step);
      default:
        return;
    }
  }

  /**
   * Returns the number of steps that the catch-up has made. If the number stays the same for long, the master
   * releases the lock so that another master can try. Returns null while an operator's force keeps the lock
   * in any case.
   */
  progress(now: number): number | null {
    return this.raft.state.force.keepsLock(now) ? null : this.campaign.progress;
  }

  /**
   * Returns whether the campaign waits for a timer or a disk sync, and not for missing nodes. The master then
   * keeps the lock, because the next holder would wait just as long.
   */
  waitsForTime(now: number): boolean {
    const { listening, campaignAfter } = this.raft.state;
    const listensForLogs = this.isBootstrapping(now) && !listening.isComplete(now);
    // `campaignAfter` is the end of a wait for a rival master that may be leading without the lock.
    return listensForLogs || now < campaignAfter || this.campaign.waitsForDisks;
  }

  waitingFor(now: number): string {
    return this.campaign.waitingFor(this.bootstrapFacts(now));
  }

  /**
   * Returns whether there is no log to recover as far as this node knows, so that it only waits for other
   * nodes. A sole voter that waits for its members' answers counts as bootstrapping too.
   */
  isBootstrapping(now: number): boolean {
    return this.campaign.isBootstrapping(this.bootstrapFacts(now)) || this.mustAwaitMembers(now);
  }

  bootstrapFacts(now: number): BootstrapSituation {
    const { settings, listening, declaration, force, hardState } = this.raft.state;
    const holders = listening.heard.holders(now, hardState.identity).length + listening.foreigners.all(now).length;
    return {
      mode: settings.bootstrap,
      inMemory: settings.inMemory,
      // The broker is *fresh* if it lacks the exchange that a leader of this log would have declared.
      freshBroker: declaration.isBrokerFresh && !listening.hasHeardOfALog,
      someoneHoldsALog: holders > 0,
      hasListened: listening.isComplete(now),
      isForced: force.isNewLogForced,
    };
  }

  /**
   * Returns whether a sole voter must wait before it leads, because its members may hold a different or
   * longer log. It waits until a quorum has reported the ends of their logs, or for the longest time that a
   * live node may be silent.
   */
  mustAwaitMembers(now: number): boolean {
    const hasListened = this.raft.state.listening.isComplete(now) && this.campaign.hadTimeToAnswer(now);
    return this.isUnansweredSoleVoter && !hasListened;
  }

  /**
   * Returns whether a reachable node has not yet reported its log's voters, which it does only in a vote. An
   * operator's force waits for that report (forced-recovery.ts). A node may be unable to vote, so the wait
   * ends after `unhealthyAfterMs`.
   */
  awaitsLogReport(now: number): boolean {
    const { listening, settings } = this.raft.state;
    if (now >= this.campaign.ownVoteDurableAt + settings.unhealthyAfterMs) return false;
    return listening.heard.all(now).some(({ node, log, voters }) => {
      // `voters` stays empty until the node has reported its configuration in a vote.
      const hasUndescribedLog = log !== null && voters.length === 0;
      return hasUndescribedLog && !this.campaign.hasHeard(node);
    });
  }

  /**
   * Whether the broker must confirm the lock before this node leads.
   *
   * That is necessary if the node wins only because it has heard no other node. A process that was paused or
   * cut off hears none either, and may have lost the lock. A force needs the confirmation too, because its
   * campaign may take long.
   */
  get mustConfirmLock(): boolean {
    const { settings, force, log } = this.raft.state;
    const isBlank = log.outline.newestConfiguration().members === null;
    return force.isGiven || this.isUnansweredSoleVoter || (isBlank && settings.bootstrap === 'new');
  }

  toString(): string {
    return `${this.name} (${this.campaign})`;
  }

  /**
   * Whether this node's own vote is enough to win, but too few members have answered to form a quorum with
   * it.
   */
  private get isUnansweredSoleVoter(): boolean {
    const { members } = this.raft.state.membership;
    const answered = members.filter((node) => this.campaign.hasHeard(node)).length;
    return this.campaign.isDecidedBySoleVoter && answered < majority(nodeCount(members.length)) - 1;
  }

  /**
   * Whether the votes so far must be discarded when the lock is taken anew. While this node lacked the lock,
   * an in-memory voter may have restarted, and another master may have readmitted its new store. The vote of
   * the former store is then outdated. A readmission by this node also needs an election under one unbroken
   * lock. A promotable node never readmits members.
   */
  private get votesEndWithLock(): boolean {
    const { promotable, inMemory } = this.raft.state.settings;
    return promotable !== true && (inMemory || this.campaign.hasAnswerFromInMemoryStore);
  }

  private recordVote({ message: vote, replyTo }: Addressed<MessageOf<'vote'>>, step: Step): void {
    const { hardState } = this.raft.state;
    // A vote also reports the voter's trim point. This node takes it only from a log of its own branch,
    // because a force may have lost a trim and reused its seqs.
    if (vote.lastLog === hardState.identity) hardState.learnTrim(vote, step);
    this.campaign.recordVote(step.now, vote, replyTo, step.out);
    step.out.push(trace('debug', 'vote.received', { peer: vote.node, granted: vote.granted, epoch: vote.claimed }));
  }

  /**
   * Ends the campaign if it is decided. `isLockConfirmed` is true if the broker has just confirmed the lock.
   */
  private poll(step: Step, { isLockConfirmed = false } = {}): void {
    const { raft, campaign } = this;
    const { state } = raft;
    const verdict = campaign.verdict(step.now, this.bootstrapFacts(step.now));
    if (verdict === 'pending') return;
    // `retry` means that a catch-up has finished or timed out, so the node must campaign again in a higher
    // epoch. Each catch-up in a row that made no progress doubles the timeout of the next, up to a limit.
    state.stalledCatchUps = verdict === 'retry' && campaign.progress === 0 ? state.stalledCatchUps + 1 : 0;
    if (verdict === 'retry') return raft.becomeStandby(step);
    if (verdict === 'contradicted') {
      // The log that is ahead lacks records that are committed here. An operator has to choose between the
      // two.
      raft.becomeStandby(step, campaign.source);
      return raft.revokeForce(step);
    }
    if (campaign.isDecidedBySoleVoter && state.isBehind(step.now)) return this.renewStore(step);
    if (this.mustAwaitMembers(step.now)) return;
    if (this.mustConfirmLock && !isLockConfirmed) step.out.push({ do: 'confirmLock' });
    else raft.becomeLeader(campaign.epochId, step);
  }

  /**
   * Asks the driver for a new store id, because this store has lost records. No other node can be elected in
   * place of a sole voter, so a longer log elsewhere shows that this store was rolled back to an older state.
   */
  private renewStore({ now, out }: Step): void {
    const { state } = this.raft;
    if (state.isRenewing) return;
    state.isRenewing = true;
    const ahead = state.listening.heard.best(now, state.hardState.identity)?.node;
    out.push(trace('error', 'store.rolled-back', { lastSeq: state.log.outline.lastSeq, ahead }), { do: 'renewStore' });
  }

  /** Adopts a log that this node lacks, once enough nodes report it (election/heard-logs.ts). */
  private adoptReportedLog(step: Step): void {
    const { force, self, listening, hardState } = this.raft.state;
    const { identity } = hardState;
    if (this.campaign.isCatchingUp) return;
    // While an operator's force is being prepared, this node may adopt the log that the force would continue,
    // even if too few nodes report that log.
    const logToForce = force.isPrepared(step.now) ? listening.heard.toForce(step.now, identity) : null;
    const log = listening.heard.adoptable(step.now, identity, self) ?? logToForce;
    if (log === null || !extendsLog(log, identity)) return;
    this.raft.adoptLog(log, step);
    // The vote request does not name the adopted log, so this campaign ends.
    this.raft.becomeStandby(step);
  }

  /** Gives up the campaign, because the store has failed to write the fetched records. */
  private abandon(step: Step): void {
    const { hasSpace, force } = this.raft.state;
    this.raft.state.hasFailedCatchUp = true;
    this.raft.becomeStandby(step);
    // With a full disk, another campaign would fail too. Releasing the lock lets a node that has the records
    // be elected.
    if (!hasSpace && !force.keepsLock(step.now)) this.raft.releaseLock(step);
  }
}
