/**
 * Decides when a promotable node changes its role: it is a secondary, or the master.
 *
 *     following ──no master is heard, and a majority grants its pre-vote──▶ leading, nominated
 *     following ──the last master has named this node as its successor──▶ leading, nominated
 *     following ──no master is heard, no voter answers, and the lock is free──▶ leading
 *     leading ──another node leads, or is a better candidate──▶ following
 *     leading ──it could not be elected, or could not commit──▶ following, and tries later each time
 *
 * A nominated node requests votes without the lock, which a silent host can keep for as long as it is away.
 * The way through the lock remains for a sole voter, a force, a bootstrap, and voters of a release without
 * pre-votes.
 *
 * Safety does not depend on any of this. Who may take appends is decided by epochs and votes (Raft
 * §5.2); a node that leads at the wrong moment is refused. The rules make one node, and soon, the one
 * that tries:
 *
 * - A node asks for pre-votes after an election timeout, which is shorter once the master's reply queue is
 *   gone. It ignores the lock unless its pre-vote stays unanswered.
 * - Nodes take turns by their rank, and one that has granted a pre-vote lets the asking node try.
 * - A candidate's time stands still while votes are being synced.
 * - Directly after it has connected, a node waits longer: when the broker was restarted, the master
 *   is to return first.
 * - A node that has a full disk or no vote leaves the others some time. So does one
 *   that met another log: of two logs, the one that most nodes hold gets a master.
 */
import { announceMs, DEFAULT_MS_MIN, electionTimeoutMs, repeatMs, type Timers } from '#protocol/election-timeout';

/** How a node stands as a secondary; the fields are those of secondary/core/voting/eligibility.ts. */
export interface Following {
  readonly isVoter: boolean;
  readonly rank: number;
  readonly lag: number;
  readonly hasSpace: boolean;
  readonly quietSince: number;
  readonly hasHeard: boolean;
  readonly expiresAt: number;
  readonly probe: { readonly dueAt: number } | null;
  readonly hasMaster: boolean;
  readonly hasWonPreVote: boolean;
  readonly yieldsUntil: number | null;
  readonly refusedAt: number | null;
  readonly foreignAt: number | null;
  readonly successor: string | null;
}

/** A node's status as a master. The fields are those of `LeaderStatus` in master/core/election-view.ts. */
export interface Leading {
  readonly isSuperseded: boolean;
  readonly isLockedOut: boolean;
  readonly hasRival: boolean;
  readonly hasReleasedLock: boolean;
  readonly isLeading: boolean;
  readonly progress: number | null;
  readonly canAct: boolean;
  readonly forceUntil: number;
}

/**
 * What a secondary does: probe the master's reply queue, ask for pre-votes, look at the lock and report it
 * to `recordLook`, or change its role.
 */
export type Move = 'probe' | 'ask' | 'look' | 'lead';

export interface SuccessionSettings extends Timers {
  readonly node: string;
  /** This node may bootstrap the log, and leads without a vote if nobody else does. */
  readonly isBootstrapNode: boolean;
  /** False with QUORUM_APPEND=false: there are no votes, so only the lock can choose one node. */
  readonly hasPreVotes: boolean;
}

/** Intervals that the former master has to return when all have lost their connection. */
const RETURN_INTERVALS = 3;
/** Time that a successor has to request votes before others try. */
const SUCCESSOR_MS = 2_000;
/** Records that a node may lack and still be among the first to take the lock: a fetch or two. */
const LAG_MAX = 4_096;
const DISADVANTAGE_MS = 5_000;
/** Time between two looks at the lock. */
const LOOK_MS = 100;
/** Time by which each rank asks later: longer than a pre-vote takes. */
const ASK_RANK_MS = 150;
/** Time by which each rank takes the lock later: longer than a node takes to become a master. */
const LOCK_RANK_MS = 400;
/**
 * The pause after a failed attempt to lead. It doubles each time, up to `longest`. A node that gave up the
 * lock pauses for `longest`.
 */
