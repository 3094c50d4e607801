/**
 * Decides when a promotable node changes its role. node.ts calls `follow` on every tick while the node is a
 * secondary (*following*), and `lead` while it has the master's role, whether elected or not (*leading*).
 *
 *     following ──no master is heard, and a majority grants its pre-vote──▶ leading, nominated
 *     following ──the last master has named this node as its successor──▶ leading, nominated
 *     following ──no master is heard, no voter answers, and the lock is free──▶ leading
 *     leading ──another node leads, or is a better candidate──▶ following
 *     leading ──it could not be elected, or could not commit──▶ following, with a backoff
 *
 * A *nominated* node requests votes without the lock, because the lock of a silent host can stay taken for as
 * long as that host is away. The path through the lock remains for a sole voter, a force and a bootstrap.
 *
 * Safety depends on none of this. Epochs and votes decide who may accept appends (Raft §5.2), so a node that
 * tries at the wrong moment is refused. The rules only aim for one node to try, and soon:
 *
 * - A node asks for pre-votes after an election timeout. It ignores the lock unless its pre-vote stays
 *   unanswered.
 * - The broker deletes the master's reply queue when the master's connection ends. The election timeout is
 *   shorter once that queue is gone.
 * - Nodes take turns by their rank. A node that has granted a pre-vote waits for the asking node to try.
 * - A candidate's timeout does not run while votes are being synced.
 * - A node that has just connected waits longer, so that the master can return first after a broker restart.
 * - A node that has a full disk or is no voter lets the others try first. So does a node that has met another
 *   log, so that the log which most nodes hold gets a master.
 *
 * services/promotable/README.md lists the files with the other timers of an election.
 */
import { announceMs, DEFAULT_MS_MIN, electionTimeoutMs, repeatMs, type Timers } from '#protocol/election-timeout';

/** A node's status as a secondary. secondary/core/voting/eligibility.ts gathers it. */
export interface Following {
  readonly isVoter: boolean;
  /** The node's turn, from 0, among the possible successors that have not asked for pre-votes yet. */
  readonly rank: number;
  readonly lag: number;
  readonly hasSpace: boolean;
  /** The time since which the node has heard no master or candidate that could lead it. */
  readonly quietSince: number;
  /** The node has heard a master or candidate since it connected, or since the last broker alarm. */
  readonly hasHeard: boolean;
  /** The time at which the election timeout ends. */
  readonly expiresAt: number;
  readonly probe: { readonly dueAt: number } | null;
  /** A master has announced itself in the node's current epoch. That master may have failed since. */
  readonly hasMaster: boolean;
  readonly hasWonPreVote: boolean;
  /**
   * The time until which the node waits for others whose pre-votes it has granted, or null if it granted
   * none.
   */
  readonly yieldsUntil: number | null;
  /** The time of the last refusal of its pre-vote, or null if there was none since it heard a master. */
  readonly refusedAt: number | null;
  /**
   * The time at which a master or candidate of another log was heard. Hearing its own log resets it to null.
   */
  readonly foreignAt: number | null;
  readonly successor: string | null;
}

/** A node's status as a master (`LeaderStatus` in master/core/election-view.ts). */
export interface Leading {
  /** Another node leads, or is a candidate that takes precedence. */
  readonly isSuperseded: boolean;
  /** Another process has the lock, and this node needs it. */
  readonly isLockedOut: boolean;
  /** Another process has the lock, and another node was heard to campaign or lead. */
  readonly hasRival: boolean;
  readonly hasReleasedLock: boolean;
  /** The node has been elected, and leads. */
  readonly isLeading: boolean;
  readonly progress: number | null;
  readonly canAct: boolean;
  readonly forceUntil: number;
}

/**
 * An action for a secondary to take:
 *
 * - `probe`: check whether the master's reply queue still exists.
 * - `ask`: ask the voters for pre-votes.
 * - `look`: check whether the lock is free, and report the result to `recordLook`.
 * - `lead`: change to the master's role.
 */
export type Move = 'probe' | 'ask' | 'look' | 'lead';

export interface SuccessionSettings extends Timers {
  readonly node: string;
  /**
   * This node may bootstrap the log. It therefore tries to lead even if it is no voter, when nobody else
   * leads.
   */
  readonly isBootstrapNode: boolean;
  /** False with QUORUM_APPEND=false. There are no votes then, so only the lock can choose one node. */
  readonly hasPreVotes: boolean;
}

