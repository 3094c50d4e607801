/**
 * Repeats the pre-vote of a promotable voter that already has the master's role and waits for the lock
 * (phases/standby.ts). Taking the lock can last for seconds after a broker is lost. If a majority returns
 * meanwhile, a won pre-vote lets the node campaign without the lock.
 */
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

export class PreCampaign {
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
