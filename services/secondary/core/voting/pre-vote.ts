/**
 * Runs both sides of the pre-vote (Raft thesis §9.6) on a secondary.
 *
 * It counts the answers to this node's own pre-vote. A node that asks stays a secondary and persists nothing,
 * so a node that is cut off raises no epoch and deposes nobody when it returns.
 *
 *     none ──`ask`──▶ open ──a majority grants──▶ won
 *     open, won ──the election timer restarts, or this node yields to another asker──▶ none
 *
 * It also decides on the pre-votes of other nodes (*askers*). If this node may lead and its log is ahead of
 * the asker's, it refuses for a while, so that it is elected itself. After that it grants, and the asker
 * catches up as a candidate.
 *
 * All of this state belongs to one *silence* of the master (election-timer.ts), and is cleared when that
 * ends.
 */
import { electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

interface Round {
  readonly id: number;
  /** The time at which the round's grants become too old, so that the next `ask` opens a new round. */
  readonly endsAt: number;
  readonly granted: Voter[];
}

/**
 * The number of election timeouts for which this node refuses askers whose logs are behind its own, if it may
 * lead. They count from the first request in a silence.
 */
const REFUSAL_TIMEOUTS = 2;
/**
 * The least time that an asker gets to change its role and request votes. A short election timeout makes
 * those steps no quicker.
 */
const TRY_MS_MIN = 500;
/** The number of askers that are remembered, which is as many as a log can have voters. */
const ASKERS_MAX = 1_024;

/** A node that has asked for a pre-vote in the present silence. */
interface Asker {
  readonly askedAt: number;
  /** The time until which this node waits for the asker to campaign, or null if it was granted nothing. */
  triesUntil: number | null;
}

/**
 * Times are in milliseconds of the monotonic clock. Other code reads `refusedAt`, but only the methods change
 * it.
 */
export class PreVote {
  /**
   * The time at which this node's pre-vote was last refused in the present silence, or null if it was not.
   */
  refusedAt: number | null = null;
  private round: Round | null = null;
  private readonly askers = new Map<string, Asker>();

  constructor(
    private readonly self: Voter,
    private readonly timers: Timers,
  ) {}

  get isOpen(): boolean {
    return this.round !== null;
  }

  /** Returns the id of the round to ask in, and opens a new round if necessary. `random` is in [0, 1). */
  ask(now: number, random: number): number {
    if (this.round === null || now >= this.round.endsAt) {
      const endsAt = now + electionTimeoutMs(this.timers);
      this.round = { id: Math.floor(random * 2 ** 48), endsAt, granted: [] };
    }
    return this.round.id;
  }

  recordAnswer(now: number, { node, store, round, granted }: MessageOf<'prevoted'>): void {
    if (this.round?.id !== round || now >= this.round.endsAt) return;
    if (!granted) this.refusedAt = now;
    else if (!includesVoter(this.round.granted, { node, store })) this.round.granted.push({ node, store });
  }

  /**
   * The time until which this node waits for the askers that it has granted, or null if it has granted none.
   */
  get yieldsUntil(): number | null {
    const ends = [...this.askers.values()].flatMap(({ triesUntil }) => triesUntil ?? []);
    return ends.length === 0 ? null : Math.max(...ends);
  }

  /** Returns whether `node` has asked in the present silence, and so has had its turn. */
  hasAsked(node: string): boolean {
    return this.askers.has(node);
  }

  /**
   * Returns whether to grant the pre-vote of `node`, and records the request. The caller has checked that
   * this node misses the master too.
   * @param isBetter whether this node may lead, and its log is ahead of the asker's
   */
  grants(now: number, node: string, isBetter: boolean): boolean {
    const timeoutMs = electionTimeoutMs(this.timers);
    const asker = this.askers.get(node) ?? { askedAt: now, triesUntil: null };
    if (this.askers.size < ASKERS_MAX) this.askers.set(node, asker);
    const [firstAsker = asker] = this.askers.values();
    if (isBetter && now < firstAsker.askedAt + REFUSAL_TIMEOUTS * timeoutMs) return false;
    // If two nodes ask at once, the one whose name sorts later gives up its own round.
    if (asker.triesUntil === null && node < this.self.node) this.round = null;
    const tryMs = Math.max(timeoutMs / 2, TRY_MS_MIN);
    asker.triesUntil ??= now + tryMs;
    // An asker that still asks long after the grant has not won, and may be unable to receive. This node then
    // stops waiting for it.
    const isHalfOfTrySpent = now >= asker.triesUntil - tryMs / 2;
    if (isHalfOfTrySpent) asker.triesUntil = Math.min(asker.triesUntil, now);
    return true;
  }

  /**
   * Returns whether a majority has granted this node's pre-vote. It is always false for a sole voter, which
   * becomes the master by taking the lock.
   */
  isWon(voters: readonly Voter[]): boolean {
    const granted = this.round?.granted ?? [];
    return (
      voters.length > 1 && isMajority(voters, (voter) => sameVoter(voter, this.self) || includesVoter(granted, voter))
    );
  }

  cancel(): void {
    this.round = null;
    this.askers.clear();
    this.refusedAt = null;
  }
}