/**
 * The number of heartbeat intervals that the master gets to return after all nodes have lost their
 * connection.
 */
const RETURN_INTERVALS = 3;
/** The time that a named successor gets to request votes before other nodes try. */
const SUCCESSOR_MS = 2_000;
/**
 * The number of records that a node may lack and still be among the first to take the lock: a fetch or two.
 */
const LAG_MAX = 4_096;
/**
 * The extra wait of a poor candidate: one that is no voter, has a full disk, has met another log, or lags
 * far.
 */
const DISADVANTAGE_MS = 5_000;
/** The interval between two checks of the lock. */
const LOOK_MS = 100;
/** The delay per rank before a node asks for pre-votes. It is longer than a pre-vote takes. */
const ASK_RANK_MS = 150;
/**
 * The delay per rank before a node takes a free lock. It is longer than a node takes to become the master.
 */
const LOCK_RANK_MS = 400;
/**
 * The backoff after a failed attempt to lead, before jitter. It doubles each time, up to `longest`. A node
 * that has released the lock backs off for `longest`.
 */
const PAUSE_MS = { first: 250, longest: 8_000 };
/**
 * The number of election timeouts that a nominated candidate may spend without progress. It doubles after
 * each failure, so that slow machines are elected in the end.
 */
const CANDIDATE_TIMEOUTS = { first: 2, most: 16 };
/** The time after which a master with a full disk tries a failed leadership transfer again. */
const TRANSFER_AGAIN_MS = 60_000;

/** The succession of one node. Times are in milliseconds of the monotonic clock. */
export class Succession {
  /**
   * This node may request votes without the lock. The nomination ends once the node leads or is a secondary
   * again.
   */
  isNominated = false;
  private readonly timeoutMs: number;
  private nextProbeAt = 0;
  private nextLookAt = 0;
  private nextAskAt = 0;
  private nextTransferAt = 0;
  /** The time since which every check has found the lock free, or null if the last one did not. */
  private freeSince: number | null = null;
  /** The time at which this node began to ask for pre-votes, or null if it is not asking. */
  private askingSince: number | null = null;
  private pauseUntil = 0;
  /** The number of consecutive failed attempts to lead. */
  private failures = 0;
  private hasLed = false;
  /** The master's core has released the lock, because other nodes could do better. They need time to try. */
  private hasGivenUp = false;
  /**
   * A nominated candidate's last `progress` value, and the time that it has spent since then. Null if the
   * node is no such candidate.
   */
  private candidacy: { readonly progress: number; spentMs: number; seenAt: number } | null = null;

  constructor(private readonly settings: SuccessionSettings) {
    this.timeoutMs = electionTimeoutMs(settings);
  }

  /**
   * Returns the actions that a secondary is to take now.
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

  /** Records the result of a `look` at the lock. */
  recordLook(now: number, isFree: boolean): void {
    this.freeSince = isFree ? (this.freeSince ?? now) : null;
  }

  /** Records that the node takes the master's role. It has yet to be elected. */
  becomeMaster(): void {
    this.candidacy = null;
    this.hasLed = false;
    this.hasGivenUp = false;
  }

  /**
   * Records that the node is a secondary again, and starts a backoff if its attempt failed. `random` is in
   * [0, 1).
   */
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
   * Returns whether a master is to stay, become a secondary (`follow`), or transfer its leadership.
   * @param canLeaveFullDisk whether this node's disk is full, and a node with free space could lead
   */
  lead(now: number, leaderStatus: Leading, canLeaveFullDisk: boolean): 'stay' | 'follow' | 'transfer' {
    if (leaderStatus.isLeading) {
      this.hasLed = true;
      this.isNominated = false;
    }
    if (leaderStatus.hasReleasedLock) this.hasGivenUp = true;
    if (leaderStatus.hasReleasedLock || leaderStatus.isSuperseded) return 'follow';
    // `progress` is set only for a nominated candidate, and changes as that candidate catches up. Until
    // `forceUntil`, an operator is waiting to force the log on this node, so the candidate must not time out.
    if (leaderStatus.progress !== null && now >= leaderStatus.forceUntil)
      return this.hasTimedOut(now, leaderStatus.progress, leaderStatus.canAct) ? 'follow' : 'stay';
    this.candidacy = null;
    // A leader that finds the lock taken stays, unless it has heard a rival. The lock may be held by its own
    // former connection, which the broker does not yet know to be dead.
    if (leaderStatus.isLockedOut && (leaderStatus.hasRival || !leaderStatus.isLeading)) return 'follow';
    if (!canLeaveFullDisk || now < this.nextTransferAt) return 'stay';
    this.nextTransferAt = now + TRANSFER_AGAIN_MS;
    return 'transfer';
  }