const PAUSE_MS = { first: 250, longest: 8_000 };
/** Election timeouts that a nominated candidate gets for a step: doubled after each failure, for slow machines. */
const CANDIDATE_TIMEOUTS = { first: 2, most: 16 };
/** After a transfer for a full disk that came to nothing. */
const TRANSFER_AGAIN_MS = 60_000;

/** The succession of one node. Times are milliseconds of the monotonic clock. */
export class Succession {
  /** This node may request votes without the lock. The nomination ends once the node has led. */
  isNominated = false;
  private readonly timeoutMs: number;
  private nextProbeAt = 0;
  private nextLookAt = 0;
  private nextAskAt = 0;
  private nextTransferAt = 0;
  /** Since when the lock was found free; null: it was not. */
  private freeSince: number | null = null;
  /** Since when this node asks for pre-votes; null: it does not. */
  private askingSince: number | null = null;
  private pauseUntil = 0;
  /** The number of consecutive failed attempts to lead. */
  private failures = 0;
  private hasLed = false;
  /** The core has released the lock: others could do better, and need time to try. */
  private hasGivenUp = false;
  /** The last progress of a nominated candidate, and its time spent since; null: the node is none. */
  private step: { readonly progress: number; spentMs: number; seenAt: number } | null = null;

  constructor(private readonly settings: SuccessionSettings) {
    this.timeoutMs = electionTimeoutMs(settings);
  }

  /**
   * Decides as a secondary.
   * @param eligibility null if this node must not lead now
   */
  follow(now: number, eligibility: Following | null): readonly Move[] {
    if (eligibility?.isVoter && (eligibility.successor === this.settings.node || eligibility.hasWonPreVote)) {
      this.isNominated = true;
      return ['lead'];
    }
    if (eligibility === null || now < this.overdueAt(eligibility)) {
      this.freeSince = null;
      this.askingSince = null;
      if (eligibility?.hasMaster) this.failures = 0;
      return eligibility !== null && this.takeProbe(now, eligibility) ? ['probe'] : [];
    }
    if (now < this.pauseUntil) return [];
    const moves: Move[] = this.takeAsk(now, eligibility) ? ['ask'] : [];
    if (!this.needsLock(now, eligibility)) {
      this.freeSince = null;
      return moves;
    }
    if (this.mayTakeLock(now, eligibility)) return ['lead'];
    if (now < this.nextLookAt) return moves;
    this.nextLookAt = now + LOOK_MS;
    return [...moves, 'look'];
  }

  /** The lock was looked at. */
  recordLook(now: number, isFree: boolean): void {
    this.freeSince = isFree ? (this.freeSince ?? now) : null;
  }

  /** The node is the master from now on, or tries to be. */
  becomeMaster(): void {
    this.step = null;
    this.hasLed = false;
    this.hasGivenUp = false;
  }

  /** The node is a secondary again. `random` in [0, 1). */
  becomeSecondary(now: number, random: number): void {
    this.freeSince = null;
    this.askingSince = null;
    this.isNominated = false;
    if (this.hasLed && !this.hasGivenUp) return;
    this.failures += 1;
    const pauseMs = this.hasGivenUp ? PAUSE_MS.longest : PAUSE_MS.first * 2 ** (this.failures - 1);
    this.pauseUntil = now + Math.min(PAUSE_MS.longest, pauseMs) * (0.5 + random / 2);
  }

  /**
   * Decides as a master.
   * @param canLeaveFullDisk this node's disk is full, and a node with free space could lead
   */
  lead(now: number, leaderStatus: Leading, canLeaveFullDisk: boolean): 'stay' | 'follow' | 'transfer' {
    if (leaderStatus.isLeading) {
      this.hasLed = true;
      this.isNominated = false;
    }
    if (leaderStatus.hasReleasedLock) this.hasGivenUp = true;
    if (leaderStatus.hasReleasedLock || leaderStatus.isSuperseded) return 'follow';
    if (leaderStatus.progress !== null && now >= leaderStatus.forceUntil)
      return this.hasTimedOut(now, leaderStatus.progress, leaderStatus.canAct) ? 'follow' : 'stay';
    this.step = null;
    // The lock may be held by this node's own connection, which the broker does not know to be dead.
    if (leaderStatus.isLockedOut && (leaderStatus.hasRival || !leaderStatus.isLeading)) return 'follow';
    if (!canLeaveFullDisk || now < this.nextTransferAt) return 'stay';
    this.nextTransferAt = now + TRANSFER_AGAIN_MS;
    return 'transfer';
  }

