/**
 * Decides which entries the id index must hold: those whose id was chosen by the client. A
 * generated id itself says where its entry is, so the many appends without an id need no index.
 * Both stores use these two functions, so they agree on the meaning of a generated id.
 */
import { isGeneratedId, parseGeneratedId } from '#protocol/entry';
import type { LogOutline } from '#protocol/log/outline';
import type { LogRecord } from '#protocol/record';
import { FrameKind } from './disk/format/frame';

/**
 * Appends the records to the outline and returns the `FrameKind` of each. Throws when a record does
 * not follow; the outline is unchanged then.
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

/** @param reign the reign of the epoch that wrote the record */
export function kindOf({ id, seq }: LogRecord, reign: string): number {
  if (id === null) return FrameKind.control;
  // The reign of an epoch without its control record is not known: all ids of its entries are
  // indexed.
  return reign !== '' && isGeneratedId(id, reign, seq) ? FrameKind.entry : FrameKind.namedEntry;
}

/**
 * Seq of the entry at `index`, which the id index gives for an id; null when the log has forgotten the
 * ids of such old entries. That is decided by the committed trims, so all nodes decide alike, whatever
 * their indexes still have.
 */
export function seqOfNamed(outline: LogOutline, index: number, committed: number): number | null {
  const seq = outline.seqAt(index);
  return seq < outline.idsFromAt(committed) ? null : seq;
}

/**
 * The seq in a generated id, when the epoch of its reign wrote the entry at that seq; null when the id has to
 * be looked up in the index.
 */
export function seqOfGeneratedId(outline: LogOutline, id: string): number | null {
  const parsed = parseGeneratedId(id);
  if (parsed === null) return null;
  const index = outline.indexOf(parsed.seq);
  return index !== null && outline.reignAt(index) === parsed.reign ? parsed.seq : null;
}
