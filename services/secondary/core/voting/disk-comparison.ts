/**
 * Decides whether a master's stuck write means that its disk has failed, or only that all disks are slow. The
 * master announces for how long the write has waited, and this node times a write of that size on its own
 * disk. The node lets its election timer run only if its own disk is much faster. An election needs a
 * majority of such nodes, so none takes place if all disks are slow.
 */
import { MUCH_SLOWER } from '#protocol/slowness';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { SecondaryEffect } from '../events';

type Storing = NonNullable<MessageOf<'announce'>['storing']>;

/**
 * The time for which a timed write that was slow keeps excusing the master, which spares a slow disk further
 * timed writes. The result expires because disks recover.
 */
const RESULT_VALID_MS = 2_000;

/** Times are in milliseconds of the monotonic clock. */
export class DiskComparison {
  /** The time at which the last timed write began. */
  private startedAt = Number.NEGATIVE_INFINITY;
  /** The duration of the last timed write, or null while it is under way. */
  private ownMs: number | null = 0;
  private isTraced = false;

  /**
   * Returns whether the master's slow write is excused, in which case the announcement restarts this node's
   * election timer. The write is excused if this node's timed write is still under way, or was not much
   * faster. If there is no usable result, the method starts a timed write and returns false.
   */
  excuses(now: number, { ms, bytes }: Storing, out: SecondaryEffect[]): boolean {
    const { startedAt, ownMs } = this;
    if (ownMs === null) return true;
    const isComparable = ms < MUCH_SLOWER * ownMs;
    if (isComparable && now < startedAt + ownMs + RESULT_VALID_MS) return true;
    // The disk is timed again if it was slow but that result has expired, or if it was fast but was timed
    // before the master's write began.
    if (isComparable || startedAt < now - ms) {
      this.startedAt = now;
      this.ownMs = null;
      this.isTraced = false;
      out.push({ do: 'probeDisk', bytes });
    } else if (!this.isTraced) {
      this.isTraced = true;
      out.push(trace('info', 'leader.disk-slower', { storingMs: ms, ownMs: Math.round(ownMs) }));
    }
    return false;
  }

  recordProbed(now: number): void {
    this.ownMs ??= now - this.startedAt;
  }
}
