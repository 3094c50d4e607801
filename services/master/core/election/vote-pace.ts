/**
 * Decides for how long a candidate allows for slow disks. Saving a vote takes two syncs, on the candidate and
 * on each voter, and the candidate's timeouts do not run meanwhile. Otherwise slow disks could make every
 * election time out.
 *
 * No fixed limit suits all disks, so the first vote that becomes durable sets the pace, whether it is the
 * candidate's own or a voter's. The other disks get `MUCH_SLOWER` times as long.
 */
import { MUCH_SLOWER } from '#protocol/slowness';

/** The time allowed while no vote has become durable, so that there is nothing to compare with. */
const UNCOMPARED_MS_MAX = 20_000;

/** The pace of one campaign. Times are in milliseconds. */
export class VotePace {
  private startedAt: number | null = null;
  /** The time that the first durable vote took, or null if there is none yet. */
  private firstMs: number | null = null;

  /** @param leastMs the time that the other disks get, however fast the first vote was */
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
