/**
 * Holds a master's phase, and makes every transition between phases, as etcd's raft.go does.
 *
 *     standby ──it holds the lock, or is nominated──▶ candidate ──a majority votes──▶ leader
 *     candidate ──outbid, caught up, or locked out──▶ standby
 *     leader ──a higher epoch is seen, or a force──▶ standby
 *
 * A leader outlives its lock. While another process has the lock, a leader that needs it accepts no appends
 * but keeps its waiting clients. That process may be this node's own half-open connection, and safety comes
 * from epochs, not from the lock.
 */
import type { Identity } from '#protocol/identity';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { EpochId, Sender } from '#protocol/wire/messages';
import type { Campaign } from './election/campaign';
import { contradiction } from './election/force';
import type { Step } from './events';
import { Candidate } from './phases/candidate';
import { Leader } from './phases/leader';
import type { PhaseEvent, RaftNode } from './phases/phase';
import { Standby } from './phases/standby';
import type { MasterState } from './state';

/**
 * The progress of a master whose members hold another log. It never changes, so the lock is soon
 * released to a master that may hold that log.
 */
const OUTNUMBERED = -1;

export class Raft implements RaftNode {
  /** Changes by the `become` methods only. */
  phase: Standby | Candidate | Leader;

  constructor(readonly state: MasterState) {
    this.phase = new Standby(this);
  }

  get leader(): Leader | null {
    return this.phase.name === 'leader' ? this.phase : null;
  }

  /** Raft's term: the leader's epoch, or else the one that this node voted in last. */
  get epoch(): EpochId {
    return this.leader?.leadership.id ?? this.state.hardState.current;
  }

  /**
   * Must this node hold the lock to campaign or to lead? Not where a majority stands behind it. A sole
   * voter has none but itself.
   */
  get needsLock(): boolean {
    const { hasPreVotes, isNominated, log } = this.state;
    const isBacked = hasPreVotes && (this.phase.name === 'leader' || isNominated);
    return !isBacked || (log.outline.newestConfiguration().members?.voters.length ?? 0) < 2;
  }

  /** May this node campaign, announce and take its members' messages now? */
  get canSend(): boolean {
    return this.state.broker.hasLock || (this.state.broker.hasControl && !this.needsLock);
  }

  /** Another process has the lock, and this node needs it. */
  get isLockedOut(): boolean {
    return this.state.broker.lockedOut && this.needsLock;
  }

  /** As `Standby.contradictedBy`. */
  contradictedBy(now: number): string | null {
    return this.phase.name === 'standby' ? this.phase.contradictedBy(now) : null;
  }

  /** As `Phase.waitingFor`, but an obstacle that needs an operator comes first. */
  waitingFor(now: number): string {
    const { broker, membership } = this.state;
    const contradictedBy = this.contradictedBy(now);
    if (broker.trouble !== null) return `the broker (${broker.trouble})`;
    if (contradictedBy !== null) return contradiction(contradictedBy);
    if (membership.isOutsider) return 'another node to lead: this node is not a member of the log';
    return this.phase.waitingFor(now);
  }

  step(event: PhaseEvent, step: Step): void {
    this.phase.step(event, step);
  }

  becomeStandby(step: Step, contradictedBy: Voter | null = null): Standby {
    this.leader?.end(step);
    if (this.phase.name !== 'standby') this.phase = new Standby(this, contradictedBy);
    return this.phase;
  }

  becomeCandidate(campaign: Campaign): void {
    this.phase = new Candidate(this, campaign);
    this.state.counters.electionsStarted += 1;
    this.state.readmission.recordVoteRequest(campaign.voteRequest.epoch);
  }

  becomeLeader(voteRequest: Sender, step: Step): void {
    this.phase = new Leader(this, voteRequest, step.now);
    this.state.isNominated = false;
    this.state.counters.electionsWon += 1;
    this.phase.start(step);
  }

  /**
   * Another node has reached `epoch`. The next campaign is for a higher one. Unless a force waits, a deposed
   * leader first lets go of its role or its lock, or two leaders would depose each other for ever.
   */
  stepDown(epoch: number, step: Step): Standby {
    this.state.highestEpochSeen = Math.max(this.state.highestEpochSeen, epoch);
    const { leader } = this;
    if (leader === null) return this.becomeStandby(step);
    step.out.push(trace('warn', 'leader.deposed', { epoch: this.epoch.epoch, seen: epoch }));
    const standby = this.becomeStandby(step);
    const { force, hasPreVotes, settings } = this.state;
    if (force.keepsLock(step.now)) return standby;
    if (hasPreVotes) standby.isSuperseded = true;
    // Without votes, the next holder would lead at once and erase this node's entries.
    else if (leader.hasLedUnderLock && settings.quorumAppend) this.releaseLock(step);
    return standby;
  }

  /** Steps down without another campaign: this promotable node changes its role to secondary. */
  becomeFollower(epoch: number, step: Step): void {
    this.revokeForce(step);
    this.stepDown(epoch, step).isSuperseded = true;
  }

  /**
   * This node belongs to the log from now on: an elected master or a majority of voters has it. An
   * operator who ordered a force did not know of it.
   */
  adoptLog(log: Identity, step: Step): void {
    const { hardState } = this.state;
    this.revokeForce(step);
    step.out.push(trace('info', 'log.adopted', { log, formerly: hardState.identity }));
    hardState.save({ identity: log }, step);
  }

  /** Revokes an operator's force and its campaign, because another master may accept appends meanwhile. */
  revokeForce(step: Step): void {
    if (!this.state.force.revoke()) return;
    step.out.push(trace('warn', 'force.revoked', { epoch: this.state.hardState.current.epoch }));
    if (this.phase.name === 'candidate') this.becomeStandby(step);
  }

  /** Releases the lock if the phase has long made no progress (election/lock-yield.ts). */
  tickLock(random: number, step: Step): void {
    const { state, phase } = this;
    const isOutnumbered = state.isOutnumbered(step.now);
    // A nominated candidate has its own timeout, with the lock or without (promotable/core/succession.ts).
    if (!isOutnumbered && state.isNominated && !this.needsLock) return;
    if (!isOutnumbered && phase.waitsForTime(step.now)) state.lockYield.restart();
    const progress = isOutnumbered ? OUTNUMBERED : phase.progress(step.now);
    const isShortOfNodes = !isOutnumbered && state.membership.isShortOfNodes;
    if (state.lockYield.hasEnded(step.now, { progress, isShortOfNodes, random })) this.releaseLock(step, isOutnumbered);
  }

  releaseLock(step: Step, isOutnumbered = false): void {
    this.state.broker.giveUpLock();
    const facts = { epoch: this.epoch.epoch, waitingFor: this.waitingFor(step.now) };
    step.out.push({ do: 'yield', isOutnumbered }, trace('info', 'lock.released', facts));
  }
}
