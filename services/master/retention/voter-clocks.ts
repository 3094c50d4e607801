/**
 * Tells the time by the clocks of the voters, so that one wrong clock trims nothing: it is the latest
 * time that the clocks of a majority have reached, their lower median. Each message says when it was
 * sent (the AMQP timestamp, in seconds). Its way only makes the sender's clock seem late, and a late
 * clock only delays a trim.
 *
 * A clock that is set makes a step against the monotonic one. After a step of the majority it is not
 * known which of the two times was right. So no time is told until the clocks are back, or until this
 * node starts anew.
 */
import type { Voter } from '#protocol/record';
import { majorityIndex } from '#protocol/voters';

/** Clocks that are kept in order by NTP differ by far less. */
export const SKEW_MS_MAX = 60_000;
/** The resolution of an AMQP timestamp. */
const RESOLUTION_MS = 1_000;

/** All times are milliseconds; `now` is that of this node's monotonic clock. */
export class VoterClocks {
  /** By how much the clock of each node was ahead of the monotonic one when it was last heard. */
  private readonly offsets = new Map<string, number>();
  /** The offsets when the time was last told. A clock that is heard later has made no step. */
  private reported: ReadonlyMap<string, number> = new Map();
  private step = 0;

  /** The node's clock showed `time`. */
  record(node: string, time: number, now: number): void {
    const offset = time - now;
    const lostMs = (this.offsets.get(node) ?? Number.NEGATIVE_INFINITY) - offset;
    // Rounding and transit make a reading slightly late. Following it would make timestamps jitter.
    if (lostMs < 0 || lostMs > 2 * RESOLUTION_MS) this.offsets.set(node, offset);
  }

  /**
   * The time for a new entry: `own`, or the median of the known clocks if `own` is behind it. It is never
   * corrected backwards, because delayed messages make correct peers seem late.
   *
   * @param tie which of the two middle clocks counts when their number is even
   */
  stamp(
    { own, now }: { readonly own: number; readonly now: number },
    peers: readonly string[],
    tie: 'earlier' | 'later',
  ): number {
    const descending = peers.flatMap((peer) => this.offsets.get(peer) ?? []).sort((a, b) => b - a);
    const middle = (tie === 'later' ? Math.floor : Math.ceil)(descending.length / 2);
    const median = now + (descending[middle] ?? Number.NEGATIVE_INFINITY);
    return median - own > RESOLUTION_MS ? Math.round(median) : own;
  }

  /** The voters whose clocks disagree with that of `node`. */
  skewed(voters: readonly Voter[], node: string): readonly { readonly peer: string; readonly aheadMs: number }[] {
    const own = this.offsets.get(node);
    if (own === undefined) return [];
    return voters
      .map(({ node: peer }) => ({ peer, aheadMs: (this.offsets.get(peer) ?? own) - own }))
      .filter(({ aheadMs }) => Math.abs(aheadMs) > SKEW_MS_MAX);
  }

  /** Null: the clocks of a majority were not heard yet, or have made a step. */
  time(voters: readonly Voter[], now: number): number | null {
    const offsetOf = ({ node }: Voter): number => this.offsets.get(node) ?? Number.NEGATIVE_INFINITY;
    const offset = majorityIndex(voters, offsetOf);
    if (!Number.isFinite(offset)) return null;
    this.step = offset - majorityIndex(voters, (voter) => this.reported.get(voter.node) ?? offsetOf(voter));
    if (this.stepMs !== null) return null;
    this.reported = new Map(this.offsets);
    return now + offset;
  }

  /** The step because of which there is no time, as last seen; null: none. */
  get stepMs(): number | null {
    return Math.abs(this.step) > SKEW_MS_MAX ? this.step : null;
  }
}
