/**
 * Keeps written records in order until the broker has confirmed them, and groups them into batches.
 * publisher.ts decides when to take a batch. The number and the bytes of the unconfirmed batches are limited.
 * Records beyond those limits wait here, and count towards MAX_IN_FLIGHT_BYTES.
 *
 * A publish fails if the broker returns it, or if its channel is lost. The window then restarts: everything
 * from the first unconfirmed record on is published again, in order. Duplicates are harmless, whereas a gap
 * would have to be fetched. A late confirm or failure of a batch from before the restart is ignored.
 */
import {
  BATCH_BYTES_MAX,
  BATCH_RECORDS_MAX,
  MESSAGE_BYTES_MAX,
  UNCONFIRMED_BATCHES_MAX,
  UNCONFIRMED_BYTES_MAX,
} from '#protocol/limits';
import type { LogRecord } from '#protocol/record';
import { fittingRecords } from '#protocol/wire/batch-size';

/** A batch to publish. */
export interface Publish {
  /** The number of the batch, by which the driver reports its confirm or failure. */
  readonly id: number;
  readonly records: readonly LogRecord[];
}

interface SentBatch {
  readonly id: number;
  /** The number of the batch's records that are still in the window, as `dropUpTo` may have removed some. */
  count: number;
  bytes: number;
  confirmed: boolean;
}

/** The unconfirmed records of one leadership. */
export class PublishWindow {
  /** The bytes of all records in the window, whether or not they were sent. */
  retainedBytes = 0;
  /** The unconfirmed records, in ascending order. The first `sentCount` belong to the batches in `sent`. */
  private records: LogRecord[] = [];
  private sentCount = 0;
  private sentBytes = 0;
  private sent: SentBatch[] = [];

  /**
   * @param ids the counter for batch ids. Leaderships share it, because a confirm can outlast a leadership.
   */
  constructor(private readonly ids: { next: number } = { next: 1 }) {}

  /** The bytes of the records that have not been sent yet. */
  get waitingBytes(): number {
    return this.retainedBytes - this.sentBytes;
  }

  /** Adds records, and returns their bytes. */
  add(records: readonly LogRecord[]): number {
    const bytes = bytesOf(records);
    for (const record of records) this.records.push(record);
    this.retainedBytes += bytes;
    return bytes;
  }

  /**
   * Returns the next batch to publish, or null if no record waits or the window is full. The batch fits into
   * a message of `bytesMax` bytes, unless it consists of a single record.
   */
  take(bytesMax = MESSAGE_BYTES_MAX): Publish | null {
    if (this.sentCount === this.records.length) return null;
    if (this.sent.length >= UNCONFIRMED_BATCHES_MAX || this.sentBytes >= UNCONFIRMED_BYTES_MAX) return null;
    const records: LogRecord[] = [];
    let bytes = 0;
    for (let at = this.sentCount; at < this.records.length && records.length < BATCH_RECORDS_MAX; at += 1) {
      const record = this.records[at];
      if (record === undefined || (bytes > 0 && bytes + record.bytes.length > BATCH_BYTES_MAX)) break;
      records.push(record);
      bytes += record.bytes.length;
    }
    records.length = Math.max(fittingRecords(records, bytesMax).length, 1);
    bytes = bytesOf(records);
    const publish = { id: this.ids.next, records };
    this.ids.next += 1;
    this.sent.push({ id: publish.id, count: records.length, bytes, confirmed: false });
    this.sentCount += records.length;
    this.sentBytes += bytes;
    return publish;
  }

  /**
   * Records the broker's confirm of a batch, and frees the confirmed batches at the start of the window.
   * Returns false if the batch was sent before the last restart.
   */
  recordConfirm(id: number): boolean {
    const batch = this.sent.find((each) => each.id === id);
    if (batch === undefined) return false;
    batch.confirmed = true;
    let records = 0;
    let batches = 0;
    while (this.sent[batches]?.confirmed === true) {
      records += this.sent[batches]?.count ?? 0;
      batches += 1;
    }
    if (batches > 0) this.forget(batches, records);
    return true;
  }

  /**
   * Records that the publish of a batch has failed, and restarts the window. Returns false, and does nothing,
   * if the batch was sent before the last restart.
   */
  recordFailure(id: number): boolean {
    if (!this.sent.some((each) => each.id === id)) return false;
    this.restart();
    return true;
  }

  /** Forgets the sent batches, so that all unconfirmed records are published again. */
  restart(): void {
    this.sent = [];
    this.sentCount = 0;
    this.sentBytes = 0;
  }

  /**
   * Drops the records up to `index`, so that they are not published again. A sent batch keeps its slot in the
   * window, so that a broker which confirms nothing gets no further batches.
   */
  dropUpTo(index: number): void {
    const dropped = this.records.splice(0, index - (this.records[0]?.index ?? 0) + 1);
    let at = 0;
    for (const batch of this.sent) {
      const records = dropped.slice(at, at + batch.count);
      const bytes = bytesOf(records);
      at += records.length;
      batch.count -= records.length;
      batch.bytes -= bytes;
      this.sentBytes -= bytes;
    }
    this.sentCount -= at;
    this.retainedBytes -= bytesOf(dropped);
  }

  /** Drops every record. The leadership calls it while there are no members. */
  clear(): void {
    this.restart();
    this.records = [];
    this.retainedBytes = 0;
  }

  toString(): string {
    return `unconfirmed ${this.records.length} in ${this.sent.length} batches`;
  }

  private forget(batchCount: number, recordCount: number): void {
    for (const { bytes } of this.sent.splice(0, batchCount)) {
      this.sentBytes -= bytes;
      this.retainedBytes -= bytes;
    }
    this.records = this.records.slice(recordCount);
    this.sentCount -= recordCount;
  }
}

function bytesOf(records: readonly LogRecord[]): number {
  return records.reduce((sum, record) => sum + record.bytes.length, 0);
}
