/**
 * Runs a master that neither leads nor campaigns. Every master starts in this phase, and returns to it
 * between campaigns.
 *
 * Unlike Raft's follower, which is the secondary here, a standby neither replicates nor votes. It may
 * campaign once it holds the lock or is nominated. While a promotable standby waits for the lock, it requests
 * and grants pre-votes.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import { endFields, type MessageOf, type Sender } from '#protocol/wire/messages';
import { Campaign } from '../election/campaign';
import type { Step } from '../events';
import type { Addressed, Phase, PhaseEvent, RaftNode } from './phase';

export class Standby implements Phase {
  readonly name = 'standby';
  /**
   * Another node leads, or is a candidate that takes precedence. This promotable node then does not campaign,
   * and is about to become a secondary.
   */
  isSuperseded = false;
  private readonly preCampaign: PreCampaign;

  /**
   * @param conflicting The store that ended the last campaign, because its log is ahead but lacks entries
   * that are committed here. Catching up from that store would truncate those entries. It is null if there is
   * no such store.
   */
  constructor(
    private readonly raft: RaftNode,
    private conflicting: Voter | null = null,
  ) {
    this.preCampaign = new PreCampaign(raft.state.self, electionTimeoutMs(raft.state.settings) / 2);
  }

  step(event: PhaseEvent, step: Step): void {
    const { state } = this.raft;
    switch (event.type) {
      case 'campaign':
        return this.campaign(event.reign, step);
      case 'tickPreVote':
        return this.requestPreVotes(event.random, step);
      case 'preVoted':
        state.isNominated ||= this.preCampaign.recordAnswer(event.message, state.membership.configuration.voters);
        return;
      case 'preVote':
        return this.grantPreVote(event, step);
      case 'locked':
        // Another master has the lock. The node with the conflicting store may follow that master now, so the
        // conflict may no longer apply.
        this.conflicting = null;
        return;
      default:
        return;
    }
  }

  /**
   * Whether an operator may force the log. A conflicting store prevents a campaign, so a force is allowed.
   */
  get canForce(): boolean {
    return this.conflicting !== null;
  }

  /**
   * Returns a constant, because a standby makes no progress. A master whose progress stays the same for long
   * releases the lock (election/lock-yield.ts). Returns null, which prevents that, while an operator is
   * forcing the log at this node.
   */
  progress(now: number): number | null {
    return this.raft.state.force.keepsLock(now) ? null : 0;
  }

  /**
   * Whether it is too early to campaign. After taking the lock, a promotable node may first have to listen
   * for an election timeout, because another master can lead without the lock.
   */
  waitsForTime(now: number): boolean {
    return now < this.raft.state.campaignAfter;
  }

  waitingFor(): string {
    const { broker, hasPreVotes, settings } = this.raft.state;
    if (!broker.hasLock) return broker.connected ? 'the lock of this log' : 'the broker';
    // `hasPreVotes` means that the nodes are promotable, and can elect a master without waiting for the lock.
    // Another master may then lead although this node has the lock. `needsLock` is false once this node is
    // nominated, unless it is the sole voter.
    if (!hasPreVotes || !this.raft.needsLock) return 'its next election';
    const timeoutMs = electionTimeoutMs(settings);
    return `its next election, after listening for another master for up to ${timeoutMs} ms (ELECTION_TIMEOUT_MS)`;
  }

  /**
   * Returns the node with the conflicting store while that node may be up, or null. Such a node prevents a
   * campaign.
   */
  contradictedBy(now: number): string | null {
    const { conflicting } = this;
    const { listening } = this.raft.state;
    if (conflicting === null) return null;
    const heard = listening.heard.all(now).find(({ node }) => node === conflicting.node);
    // A node that has not been heard may be up, until this node has listened long enough to hear every
    // running node. A node that is heard with another store no longer conflicts.
    const isUp = heard === undefined ? !listening.isComplete(now) : sameVoter(heard, conflicting);
    return isUp ? conflicting.node : null;
  }

  toString(): string {
    return this.name;
  }

  /**
   * Starts a campaign if nothing prevents it: the node becomes a candidate, and votes for itself in a new
   * epoch.
   */
  private campaign(reign: string, step: Step): void {
    const { raft } = this;
    const { self, log, settings, hardState, membership, force, stalledCatchUps: stalls } = raft.state;
    if (this.isSuperseded || this.waitsForTime(step.now)) return;
    // Records from this node's last leadership may not be durable yet. The vote request must describe a
    // durable log: a master that is elected for records which a failed write then removes could lack
    // committed ones.
    if (!log.isIdle) return log.flush(step.out);
    if (this.contradictedBy(step.now) !== null) return;
    this.conflicting = null;
    // An outsider must not lead: an operator has removed it, or it has a fixed role in a log that promotable
    // nodes run.
    if (membership.isOutsider) return raft.releaseLock(step);
    const epoch = this.nextEpoch(step.now);
    const { identity } = hardState;
    const epochId: Sender = { epoch, reign, log: identity };
    const params = { needsVotes: settings.quorumAppend, forced: force.isBranchForced, isNominated: !raft.needsLock };
    const campaign = new Campaign(log, { ...settings, ...params, epochId, self, stalls });
    raft.becomeCandidate(campaign);
    hardState.save({ epoch, reign, votedFor: `${self.node}/${self.store}` }, step);
    step.out.push(trace('info', 'election.started', { epoch, log: `${log.outline}`, identity }));
    campaign.start(step.now, step.out);
  }

  /**
   * Returns an epoch above every known one. For a force, that includes the last epoch of every log that was
   * heard, because the new branch supersedes those logs.
   */
  private nextEpoch(now: number): number {
    const { log, hardState, listening, force, highestEpochSeen } = this.raft.state;
    const written = force.isBranchForced ? listening.heard.all(now).map(({ end }) => end.epoch) : [];
    return Math.max(hardState.current.epoch, highestEpochSeen, log.outline.lastEpoch, ...written) + 1;
  }

  /**
   * Broadcasts a pre-vote request if a round is due. A sole voter sends none, because it always needs the
   * lock. `broker.hasControl` means that the control connection is up, and that this node has not released
   * the lock to let another node lead.
   */
  private requestPreVotes(random: number, { now, out }: Step): void {
    const { self, log, broker, hardState, hasPreVotes, membership } = this.raft.state;
    const { voters } = membership.configuration;
    if (!hasPreVotes || !broker.hasControl || voters.length < 2 || !includesVoter(voters, self)) return;
    const round = this.preCampaign.takeRound(now, random);
    if (round === null) return;
    const { epoch, reign } = hardState.current;
    const sender = { epoch, reign, log: hardState.identity, node: self.node };
    const end = endFields(log.durableEnd, log.outline.seqAt(log.durableIndex));
    out.push({ do: 'broadcast', message: { type: 'prevote', ...sender, round, end } });
  }

  /**
   * Grants every pre-vote for this node's own log, because a standby has not heard a master either. When the
   * real vote request arrives, this node becomes a secondary and can vote.
   */
  private grantPreVote({ message: { round, log }, replyTo: to }: Addressed<MessageOf<'prevote'>>, step: Step): void {
    const { self, broker, hardState } = this.raft.state;
    const { epoch, reign } = hardState.current;
    if (to === null || !broker.hasControl || log !== hardState.identity) return;
    step.out.push({ do: 'send', to, message: { type: 'prevoted', epoch, reign, log, ...self, round, granted: true } });
  }
}

