/**
 * Counts the answers to this node's pre-vote (Raft thesis §9.6). A node that asks stays a secondary and
 * persists nothing, so one that is cut off raises no epoch and deposes nobody when it returns.
 *
 *     none ──`ask`──▶ open ──a majority grants──▶ won
 *     open, won ──a master or candidate is heard, or the connection ends──▶ none
 *
 * It also answers the others. A node that is ahead of the asking one and may lead refuses for some time,
 * so that it is elected itself. After that time a candidate that is behind catches up.
 */
import { electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

interface Round {
  readonly id: number;
  /** Grants say nothing about a later time, so the next question then opens a new round. */
  readonly endsAt: number;
  readonly granted: Voter[];
}

/** Election timeouts for which a better successor refuses. */
const REFUSAL_TIMEOUTS = 2;
/**
 * The time that the asking node gets to change its role and request votes, which a short election timeout
 * makes no quicker.
 */
const TRY_MS_MIN = 500;
/** As many as a log can have voters. */
const ASKERS_MAX = 1_024;

/** A node that has asked in the present silence. */
interface Asker {
  readonly askedAt: number;
  /** Until when this node lets it try; null: it was not granted. */
  triesUntil: number | null;
}

/** Times are milliseconds of the monotonic clock. The fields change by the methods only. */
export class PreVote {
  /** When a voter last refused this node's pre-vote in the present silence; null: none has. */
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

  /** Returns the id of the round to ask in. `random` in [0, 1). */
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

  /** Until when this node lets others try whose pre-votes it has granted; null: it has granted none. */
  get yieldsUntil(): number | null {
    const ends = [...this.askers.values()].flatMap(({ triesUntil }) => triesUntil ?? []);
    return ends.length === 0 ? null : Math.max(...ends);
  }

  /** Whether the node has had its turn in the present silence. */
  hasAsked(node: string): boolean {
    return this.askers.has(node);
  }

  /**
   * Decides on the pre-vote of another node, while no master is heard.
   * @param isBetter this node may lead, and its log is ahead of that node's
   */
  grants(now: number, node: string, isBetter: boolean): boolean {
    const timeoutMs = electionTimeoutMs(this.timers);
    const asker = this.askers.get(node) ?? { askedAt: now, triesUntil: null };
    if (this.askers.size < ASKERS_MAX) this.askers.set(node, asker);
    const [first = asker] = this.askers.values();
    if (isBetter && now < first.askedAt + REFUSAL_TIMEOUTS * timeoutMs) return false;
    // Of two nodes that ask at once, only the first by name goes on.
    if (asker.triesUntil === null && node < this.self.node) this.round = null;
    const tryMs = Math.max(timeoutMs / 2, TRY_MS_MIN);
    asker.triesUntil ??= now + tryMs;
    // A node that still asks long after the grant has not won: it may be unable to receive.
    if (now >= asker.triesUntil - tryMs / 2) asker.triesUntil = Math.min(asker.triesUntil, now);
    return true;
  }

  /** Whether a majority has granted it. A sole voter's own pre-vote is none. */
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
