/**
 * Numbers the entries of an append, encodes them as records, and appends them to the leader's log. This is
 * where the order of the entries is decided for the whole cluster.
 */
import { generatedId, stampedEntry } from '#protocol/entry';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { entryRecords, type LogRecord } from '#protocol/record';
import type { EpochId } from '#protocol/wire/messages';
import type { Encoded } from '../append';
import type { Append } from '../events';
import type { Timestamps } from '../timestamps';
import type { PendingIds } from './pending-ids';

/** The versions of the entries that have a stream, indexed by each entry's position in the append. */
export type Versions = readonly (number | undefined)[];

export class EntryWriter {
  constructor(
    private readonly id: EpochId,
    private readonly parts: { readonly log: ReplicaLog; readonly pending: PendingIds; readonly timestamps: Timestamps },
  ) {}

  /**
   * Returns the records that the entries from `start` up to, but excluding, `end` would get if the append
   * were written now. It changes nothing, so a large append can be encoded in slices over several steps.
   */
  encode(event: Append, versions: Versions, slice: { start: number; end: number }): LogRecord[] {
    const { entries, separate } = event;
    const ts = this.parts.timestamps.next(event.ts);
    const { outline } = this.parts.log;
    const { epoch, reign } = this.id;
    const first = outline.lastSeq + 1;
    // With `separate`, each entry is an append of its own. Otherwise each of several entries gets a `part`:
    // its number within the unit, and the unit's size.
    const isUnit = entries.length > 1 && separate !== true;
    const numbered = entries.slice(slice.start, slice.end).map((entry, inSlice) => {
      const at = slice.start + inSlice;
      const seq = first + at;
      const id = entry.id ?? generatedId(reign, seq);
      const part = isUnit ? ([at + 1, entries.length] as const) : undefined;
      return stampedEntry({ seq, epoch, id, ts, part, version: versions[at] }, entry);
    });
    return entryRecords(outline.lastIndex + 1 + slice.start, numbered);
  }

  /**
   * Appends the entries to the log, and returns their records. The store cannot be relied on for lookups
   * until the records are durable. So `pending` keeps their client-chosen ids, by which a retry is
   * recognised, and the newest version (the *head*) of each of their streams.
   * @param encoded the first records, if `encode` has already built them. No entry may have been appended
   * since.
   */
  write(event: Append, versions: Versions, encoded: Encoded | undefined): readonly LogRecord[] {
    const { entries } = event;
    const { log, pending } = this.parts;
    const start = encoded?.records.length ?? 0;
    const rest = this.encode(event, versions, { start, end: entries.length });
    for (const [at, record] of rest.entries()) {
      const id = entries[start + at]?.id ?? null;
      if (id !== null) pending.add(id, record);
    }
    if (encoded !== undefined) pending.addAll(encoded.byId);
    // A control record that was appended since `encode` shifts the indexes. The records need not be encoded
    // again, because their bytes do not contain the index.
    const firstIndex = log.outline.lastIndex + 1;
    const earlier = encoded?.records.map((record, at) => movedTo(firstIndex + at, record));
    const records = earlier === undefined ? rest : earlier.concat(rest);
    for (const record of records) pending.addHead(record);
    log.appendUnit(records);
    return records;
  }
}

function movedTo(index: number, record: LogRecord): LogRecord {
  return record.index === index ? record : { ...record, index };
}
