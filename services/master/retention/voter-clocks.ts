/**
 * Derives the time from the clocks of the voters, so that a single wrong clock cannot make entries expire
 * early. The *voters' time* is the lower median of their clocks: the latest time that a majority has reached.
 *
 * A node's clock is read from the AMQP timestamp of its messages, which has whole seconds. The time in
 * transit can only make that clock seem late, and a late clock only delays a trim.
 *
 * When somebody sets a wall clock, it jumps relative to the monotonic clock. Such a jump is a *step*. If the
 * voters' time makes a step, nobody knows whether the old or the new time is right. The time is then unknown
 * until the clocks are set back to the old time, or until this node restarts.
 */
import type { Voter } from '#protocol/record';
import { majorityIndex } from '#protocol/voters';

/**
 * The largest difference or step of clocks that is tolerated. Clocks that NTP synchronizes differ by far
 * less.
 */
export const SKEW_MS_MAX = 60_000;
/** The resolution of an AMQP timestamp. */
const RESOLUTION_MS = 1_000;

/** All times are in milliseconds, and `now` is the time of this node's monotonic clock. */
export class VoterClocks {
  /** The offset of each node's wall clock from this node's monotonic clock. */
  private readonly offsets = new Map<string, number>();
  /**
   * The offsets when `time` last returned a time. Steps are measured against them, and a node that has no
   * offset here counts as having made no step.
   */
  private trustedOffsets: ReadonlyMap<string, number> = new Map();
  private step = 0;

  /** Records that the node's wall clock showed `time`. */
  record(node: string, time: number, now: number): void {
    const offset = time - now;
    const behindMs = (this.offsets.get(node) ?? Number.NEGATIVE_INFINITY) - offset;
    // Rounding and transit make a reading slightly late. Such a reading is ignored, because following it
    // would make the timestamps jitter.
    const isAhead = behindMs < 0;
    const isFarBehind = behindMs > 2 * RESOLUTION_MS;
    if (isAhead || isFarBehind) this.offsets.set(node, offset);
  }

  /**
   * Returns the timestamp for a new entry. That is this node's wall clock, `own`, unless it is more than a
   * second behind the median of the known clocks, which is then used instead. The time is never corrected
   * backwards, because delayed messages make correct clocks seem late.
   *
   * @param tie which of the two middle clocks is the median if the number of clocks, including `own`, is even
   */
  stamp(
    { own, now }: { readonly own: number; readonly now: number },
    peers: readonly string[],
    tie: 'earlier' | 'later',
  ): number {
    // `middle` is the median's position among all clocks, if `own` is sorted last. That assumption does no
    // harm, because the median is used only if `own` is behind it.
    const descending = peers.flatMap((peer) => this.offsets.get(peer) ?? []).sort((a, b) => b - a);
    const middle = (tie === 'later' ? Math.floor : Math.ceil)(descending.length / 2);
    const median = now + (descending[middle] ?? Number.NEGATIVE_INFINITY);
    return median - own > RESOLUTION_MS ? Math.round(median) : own;
  }

  /** Returns the voters whose clocks differ from that of `node` by more than `SKEW_MS_MAX`. */
  skewed(voters: readonly Voter[], node: string): readonly { readonly peer: string; readonly aheadMs: number }[] {
    const own = this.offsets.get(node);
    if (own === undefined) return [];
    return voters
      .map(({ node: peer }) => ({ peer, aheadMs: (this.offsets.get(peer) ?? own) - own }))
      .filter(({ aheadMs }) => Math.abs(aheadMs) > SKEW_MS_MAX);
  }

  /** Returns the voters' time, or null if it has made a step or a majority has not been heard yet. */
  time(voters: readonly Voter[], now: number): number | null {
    const offsetOf = ({ node }: Voter): number => this.offsets.get(node) ?? Number.NEGATIVE_INFINITY;
    // `majorityIndex` picks the highest value that a majority has reached. Here the values are clock offsets.
    const offset = majorityIndex(voters, offsetOf);
    if (!Number.isFinite(offset)) return null;
    this.step = offset - majorityIndex(voters, (voter) => this.trustedOffsets.get(voter.node) ?? offsetOf(voter));
    if (this.stepMs !== null) return null;
    this.trustedOffsets = new Map(this.offsets);
    return now + offset;
  }

  /** The step that the last call of `time` found, or null if it was within the tolerance. */
  get stepMs(): number | null {
    return Math.abs(this.step) > SKEW_MS_MAX ? this.step : null;
  }
}
