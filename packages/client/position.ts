/** Names an entry beyond its seq, which a failover can give to another entry. */
import type { BulkReceipt } from './answers';

/** An entry, and with it the log up to that entry. Receipts and entries are positions. */
export interface Position {
  readonly seq: number;
  /** With neither `epoch` nor `id`, any entry with the seq will do. */
  readonly epoch?: number | undefined;
  readonly id?: string | undefined;
}

/**
 * The ways to name an entry in a call. A bulk receipt names its last entry. A bare seq that this
 * client was recently given for an append names the entry of that append.
 */
export type EntryRef = number | Position | BulkReceipt;

export function hasIdentity({ epoch, id }: Position): boolean {
  return epoch !== undefined || id !== undefined;
}

/** The value of the query parameter `holds`. */
export function positionText(position: Position): string {
  const { seq, epoch = '', id } = position;
  if (!hasIdentity(position)) return String(seq);
  return id === undefined ? `${seq}:${epoch}` : `${seq}:${epoch}:${id}`;
}

/** The position with the highest seq, the first of equal ones; seq 0 for none. */
export function furthest(positions: readonly Position[]): Position {
  return positions.reduce((best, each) => (each.seq > best.seq ? each : best), positions[0] ?? { seq: 0 });
}
