/**
 * Reports the state of a master's elections: its log and voters, what it waits for, and what a force would
 * do. The view is read-only, and view.ts extends it with the rest of the master's state.
 */
import { type Identity, logIdOf } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import type { Refuser } from './election/election';
import type { ForcePlan } from './election/force';
import type { ForeignNode } from './election/foreign-nodes';
import { forcePlanOf } from './forced-recovery';
import type { Candidate } from './phases/candidate';
import type { Raft } from './raft';
import type { MasterState } from './state';

/**
 * The facts from which a promotable node decides whether to become a secondary again
 * (services/promotable/core/succession.ts).
 */
export interface LeaderStatus {
  /** Another node leads, or is a candidate that takes precedence. */
  readonly isSuperseded: boolean;
  /**
   * Another process has the lock, and this node needs the lock. A leader or a nominated node does not need it
   * if the log uses pre-votes and has several voters.
   */
  readonly isLockedOut: boolean;
  /** Another process has the lock, and another node was heard to campaign or lead. */
  readonly hasRival: boolean;
  /** The core has released the lock, for example because it could not be elected or could not commit. */
  readonly hasReleasedLock: boolean;
  /** This node leads, and may accept appends unless admission/availability.ts refuses them. */
  readonly isLeading: boolean;
  /**
   * A number that changes whenever a nominated candidate makes progress in catching up. If the number stays
   * the same for too long, the candidate times out and becomes a secondary again.
   *
   * It is null if that timeout does not apply, which is so in two cases:
   *
   * - The node is not nominated. Winning the election ends the nomination.
   * - The node needs the lock, and holds it.
   */
  readonly progress: number | null;
  /**
   * Whether the present time counts towards the candidate's timeout. It does not while a connected candidate
   * waits for votes to be synced to disk.
   */
  readonly canAct: boolean;
  /**
   * The time until which the candidate must not time out, because an operator is waiting to force the log on
   * this node. It is in the past if no operator waits.
   */
  readonly forceUntil: number;
  /** A write had been pending for too long when this node last checked as the leader. */
  readonly isDiskStalled: boolean;
}

/** The part of `MasterView` (view.ts) that concerns elections. */
export class ElectionView {
  protected readonly state: MasterState;

  constructor(protected readonly raft: Raft) {
    this.state = raft.state;
  }

  get outline(): OutlineView {
    return this.state.log.outline;
  }

  /** The other nodes of the newest configuration, or the secondaries in the settings if the log has none. */
  get members(): readonly string[] {
    return this.state.membership.members;
  }

  /** The nodes that have a vote in the newest configuration. The list is empty if the log has none. */
  get voters(): readonly string[] {
    return this.state.membership.voters;
  }

  /** The longest known identity of this node's log, or null if the node is blank. */
  get identity(): Identity | null {
    return this.state.hardState.identity;
  }

  /** Returns the nodes that hold another log, whether or not they are members. */
  foreign(now: number): readonly ForeignNode[] {
    return this.state.listening.foreigners.all(now);
  }

  /** Returns the secondaries that report to this leader although it neither lists nor has removed them. */
  unlisted(now: number): readonly string[] {
    const { unlisted, membership } = this.state;
    return this.raft.leader === null ? [] : unlisted.recent(now).filter((node) => membership.isUnlisted(node));
  }

  /**
   * The voters that are up, or null if this node does not lead. A node that has come back with a new store
   * does not count.
   */
  get votersUp(): readonly string[] | null {
    return this.raft.leader === null ? null : this.state.membership.votersUp;
  }

  /**
   * Whether enough voters are up to commit a new entry. It is true if this node does not lead, and with
   * QUORUM_APPEND=false.
   */
  get hasEnoughVoters(): boolean {
    return this.raft.leader === null || this.state.membership.hasEnoughVoters;
  }

  /** Whether a majority of the voters may be missing, so that an operator may force a configuration. */
  get canForce(): boolean {
    return this.raft.phase.canForce;
  }

  /** Returns whether this node is a candidate that has no log to recover, and only waits for its members. */
  isBootstrapping(now: number): boolean {
    return this.candidate?.isBootstrapping(now) === true;
  }

  /**
   * Returns what an operator's force would do at this moment.
   * @param begin `best` continues the most up-to-date log that is left, and `new` bootstraps a new log
   */
  forcePlan(now: number, begin: 'best' | 'new'): ForcePlan {
    return forcePlanOf(this.raft, now, begin);
  }

  /**
   * Returns a message that names the members with another log, if they keep this master from leading.
   * Otherwise it returns null.
   */
  anotherLog(now: number): string | null {
    if (!this.state.isOutnumbered(now)) return null;
    const held = this.state
      .foreignMembers(now)
      .map(({ id, log, lastSeq }) => `${id} (log ${log ?? 'unknown'}, up to ${lastSeq})`);
    const own = this.identity === null ? 'none' : logIdOf(this.identity);
    return `This master holds another log (${own}) than the reachable members: ${held.join(', ')}. Nothing is appended, truncated or copied until the wrong disk is replaced, on this node or on theirs.`;
  }

  /**
   * Returns what this master still needs before it can accept appends, as words that follow "waiting for".
   */
  waitingFor(now: number): string {
    return this.raft.waitingFor(now);
  }

  /**
   * The node from which this candidate fetches missing records, or null if no catch-up is under way. That
   * node has refused its vote because its log is ahead.
   */
  get catchUpSource(): Refuser | null {
    return this.candidate?.campaign.source ?? null;
  }

  /** The results of this node's finished campaigns since the process started. */
  get elections(): { readonly won: number; readonly lost: number } {
    const { electionsStarted: started, electionsWon: won } = this.state.counters;
    return { won, lost: started - won - (this.candidate === null ? 0 : 1) };
  }

  get leaderStatus(): LeaderStatus {
    const { phase, leader, isLockedOut, canSend, needsLock } = this.raft;
    const { broker, force, isNominated, isDiskStalled } = this.state;
    const { progress = 0, waitsForDisks = false } = this.candidate?.campaign ?? {};
    const isHeldUpByDisks = canSend && waitsForDisks;
    return {
      isSuperseded: phase.name === 'standby' && phase.isSuperseded,
      isLockedOut,
      hasRival: broker.hasRival,
      hasReleasedLock: broker.hasReleased,
      isLeading: leader?.leadership.open === true,
      progress: isNominated && !(needsLock && broker.hasLock) ? progress : null,
      // The timeout keeps running for a node that is cut off. Otherwise the node would stay nominated, and
      // would request votes without a new pre-vote when it reconnects.
      canAct: !isHeldUpByDisks,
      forceUntil: broker.hasLock ? force.keepsLockUntil : 0,
      isDiskStalled,
    };
  }

  protected get candidate(): Candidate | null {
    return this.raft.phase.name === 'candidate' ? this.raft.phase : null;
  }
}
