/**
 * Holds a master's current phase, and makes every transition between phases, as etcd's raft.go does. The
 * phases themselves are in phases/.
 *
 *     standby ──it holds the lock, or is nominated──▶ candidate ──a majority votes──▶ leader
 *     candidate ──outbid, caught up, or locked out──▶ standby
 *     leader ──a higher epoch is seen, or a force──▶ standby
 *
 * A candidate whose log is behind fetches the missing records. It then returns to standby and campaigns
 * again, because the votes so far were cast for its shorter log.
 *
 * A leader that loses the lock remains in the leader phase. If it needs the lock and another process has it,
 * the leader accepts no appends but keeps its waiting clients. That other process may be this node's own
 * half-open connection, and safety comes from epochs rather than from the lock.
 */
import type { Identity } from '#protocol/identity';
import { InvariantError } from '#protocol/invariant';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { type EpochId, isSameEpoch, type Sender } from '#protocol/wire/messages';
import type { Campaign } from './election/campaign';
import { contradiction } from './election/force';
import type { Step } from './events';
import { Candidate } from './phases/candidate';
import { Leader } from './phases/leader';
import type { PhaseEvent, RaftNode } from './phases/phase';
import { Standby } from './phases/standby';
import type { MasterState } from './state';

/**
 * The progress value of a master that is *outnumbered*: some members hold another log, and its own followers
 * are too few for a majority. The value never changes, so `LockYieldTimer` sees no progress and the lock is
 * released. A master that holds the other log can then take the lock.
 */
const OUTNUMBERED = -1;

export class Raft implements RaftNode {
  /** The current phase. Only the `become…` methods change it. */
  phase: Standby | Candidate | Leader;

  constructor(readonly state: MasterState) {
    this.phase = new Standby(this);
  }

  get leader(): Leader | null {
    return this.phase.name === 'leader' ? this.phase : null;
  }

  /** The current epoch (Raft's term): the leader's epoch, or else the epoch in which this node last voted. */
  get epoch(): EpochId {
    return this.leader?.leadership.id ?? this.state.hardState.current;
  }

  /**
   * Whether this node must hold the lock to campaign or to lead. A promotable node uses pre-votes
   * (`hasPreVotes`). As a leader or a nominated node, it is backed by a majority and needs no lock. A sole
   * voter always needs the lock, because no other voter backs it.
   */
  get needsLock(): boolean {
    const { hasPreVotes, isNominated, log } = this.state;
    const isBacked = hasPreVotes && (this.phase.name === 'leader' || isNominated);
    return !isBacked || (log.outline.newestConfiguration().members?.voters.length ?? 0) < 2;
  }

  /** Whether this node may campaign, announce, and handle its members' messages now. */
  get canSend(): boolean {
    return this.state.broker.hasLock || (this.state.broker.hasControl && !this.needsLock);
  }

  /** Whether another process has the lock while this node needs it. */
  get isLockedOut(): boolean {
    return this.state.broker.lockedOut && this.needsLock;
  }

  /**
   * Returns the node that keeps this standby from campaigning, or null if there is none. That node's log is
   * ahead, but lacks entries that are committed here.
   */
  contradictedBy(now: number): string | null {
    return this.phase.name === 'standby' ? this.phase.contradictedBy(now) : null;
  }

  /**
   * Returns what this master still needs before it can accept appends, as words that follow "waiting for". An
   * obstacle that needs an operator takes precedence over the phase's own condition.
   */
  waitingFor(now: number): string {
    const { broker, membership, hasSpace, hasFailedCatchUp } = this.state;
    const contradictedBy = this.contradictedBy(now);
    if (broker.trouble !== null) return `the broker (${broker.trouble})`;
    if (contradictedBy !== null) return contradiction(contradictedBy);
    if (membership.isOutsider) return 'another node to lead: this node is not a member of the log';
    if (!hasSpace && hasFailedCatchUp)
      return 'free disk space, to store the records that another node holds and this one lacks';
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
    this.checkTransition('standby', 'candidate', campaign.epochId);
    this.phase = new Candidate(this, campaign);
    this.state.counters.electionsStarted += 1;
    // A master may give restarted in-memory members their votes back only if no standby can have been elected
    // since this campaign. Holding the same lock throughout proves that, so the campaign's lock is recorded
    // (members/readmission.ts).
    this.state.readmission.recordVoteRequest(campaign.epochId.epoch);
  }

  becomeLeader(epochId: Sender, step: Step): void {
    this.checkTransition('candidate', 'leader', epochId);
    this.phase = new Leader(this, epochId);
    this.state.isNominated = false;
    this.state.hasFailedCatchUp = false;
    this.state.counters.electionsWon += 1;
    this.phase.start(step);
  }