/**
 * Repeats the pre-vote of a promotable voter that already has the master's role and waits for the lock.
 * Taking the lock can last for seconds after a broker is lost. If a majority returns
 * meanwhile, a won pre-vote lets the node campaign without the lock.
 */
class PreCampaign {
  private round: { readonly id: number; readonly granted: Voter[] } | null = null;
  /** The time at which the next round is due, or null before the first call of `takeRound`. */
  private nextRoundAt: number | null = null;

  constructor(
    private readonly self: Voter,
    private readonly intervalMs: number,
  ) {}

  /** Opens a new round if one is due, and returns its id. Otherwise returns null. `random` is in [0, 1). */
  takeRound(now: number, random: number): number | null {
    this.nextRoundAt ??= now + this.intervalMs;
    if (now < this.nextRoundAt) return null;
    this.nextRoundAt = now + this.intervalMs;
    this.round = { id: Math.floor(random * 2 ** 48), granted: [this.self] };
    return this.round.id;
  }

  /** Records an answer, and returns true if it is a grant with which the current round has a majority. */
  recordAnswer({ node, store, round: id, granted }: MessageOf<'prevoted'>, voters: readonly Voter[]): boolean {
    const { round } = this;
    if (round?.id !== id || !granted) return false;
    round.granted.push({ node, store });
    return isMajority(voters, (voter) => includesVoter(round.granted, voter));
  }
}
