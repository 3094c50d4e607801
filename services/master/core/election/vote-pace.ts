/**
 * Decides whether a candidate still waits for disks: a vote takes two syncs, here and on each voter.
 * The candidate's timers do not run meanwhile. Whichever disk is done first says how long the other
 * side may take.
 */
import { MUCH_SLOWER } from '#protocol/slowness';

/** Time for the own vote while no other has come to compare it with. */
const UNCOMPARED_MS_MAX = 20_000;

/** The votes of one campaign. Times are milliseconds. */
export class VotePace {
  private startedAt: number | null = null;
  /** The time that the first durable vote took, the own or another; null: there is none yet. */
  private firstMs: number | null = null;

  /** @param leastMs the time that any disk gets */
  constructor(private readonly leastMs: number) {}

  start(now: number): void {
    this.startedAt = now;
  }

  recordVote(now: number): void {
    this.firstMs ??= now - (this.startedAt ?? now);
  }

  isWaiting(now: number): boolean {
    if (this.startedAt === null) return false;
    const allowedMs = this.firstMs === null ? UNCOMPARED_MS_MAX : Math.max(this.leastMs, MUCH_SLOWER * this.firstMs);
    return now < this.startedAt + allowedMs;
  }
}
