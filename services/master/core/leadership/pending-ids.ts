/**
 * Keeps the ids of records that are in the log and not durable yet. The store may not know these
 * ids: it has not received the group that collects, and it drops the ids of a failed write before
 * the core learns of the failure.
 * The heads of streams are kept for the same reason.
 *
 * The ids outlive the leadership that wrote them, as their records do. Otherwise a client that tries again
 * after the end of that leadership would be told that its entry is in no log.
 */
import type { LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';

/** Keeps the cost of copying the map linear in the records. */
const COPIED_PER_RECORD_MAX = 4;

/** Ids that clients chose, each with its record, and the newest entry of each stream. */
export class PendingIds {
  private byId = new Map<string, LogRecord>();
  private readonly heads = new Map<string, StreamPosting>();

  get(id: string): LogRecord | null {
    return this.byId.get(id) ?? null;
  }

  add(id: string, record: LogRecord): void {
    this.byId.set(id, record);
  }

  /** Takes the map over. Only the smaller of the two is copied: a unit can have 100,000 ids. */
  addAll(byId: Map<string, LogRecord>): void {
    const [small, large] = byId.size < this.byId.size ? [byId, this.byId] : [this.byId, byId];
    for (const [id, record] of small) large.set(id, record);
    this.byId = large;
  }

  headOf(stream: string): StreamPosting | null {
    return this.heads.get(stream) ?? null;
  }

  /** Makes the record the head of its stream, if it has one. */
  addHead({ stream, index, version }: LogRecord): void {
    if (stream !== undefined && version !== undefined) this.heads.set(stream, { index, version });
  }

  /** These records are durable, so the store knows their ids. */
  recordStored(records: readonly LogRecord[]): void {
    if (this.byId.size > 0) for (const { id } of records) if (id !== null) this.byId.delete(id);
    // A map in V8's old generation keeps deleted records alive until a full collection. A copy is young.
    if (this.byId.size <= COPIED_PER_RECORD_MAX * records.length) this.byId = new Map(this.byId);
    if (this.heads.size === 0) return;
    // A later version of the stream may still be pending.
    for (const { stream, index } of records)
      if (stream !== undefined && this.heads.get(stream)?.index === index) this.heads.delete(stream);
  }

  /** The records that were not durable are no longer in the log. */
  clear(): void {
    this.byId.clear();
    this.heads.clear();
  }
}
