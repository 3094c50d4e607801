/**
 * Tells a master's slow disk from a failed one. The master announces for how long a write has waited, and
 * this node times a write of that size on its own disk. It gives the master up only if its own disk is
 * much faster. An election needs a majority of such nodes, so a slowness of all disks causes none.
 */
import { MUCH_SLOWER } from '#protocol/slowness';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { SecondaryEffect } from '../events';

type Storing = NonNullable<MessageOf<'announce'>['storing']>;

/** Reusing a slow result spares a slow disk some timed writes. It expires, because disks recover. */
const RESULT_VALID_MS = 2_000;

/** Times are milliseconds of the monotonic clock. */
export class DiskComparison {
  /** Start of the last timed write. */
  private startedAt = Number.NEGATIVE_INFINITY;
  /** Its duration; null: it is under way. */
  private ownMs: number | null = 0;
  private isTraced = false;

  /** Whether this node's disk would be no better. It starts a timed write where it does not know. */
  excuses(now: number, { ms, bytes }: Storing, out: SecondaryEffect[]): boolean {
    const { startedAt, ownMs } = this;
    if (ownMs === null) return true;
    const isComparable = ms < MUCH_SLOWER * ownMs;
    if (isComparable && now < startedAt + ownMs + RESULT_VALID_MS) return true;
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
