/**
 * Says how long a disk takes for its work, as far as that follows from the sync time and the rate. Like
 * the disk store, it syncs a large write in slices, and replaces the hard state with two syncs.
 */
import { slicesOf } from '#protocol/log/slices';
import type { LogRecord } from '#protocol/record';
import { type Faults, msFor } from './faults';

/** Times are milliseconds. */
export class DiskPace {
  /** The last replacement of the hard state, which may still wait for the one before it. */
  private saving = { startsAt: 0, endsAt: 0 };

  constructor(private readonly faults: Faults) {}

  syncMs(bytes: number): number {
    return this.faults.syncMs + msFor(bytes, this.faults.diskMsPerMb);
  }

  /** The time after which each slice of this write is durable. */
  sliceEnds(records: readonly LogRecord[]): number[] {
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    const { count, sliceBytes } = slicesOf(bytes);
    return Array.from({ length: count }, (_, at) => (at + 1) * this.syncMs(sliceBytes));
  }

  /**
   * Returns the time after which a hard state that is saved now is durable. Hard states that wait are saved
   * together.
   */
  hardStateMs(now: number): number {
    const startsAt = Math.max(now, this.saving.endsAt);
    if (this.saving.startsAt <= now) this.saving = { startsAt, endsAt: startsAt + 2 * this.syncMs(0) };
    return this.saving.endsAt - now;
  }
}
