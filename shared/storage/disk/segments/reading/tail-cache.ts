/**
 * Caches the newest records of the disk store in memory. Replication, receipts and tailing readers mostly
 * need what was just appended, so they rarely read the disk.
 *
 * The size is bounded in bytes, but a record that is not on disk yet is never evicted. The caller bounds
 * those records by limiting its appends in flight.
 */
import type { LogRecord } from '#protocol/record';
import type { EntryBytes, ReadLimits } from '#storage/log-store';

/**
 * The approximate memory of a cached record apart from its bytes: the object, its id and its slot in the
 * array.
 */
const RECORD_OVERHEAD_BYTES = 200;

/**
 * The array is compacted when it has at least this many unused slots at the front, and they make up half of
 * it.
 */
const DROPPED_MAX = 1024;

/** A contiguous range of records that ends at the end of the log. */
export class TailCache {
  private records: (LogRecord | undefined)[] = [];
  /** The number of slots at the front of `records` whose records were evicted. */
  private dropped = 0;
  private bytes = 0;

  /** @param lastIndex end of the log before the first record that will be added */
  constructor(
    private readonly bytesMax: number,
    private lastIndex: number,
  ) {}

  /** The lowest index in the cache. If the cache is empty, this is the index after the end of the log. */
  get firstIndex(): number {
    return this.lastIndex + 1 - (this.records.length - this.dropped);
  }

  add(records: readonly LogRecord[]): void {
    for (const record of records) {
      this.records.push(record);
      this.bytes += costOf(record);
    }
    this.lastIndex += records.length;
  }

  /**
   * Evicts the oldest records, but none after `stableIndex`. A record stays if the cache would fall below its
   * size limit without it. Otherwise a large entry would be evicted before its receipt is built.
   * @param bytesMax replaces the size limit
   */
  evict(stableIndex: number, bytesMax = this.bytesMax): void {
    let first = this.firstIndex;
    while (this.bytes > bytesMax && first <= stableIndex) {
      const rest = this.bytes - costOf(this.records[this.dropped] as LogRecord);
      if (rest < bytesMax) break;
      this.bytes = rest;
      // The slot is cleared at once, instead of by the compaction below. V8 may keep the replaced array until
      // a full garbage collection, and that array would keep the record alive.
      this.records[this.dropped] = undefined;
      this.dropped += 1;
      first += 1;
    }
    if (this.dropped >= DROPPED_MAX && this.dropped * 2 >= this.records.length) {
      this.records = this.records.slice(this.dropped);
      this.dropped = 0;
    }
  }

  /** Removes the records after `index`. */
  truncateAfter(index: number): void {
    while (this.lastIndex > index && this.records.length > this.dropped) {
      const record = this.records.pop();
      if (record !== undefined) this.bytes -= costOf(record);
      this.lastIndex -= 1;
    }
    this.lastIndex = Math.min(this.lastIndex, index);
  }

  /** Returns the record at `index`, which must be in the cache. */
  at(index: number): LogRecord {
    return this.records[this.dropped + index - this.firstIndex] as LogRecord;
  }

  /** Returns the records from the index `from` on, which must not be below `firstIndex`. */
  read(from: number, limits: ReadLimits): LogRecord[] {
    return withinLimits(this.records, this.dropped + from - this.firstIndex, limits);
  }
}

/**
 * Returns the records from `records[start]` on, as far as the limits allow. The first record is included
 * whatever its size, unless it is after `limits.to`.
 */
export function withinLimits(
  records: readonly (LogRecord | undefined)[],
  start: number,
  limits: ReadLimits,
): LogRecord[] {
  const chosen: LogRecord[] = [];
  let bytes = 0;
  for (let at = start; at < records.length; at += 1) {
    const record = records[at];
    if (record === undefined || record.index > limits.to) break;
    chosen.push(record);
    bytes += record.bytes.length;
    if (bytes > limits.maxBytes || chosen.length >= limits.maxRecords) break;
  }
  return chosen;
}

/** Joins the JSON bytes of the entries among these records, each followed by the byte `separator`. */
export function joinEntries(records: readonly LogRecord[], separator: number): EntryBytes {
  const entries = records.filter(({ control }) => control === null);
  const size = entries.reduce((sum, { bytes }) => sum + bytes.length + 1, 0);
  const joined = Buffer.allocUnsafe(size);
  let end = 0;
  for (const { bytes } of entries) {
    joined.set(bytes, end);
    end += bytes.length + 1;
    joined[end - 1] = separator;
  }
  return { bytes: joined, count: entries.length };
}

/** Copies a part of the record's bytes. A view would keep the whole record in memory after its eviction. */
export function copyOfPart({ bytes }: LogRecord, offset: number, length: number): Buffer {
  return Buffer.from(bytes.subarray(offset, offset + length));
}

function costOf(record: LogRecord): number {
  return record.bytes.length + RECORD_OVERHEAD_BYTES;
}
