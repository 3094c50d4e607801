/**
 * Defines how a call names one particular entry. A seq alone is not enough, because a failover can give the
 * seq of an uncommitted entry to another entry.
 */
import type { BulkReceipt } from './answers';

/** Names one entry, and thereby the log up to that entry. Every `Receipt` and `Entry` is a position. */
export interface Position {
  readonly seq: number;
  /** The entry's epoch. If a position has neither `epoch` nor `id`, it means any entry with the seq. */
  readonly epoch?: number | undefined;
  readonly id?: string | undefined;
}

/**
 * The ways to name an entry in a call: a seq, an entry or a receipt. A bulk receipt names its last entry.
 *
 * A failover can give a seq to another entry, so the client remembers the seqs of its recent appends. If you
 * pass such a seq as a plain number to `waitFor`, to `history` or as `minSeq`, it means the entry that this
 * client appended. Pass `{ seq }` to mean whichever entry has the seq now.
 */
export type EntryRef = number | Position | BulkReceipt;

export function hasIdentity({ epoch, id }: Position): boolean {
  return epoch !== undefined || id !== undefined;
}

/** Formats a position for the query parameter `holds`. */
export function positionText(position: Position): string {
  const { seq, epoch = '', id } = position;
  if (!hasIdentity(position)) return String(seq);
  return id === undefined ? `${seq}:${epoch}` : `${seq}:${epoch}:${id}`;
}

/** Returns the first of the positions with the highest seq, or seq 0 if the list is empty. */
export function furthest(positions: readonly Position[]): Position {
  return positions.reduce((best, each) => (each.seq > best.seq ? each : best), positions[0] ?? { seq: 0 });
}
