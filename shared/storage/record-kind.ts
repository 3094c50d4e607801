/**
 * Decides which entries the id index must hold, and turns ids into seqs. Only ids that a client chose are
 * indexed; their entries are called *named*. An id that the master generated contains the reign and the seq
 * of its entry, so it needs no index. The disk store and the memory store both use these functions, so they
 * agree on which ids are generated.
 */
import { isGeneratedId, parseGeneratedId } from '#protocol/entry';
import type { LogOutline } from '#protocol/log/outline';
import type { LogRecord } from '#protocol/record';
import { FrameKind } from './disk/format/frame';

/**
 * Appends the records to the outline, and returns the `FrameKind` of each. If a record does not follow its
 * predecessor, this throws and leaves the outline unchanged.
 */
export function takeRecords(outline: LogOutline, records: readonly LogRecord[]): number[] {
  const before = outline.lastIndex;
  const kinds: number[] = [];
  let reign = '';
  let epoch = -1;
  try {
    for (const record of records) {
      outline.append(record);
      if (record.epoch !== epoch) {
        reign = outline.reignAt(record.index);
        epoch = record.epoch;
      }
      kinds.push(kindOf(record, reign));
    }
  } catch (error) {
    outline.truncateAfter(before);
    throw error;
  }
  return kinds;
}

/** Returns the `FrameKind` of a record. `reign` belongs to the epoch that wrote the record. */
export function kindOf({ id, seq }: LogRecord, reign: string): number {
  if (id === null) return FrameKind.control;
  // An epoch without its control record has no known reign, so all ids of its entries are indexed.
  return reign !== '' && isGeneratedId(id, reign, seq) ? FrameKind.entry : FrameKind.namedEntry;
}

/**
 * Returns the seq of the entry at `index`, which the id index has found. Returns null if the trims up to
 * `committed` have expired the entry's id. All nodes thus give the same answer, even if some indexes still
 * hold the id.
 */
export function seqOfNamed(outline: LogOutline, index: number, committed: number): number | null {
  const seq = outline.seqAt(index);
  return seq < outline.idsFromAt(committed) ? null : seq;
}

/**
 * Returns the seq in a generated id, if the reign in that id wrote the entry at that seq. Otherwise returns
 * null, and the id has to be looked up in the index.
 */
export function seqOfGeneratedId(outline: LogOutline, id: string): number | null {
  const parsed = parseGeneratedId(id);
  if (parsed === null) return null;
  const index = outline.indexOf(parsed.seq);
  return index !== null && outline.reignAt(index) === parsed.reign ? parsed.seq : null;
}
