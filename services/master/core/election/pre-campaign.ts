/**
 * Repeats the pre-vote of a voter that waits for the lock in the master's role. Taking the lock can last for
 * seconds after a broker is lost, and a majority that returns meanwhile should not wait for it.
 */
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

export class PreCampaign {
  private round: { readonly id: number; readonly granted: Voter[] } | null = null;
  /** Null: the wait has not begun. */
  private nextRoundAt: number | null = null;

  constructor(
    private readonly self: Voter,
    private readonly intervalMs: number,
  ) {}

  /** @returns the id of a new round, if one is due. `random` in [0, 1). */
  takeRound(now: number, random: number): number | null {
    this.nextRoundAt ??= now + this.intervalMs;
    if (now < this.nextRoundAt) return null;
    this.nextRoundAt = now + this.intervalMs;
    this.round = { id: Math.floor(random * 2 ** 48), granted: [this.self] };
    return this.round.id;
  }

  /** @returns true when a majority has granted the present round */
  recordAnswer({ node, store, round: id, granted }: MessageOf<'prevoted'>, voters: readonly Voter[]): boolean {
    const { round } = this;
    if (round?.id !== id || !granted) return false;
    round.granted.push({ node, store });
    return isMajority(voters, (voter) => includesVoter(round.granted, voter));
  }
}
