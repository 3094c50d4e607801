/**
 * Computes the part of a disk operation's duration that follows from the disk's sync time and throughput.
 * Like the disk store, the model syncs a large write in slices, and replaces the hard state with two syncs.
 * All times are in milliseconds.
 */
import { slicesOf } from '#protocol/log/slices';
import type { LogRecord } from '#protocol/record';
import { type Faults, msFor } from './faults';

export class DiskPace {
  /** The latest replacement of the hard state, which may still be waiting for the previous one. */
  private saving = { startsAt: 0, endsAt: 0 };

  constructor(private readonly faults: Faults) {}

  syncMs(bytes: number): number {
    return this.faults.syncMs + msFor(bytes, this.faults.diskMsPerMb);
  }

  /** Returns, for each slice of a write, the delay after which that slice is durable. */
  sliceEnds(records: readonly LogRecord[]): number[] {
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    const { count, sliceBytes } = slicesOf(bytes);
    return Array.from({ length: count }, (_, at) => (at + 1) * this.syncMs(sliceBytes));
  }

  /**
   * Schedules a save of the hard state, and returns the delay until it is durable. Saves run one at a time.
   * All saves that wait for the running one are merged into a single write.
   */
  hardStateMs(now: number): number {
    const startsAt = Math.max(now, this.saving.endsAt);
    if (this.saving.startsAt <= now) this.saving = { startsAt, endsAt: startsAt + 2 * this.syncMs(0) };
    return this.saving.endsAt - now;
  }
}
