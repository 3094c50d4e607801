/**
 * Keeps the client-chosen ids of the records that are in the log but not durable yet, so that admission can
 * recognise a retry. It also keeps the *head* (the newest entry) of each stream among those records.
 *
 * The store cannot answer these lookups. It has not received the group of records that is still being
 * collected, and it forgets the ids of a failed write before the core learns of the failure.
 *
 * The ids outlive the leadership that wrote them, as their records do. Otherwise a client that retries after
 * the end of that leadership would be told that its entry is in no log.
 */
import type { LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';

/**
 * `recordStored` replaces the map of ids with a copy, so that deleted records are freed sooner. It skips the
 * copy if more than this many ids remain per stored record, which keeps the cost linear in those records.
 */
const COPIED_PER_RECORD_MAX = 4;

export class PendingIds {
  private byId = new Map<string, LogRecord>();
  private readonly heads = new Map<string, StreamPosting>();

  get(id: string): LogRecord | null {
    return this.byId.get(id) ?? null;
  }

  add(id: string, record: LogRecord): void {
    this.byId.set(id, record);
  }

  /**
   * Adds all ids of `byId`, and takes ownership of that map. Only the smaller of the two maps is copied,
   * because an atomic append can have 100,000 ids.
   */
  addAll(byId: Map<string, LogRecord>): void {
    const [small, large] = byId.size < this.byId.size ? [byId, this.byId] : [this.byId, byId];
    for (const [id, record] of small) large.set(id, record);
    this.byId = large;
  }

  headOf(stream: string): StreamPosting | null {
    return this.heads.get(stream) ?? null;
  }

  /** Makes the record the head of its stream, if it belongs to a stream. */
  addHead({ stream, index, version }: LogRecord): void {
    if (stream !== undefined && version !== undefined) this.heads.set(stream, { index, version });
  }

  /** Forgets the records that have become durable, because the store now answers for them. */
  recordStored(records: readonly LogRecord[]): void {
    if (this.byId.size > 0) for (const { id } of records) if (id !== null) this.byId.delete(id);
    // A map in V8's old generation keeps deleted records alive until a full garbage collection. A copy starts
    // in the young generation.
    if (this.byId.size <= COPIED_PER_RECORD_MAX * records.length) this.byId = new Map(this.byId);
    if (this.heads.size === 0) return;
    // A later version of the stream may still be pending.
    for (const { stream, index } of records)
      if (stream !== undefined && this.heads.get(stream)?.index === index) this.heads.delete(stream);
  }

  /** Forgets everything, after a failed write has removed the records from the log. */
  clear(): void {
    this.byId.clear();
    this.heads.clear();
  }
}
