/**
 * Counts the answers to this node's pre-vote (Raft thesis §9.6). A node that asks stays a secondary and
 * persists nothing, so one that is cut off raises no epoch and deposes nobody when it returns.
 *
 *     none ──`ask`──▶ open ──a majority grants──▶ won
 *     open, won ──a master or candidate is heard, or the connection ends──▶ none
 *
 * Logs are not compared: a candidate that is behind catches up.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

interface Round {
  readonly id: number;
  /** Grants say nothing about a later time, so the next question then opens a new round. */
  readonly endsAt: number;
  readonly granted: Voter[];
}

/** Times are milliseconds of the monotonic clock. The fields change by the methods only. */
export class PreVote {
  /** When this node first granted another one's pre-vote in the present silence; null: it has not. */
  grantedAt: number | null = null;
  /** When a voter last refused this node's pre-vote in the present silence; null: none has. */
  refusedAt: number | null = null;
  private round: Round | null = null;

  constructor(
    private readonly self: Voter,
    private readonly heartbeatIntervalMs: number,
  ) {}

  get isOpen(): boolean {
    return this.round !== null;
  }

  /** Returns the id of the round to ask in. `random` in [0, 1). */
  ask(now: number, random: number): number {
    if (this.round === null || now >= this.round.endsAt) {
      const endsAt = now + electionTimeoutMs(this.heartbeatIntervalMs);
      this.round = { id: Math.floor(random * 2 ** 48), endsAt, granted: [] };
    }
    return this.round.id;
  }

  recordAnswer(now: number, { node, store, round, granted }: MessageOf<'prevoted'>): void {
    if (this.round?.id !== round || now >= this.round.endsAt) return;
    if (!granted) this.refusedAt = now;
    else if (!includesVoter(this.round.granted, { node, store })) this.round.granted.push({ node, store });
  }

  recordGrant(now: number): void {
    this.grantedAt ??= now;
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
    this.grantedAt = null;
    this.refusedAt = null;
  }
}
