/**
 * Forms groups of records that are made durable with one sync (databases: group commit). While one group is
 * being written, new records collect for the next. That group is closed as soon as the store is ready, and is
 * limited to the size of a batch. So under low load no record waits for a timer, and under high load many
 * records share one sync.
 *
 *     collecting ──take()──▶ storing ──stored()──▶ durable
 *         └──────────────────────┴──dropAfter()──▶ forgotten (a failed write, a truncation)
 *
 * Each `dropAfter` begins a new *generation*. If a write of an older generation completes late, it is
 * ignored, because other records may have taken its indexes.
 */
import { BATCH_BYTES_MAX, BATCH_RECORDS_MAX } from '../limits';
import type { LogRecord } from '../record';

/** Consecutive records for one write. The event that reports the write's completion repeats `generation`. */
export interface Group {
  readonly generation: number;
  readonly records: readonly LogRecord[];
}

/** Tracks which records of one log are durable, which are being written, and which wait. */
export class GroupCommit {
  /** The index of the last durable record, or 0 if there is none. */
  durableIndex: number;
  /** Bytes of the records that are not durable. */
  pendingBytes = 0;
  private generation = 0;
  private collecting: LogRecord[] = [];
  /** The index ranges of the collected units that have more than one record, in ascending order. */
  private units: { readonly first: number; readonly last: number }[] = [];
  private storing: readonly LogRecord[] | null = null;

  constructor(durableIndex: number) {
    this.durableIndex = durableIndex;
  }

  add(record: LogRecord): void {
    this.collecting.push(record);
    this.pendingBytes += record.bytes.length;
  }

  /**
   * Adds the records of a unit. They go into one group, even if that group then exceeds the size of a batch.
   */
  addUnit(records: readonly LogRecord[]): void {
    const first = records[0];
    const last = records.at(-1);
    if (first === undefined || last === undefined) return;
    if (last.index > first.index) this.units.push({ first: first.index, last: last.index });
    for (const record of records) this.add(record);
  }

  /** Returns the next group for the store, or null if a group is being written or no record waits. */
  take(): Group | null {
    if (this.storing !== null || this.collecting.length === 0) return null;
    const size = this.withWholeUnit(groupSize(this.collecting));
    this.storing = size === this.collecting.length ? this.collecting : this.collecting.slice(0, size);
    this.collecting = size === this.collecting.length ? [] : this.collecting.slice(size);
    return { generation: this.generation, records: this.storing };
  }

  /** Returns the group that the store is writing, or an empty list if that generation has ended. */
  underWay(generation: number): readonly LogRecord[] {
    return (generation === this.generation ? this.storing : null) ?? [];
  }

  /**
   * Marks the group that was being written as durable.
   * @returns the group's records, or an empty list if the write belongs to an older generation
   */
  stored(generation: number): readonly LogRecord[] {
    if (generation !== this.generation || this.storing === null) return [];
    const records = this.storing;
    this.storing = null;
    this.pendingBytes -= sizeOf(records);
    this.durableIndex = records.at(-1)?.index ?? this.durableIndex;
    return records;
  }

  /** Forgets all records that are not durable, and the durable records after `index`. */
  dropAfter(index: number): void {
    this.generation += 1;
    this.storing = null;
    this.collecting = [];
    this.units = [];
    this.pendingBytes = 0;
    this.durableIndex = Math.min(this.durableIndex, index);
  }

  /** Whether every added record is durable. */
  get isIdle(): boolean {
    return this.storing === null && this.collecting.length === 0;
  }

  /** Whether a write of this generation still counts, which it does until the next `dropAfter`. */
  isCurrent(generation: number): boolean {
    return generation === this.generation;
  }

  /**
   * Returns the group's size, extended if necessary so that the group does not end inside a unit. Also
   * removes the group's units from `units`.
   */
  private withWholeUnit(size: number): number {
    const start = this.collecting[0]?.index ?? 0;
    const end = start + size - 1;
    const straddling = this.units.find(({ first, last }) => first <= end && last > end);
    const whole = straddling?.last ?? end;
    this.units = this.units.filter(({ last }) => last > whole);
    return whole - start + 1;
  }

  toString(): string {
    return `durable ${this.durableIndex} storing ${this.storing?.length ?? 0} collecting ${this.collecting.length}`;
  }
}

function groupSize(records: readonly LogRecord[]): number {
  let bytes = 0;
  for (const [at, record] of records.entries()) {
    bytes += record.bytes.length;
    if (bytes >= BATCH_BYTES_MAX || at + 1 >= BATCH_RECORDS_MAX) return at + 1;
  }
  return records.length;
}

function sizeOf(records: readonly LogRecord[]): number {
  return records.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
