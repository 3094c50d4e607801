/** Reports a master's elections: its log and voters, what it waits for, and what a force would do. */
import { type Identity, logIdOf } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import type { Refuser } from './election/election';
import type { ForcePlan } from './election/force';
import type { ForeignNode } from './election/foreign-nodes';
import { forcePlanOf } from './forced-recovery';
import type { Candidate } from './phases/candidate';
import type { Raft } from './raft';
import type { MasterState } from './state';

/** The facts by which a promotable node decides to become a secondary again. */
export interface LeaderStatus {
  /** Another node leads, or is a candidate that takes precedence. */
  readonly isSuperseded: boolean;
  /** Another process has the lock, and this node needs it. */
  readonly isLockedOut: boolean;
  /** … and stands for election, or leads. */
  readonly hasRival: boolean;
  /** The core has released the lock, because it could not be elected or could not commit. */
  readonly hasReleasedLock: boolean;
  /** This node takes appends, or would if the other availability conditions let it. */
  readonly isLeading: boolean;
  /** Changes with each step of a nominated candidate; null: it is elected, or campaigns under the lock. */
  readonly progress: number | null;
  /** False while a candidate waits for the syncs of the votes. */
  readonly canAct: boolean;
  /** Until then an operator's force waits for this node. */
  readonly forceUntil: number;
  /** A write has waited for long, as last seen while this node led. */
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

  /** Members of the newest configuration, or of the settings while the log has none. */
  get members(): readonly string[] {
    return this.state.membership.members;
  }

  /** Nodes that have a vote in the newest configuration; empty without one. */
  get voters(): readonly string[] {
    return this.state.membership.voters;
  }

  /** The longest known identity of this node's log; null: it is blank. */
  get identity(): Identity | null {
    return this.state.hardState.identity;
  }

  /** Nodes that hold another log, members or not. */
  foreign(now: number): readonly ForeignNode[] {
    return this.state.listening.foreigners.all(now);
  }

  /** Voters that are up with the store that has the vote; null: this node does not lead. */
  get votersUp(): readonly string[] | null {
    return this.raft.leader === null ? null : this.state.membership.votersUp;
  }

  /** Could an entry that is appended now be committed, as far as this node knows? */
  get hasVoters(): boolean {
    return this.raft.leader === null || this.state.membership.hasVoters;
  }

  /** Is a majority of the voters missing, so that an operator may force a configuration? */
  get canForce(): boolean {
    return this.raft.phase.canForce;
  }

  /** As `Candidate.isBootstrapping`. */
  isBootstrapping(now: number): boolean {
    return this.candidate?.isBootstrapping(now) === true;
  }

  /** The plan of an operator's force at this moment. */
  forcePlan(now: number, begin: 'best' | 'new'): ForcePlan {
    return forcePlanOf(this.raft, now, begin);
  }

  /**
   * A sentence that names the members with another log, if they keep this master from leading; null: they do
   * not.
   */
  anotherLog(now: number): string | null {
    if (!this.state.isOutnumbered(now)) return null;
    const held = this.state
      .foreignMembers(now)
      .map(({ id, log, lastSeq }) => `${id} (log ${log ?? 'unknown'}, up to ${lastSeq})`);
    const own = this.identity === null ? 'none' : logIdOf(this.identity);
    return `This master holds another log (${own}) than the reachable members: ${held.join(', ')}. Nothing is appended, truncated or copied until the wrong disk is replaced, on this node or on theirs.`;
  }

  /** The condition that would end the recovery, as words that follow "waiting for". */
  waitingFor(now: number): string {
    return this.raft.waitingFor(now);
  }

  /** The node whose log this candidate fetches; null: none. */
  get catchUpSource(): Refuser | null {
    return this.candidate?.campaign.source ?? null;
  }

  /** Elections that have ended since the process started, with this node as the candidate. */
  get elections(): { readonly won: number; readonly lost: number } {
    const { electionsStarted: started, electionsWon: won } = this.state.counters;
    return { won, lost: started - won - (this.candidate === null ? 0 : 1) };
  }

  /** Whether this node can go on as a master, where another node could lead (succession.ts). */
  get leaderStatus(): LeaderStatus {
    const { phase, leader, isLockedOut, canSend, needsLock } = this.raft;
    const { broker, force, isNominated, isDiskStalled } = this.state;
    const { progress = 0, waitsForDisks = false } = this.candidate?.campaign ?? {};
    return {
      isSuperseded: phase.name === 'standby' && phase.isSuperseded,
      isLockedOut,
      hasRival: broker.hasRival,
      hasReleasedLock: broker.hasReleased,
      isLeading: leader?.leadership.open === true,
      progress: isNominated && !(needsLock && broker.hasLock) ? progress : null,
      // A node that is cut off must time out, or it would request votes at its return without a pre-vote.
      canAct: !canSend || !waitsForDisks,
      forceUntil: broker.hasLock ? force.keepsLockUntil : 0,
      isDiskStalled,
    };
  }

  protected get candidate(): Candidate | null {
    return this.raft.phase.name === 'candidate' ? this.raft.phase : null;
  }
}