  /** A candidate does not vote, so one that is not elected soon must make way for the others. */
  private hasTimedOut(now: number, progress: number, canAct: boolean): boolean {
    if (progress !== this.step?.progress) this.step = { progress, spentMs: 0, seenAt: now };
    if (canAct) this.step.spentMs += now - this.step.seenAt;
    this.step.seenAt = now;
    const { first, most } = CANDIDATE_TIMEOUTS;
    // A short timeout makes no catch-up faster.
    const longestMs = most * Math.max(this.timeoutMs, DEFAULT_MS_MIN);
    return this.step.spentMs >= Math.min(longestMs, this.timeoutMs * first * 2 ** this.failures);
  }

  /** The time from which this node tries to lead. */
  private overdueAt(eligibility: Following): number {
    const { quietSince, hasHeard, hasMaster, isVoter, hasSpace, successor, foreignAt } = eligibility;
    if (!isVoter && !this.settings.isBootstrapNode) return Number.POSITIVE_INFINITY;
    // Without pre-votes, only a free lock lets a node lead, and a live master holds it.
    let at = this.asksForPreVotes(eligibility) ? eligibility.expiresAt : quietSince + this.timeoutMs / 2;
    if (!hasHeard) at = Math.max(at, quietSince + RETURN_INTERVALS * this.settings.heartbeatIntervalMs);
    if (successor !== null) at = Math.max(at, quietSince + SUCCESSOR_MS);
    // After a failed election a full node waits no longer: full nodes that lack records could take turns for ever.
    if (!isVoter || (!hasSpace && hasMaster)) at += DISADVANTAGE_MS;
    return foreignAt === null ? at : Math.max(at, foreignAt + DISADVANTAGE_MS);
  }

  private asksForPreVotes({ isVoter }: Following): boolean {
    return isVoter && this.settings.hasPreVotes;
  }

  /** @returns true when a pre-vote is to be sent now */
  private takeAsk(now: number, eligibility: Following): boolean {
    const { timeoutMs } = this;
    const { rank, yieldsUntil } = eligibility;
    if (!this.asksForPreVotes(eligibility) || now < this.nextAskAt) return false;
    const lostAt = this.overdueAt(eligibility);
    if (now < Math.max(lostAt, yieldsUntil ?? lostAt) + rank * ASK_RANK_MS) return false;
    this.askingSince ??= now;
    // Broadcasts also go to the queues of a dead broker, which take only so many.
    this.nextAskAt = now + (now - this.askingSince < 2 * timeoutMs ? repeatMs(this.settings) : timeoutMs / 2);
    return true;
  }

  /** @returns true when the reply queue of a late master is to be probed now */
  private takeProbe(now: number, eligibility: Following): boolean {
    const { probe } = eligibility;
    if (!this.asksForPreVotes(eligibility) || probe === null || now < Math.max(probe.dueAt, this.nextProbeAt))
      return false;
    this.nextProbeAt = now + announceMs(this.settings);
    return true;
  }

  /** A free lock proves little where a master may lead without it, so the voters are asked first. */
  private needsLock(now: number, eligibility: Following): boolean {
    const { askingSince, timeoutMs } = this;
    if (!this.asksForPreVotes(eligibility)) return true;
    const isUnanswered = askingSince !== null && now >= askingSince + timeoutMs / 2;
    return isUnanswered && (eligibility.refusedAt === null || now >= eligibility.refusedAt + timeoutMs);
  }

  private mayTakeLock(now: number, { rank, lag }: Following): boolean {
    const delayMs = Math.max(rank * LOCK_RANK_MS, lag > LAG_MAX ? DISADVANTAGE_MS : 0);
    return this.freeSince !== null && now >= this.freeSince + delayMs;
  }
}