  /**
   * Makes this node a standby, because another node has reached `epoch`. The next campaign will use a higher
   * epoch.
   *
   * A deposed leader also gives up the master's role or releases the lock, because two leaders would
   * otherwise depose each other forever. It keeps both while an operator is waiting for this node to carry
   * out a force.
   */
  stepDown(epoch: number, step: Step): Standby {
    this.state.highestEpochSeen = Math.max(this.state.highestEpochSeen, epoch);
    const { leader } = this;
    if (leader === null) return this.becomeStandby(step);
    step.out.push(trace('warn', 'leader.deposed', { epoch: this.epoch.epoch, seen: epoch }));
    const standby = this.becomeStandby(step);
    const { force, hasPreVotes, settings } = this.state;
    if (force.keepsLock(step.now)) return standby;
    // A superseded standby does not campaign, and its node is about to become a secondary.
    if (hasPreVotes) standby.isSuperseded = true;
    // `hasLedUnderLock` is false if the leader has only just regained the lock. It then keeps the lock,
    // because the rival has had its chance to take it. The lock is also kept with QUORUM_APPEND=false, where
    // its next holder would lead without votes and erase this node's entries.
    else if (leader.hasLedUnderLock && settings.quorumAppend) this.releaseLock(step);
    return standby;
  }

  /** Steps down without campaigning again. This promotable node will change its role to secondary. */
  becomeFollower(epoch: number, step: Step): void {
    this.revokeForce(step);
    this.stepDown(epoch, step).isSuperseded = true;
  }

  /**
   * Makes this node belong to `log`, which an elected master or a majority of its voters holds. A pending
   * force is revoked, because the operator who ordered it did not know of that log.
   */
  adoptLog(log: Identity, step: Step): void {
    const { hardState } = this.state;
    this.revokeForce(step);
    step.out.push(trace('info', 'log.adopted', { log, formerly: hardState.identity }));
    hardState.save({ identity: log }, step);
  }

  /**
   * Revokes an operator's force and ends its campaign. It is called when the force may be outdated, for
   * example because the lock is lost and another master may accept appends.
   */
  revokeForce(step: Step): void {
    if (!this.state.force.revoke()) return;
    step.out.push(trace('warn', 'force.revoked', { epoch: this.state.hardState.current.epoch }));
    if (this.phase.name === 'candidate') this.becomeStandby(step);
  }

  /**
   * Releases the lock if the phase has made no progress for a long time (election/lock-yield.ts). Another
   * master that waits for the lock may be the only one that can be elected or can commit.
   */
  tickLock(random: number, step: Step): void {
    const { state, phase } = this;
    const isOutnumbered = state.isOutnumbered(step.now);
    // A nominated candidate has its own timeout, whether or not it holds the lock
    // (services/promotable/core/succession.ts).
    if (!isOutnumbered && state.isNominated && !this.needsLock) return;
    // A wait for a timer or a disk sync does not count, because the lock's next holder would wait just as
    // long.
    if (!isOutnumbered && phase.waitsForTime(step.now)) state.lockYield.restart();
    const progress = isOutnumbered ? OUTNUMBERED : phase.progress(step.now);
    // The lock is also kept while too few nodes are alive for a majority, because no other master could do
    // better.
    const isShortOfNodes = !isOutnumbered && state.membership.isShortOfNodes;
    if (state.lockYield.hasEnded(step.now, { progress, isShortOfNodes, random })) this.releaseLock(step, isOutnumbered);
  }

  releaseLock(step: Step, isOutnumbered = false): void {
    this.state.broker.giveUpLock();
    const facts = { epoch: this.epoch.epoch, waitingFor: this.waitingFor(step.now) };
    step.out.push({ do: 'yield', isOutnumbered }, trace('info', 'lock.released', facts));
  }

  /**
   * Throws an `InvariantError` unless the node may campaign or lead in this epoch. It must come from the
   * previous phase, with a durable log of earlier epochs. A leader must also have voted for itself.
   */
  private checkTransition(from: 'standby' | 'candidate', to: 'candidate' | 'leader', id: EpochId): void {
    const { log, hardState, self } = this.state;
    const { current } = hardState;
    const { lastEpoch, lastIndex: last } = log.outline;
    const hasOwnVote = isSameEpoch(id, current) && current.votedFor === `${self.node}/${self.store}`;
    const isOwnEpoch = id.epoch > lastEpoch && (to === 'leader' ? hasOwnVote : id.epoch > current.epoch);
    if (this.phase.name === from && log.isIdle && isOwnEpoch) return;
    const epochs = { epoch: id.epoch, lastEpoch, votedIn: current.epoch, votedFor: current.votedFor };
    const values = { phase: this.phase.name, ...epochs, durable: log.durableIndex, last };
    throw new InvariantError(`a ${to} comes from a ${from}, with a durable log and an epoch of its own`, values);
  }
}