  /**
   * Returns whether a nominated candidate has spent too long without progress. A candidate does not vote for
   * others, so it must make way if it is not elected soon.
   * @param canAct false while the candidate waits for votes to be synced to disk. That time does not count.
   */
  private hasTimedOut(now: number, progress: number, canAct: boolean): boolean {
    if (progress !== this.candidacy?.progress) this.candidacy = { progress, spentMs: 0, seenAt: now };
    if (canAct) this.candidacy.spentMs += now - this.candidacy.seenAt;
    this.candidacy.seenAt = now;
    const { first, most } = CANDIDATE_TIMEOUTS;
    // A short election timeout does not lower the cap, because it does not shorten the time that a candidate
    // needs to fetch missing records.
    const longestMs = most * Math.max(this.timeoutMs, DEFAULT_MS_MIN);
    return this.candidacy.spentMs >= Math.min(longestMs, this.timeoutMs * first * 2 ** this.failures);
  }

  /** Returns the time from which this node tries to lead, or infinity if it never does. */
  private overdueAt(eligibility: Following): number {
    const { quietSince, hasHeard, hasMaster, isVoter, hasSpace, successor, foreignAt } = eligibility;
    if (!isVoter && !this.settings.isBootstrapNode) return Number.POSITIVE_INFINITY;
    // Without pre-votes, half the timeout is enough: the node needs a free lock, and a live master holds the
    // lock.
    let at = this.asksForPreVotes(eligibility) ? eligibility.expiresAt : quietSince + this.timeoutMs / 2;
    if (!hasHeard) at = Math.max(at, quietSince + RETURN_INTERVALS * this.settings.heartbeatIntervalMs);
    if (successor !== null) at = Math.max(at, quietSince + SUCCESSOR_MS);
    // A full disk delays a node only while it knows the master of its epoch, that is, until the first
    // election begins. Suppose that all disks are full and the delay applied to every election. Each failed
    // election would restart the delay of the node with the best log, and the nodes that lack records could
    // take turns for ever.
    if (!isVoter || (!hasSpace && hasMaster)) at += DISADVANTAGE_MS;
    return foreignAt === null ? at : Math.max(at, foreignAt + DISADVANTAGE_MS);
  }

  private asksForPreVotes({ isVoter }: Following): boolean {
    return isVoter && this.settings.hasPreVotes;
  }

  /** Returns true if a pre-vote is to be sent now, and then schedules the next one. */
  private takeAsk(now: number, eligibility: Following): boolean {
    const { timeoutMs } = this;
    const { rank, yieldsUntil } = eligibility;
    if (!this.asksForPreVotes(eligibility) || now < this.nextAskAt) return false;
    const lostAt = this.overdueAt(eligibility);
    if (now < Math.max(lostAt, yieldsUntil ?? lostAt) + rank * ASK_RANK_MS) return false;
    this.askingSince ??= now;
    // The requests slow down after a while, because broadcasts also go to the queues of a dead broker, which
    // accept only a limited number of messages.
    this.nextAskAt = now + (now - this.askingSince < 2 * timeoutMs ? repeatMs(this.settings) : timeoutMs / 2);
    return true;
  }

  /**
   * Returns true if the reply queue of a late master is to be probed now, and then schedules the next probe.
   */
  private takeProbe(now: number, eligibility: Following): boolean {
    const { probe } = eligibility;
    if (!this.asksForPreVotes(eligibility) || probe === null || now < Math.max(probe.dueAt, this.nextProbeAt))
      return false;
    this.nextProbeAt = now + announceMs(this.settings);
    return true;
  }

  /**
   * Returns whether this node falls back to the lock. A master may lead without the lock, so a free lock
   * proves little. A voter therefore asks for pre-votes first, and falls back only if it has neither won nor
   * recently been refused.
   */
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
