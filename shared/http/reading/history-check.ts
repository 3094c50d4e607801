/**
 * Keeps a response within one history of the log. The log can be truncated and refilled during any `await`,
 * so that the same seqs name other entries. A handler therefore *pins* the history first: it remembers the
 * identity of the newest entry that it may read. Before it sends what it has read, it checks that the log
 * still has that entry.
 */
import { type Position, presenceOf } from '#protocol/position';
import { entryOf } from '#protocol/record';
import { type Presence, tokenAt } from '#protocol/resume-token';
import { PROBLEM_KINDS, type Problem } from '../problem';
import type { EntryLookups, ReaderPosition } from './log-reader';

/**
 * Returns whether the log still has the entries that it had when the pin was made. A trim does not break a
 * pin.
 */
export type Pin = () => boolean;

/** Pins the visible entries up to `seq`. */
export function pinHistory(reader: EntryLookups, seq: number): Pin {
  const here = reader.position();
  const token = tokenAt(Math.min(seq, here.head), here, reader.outline);
  // The token is null if the node is blank or has no entry with that seq, so there is nothing to pin.
  return () => token === null || presenceOf(token, reader.position(), reader.outline, null) === 'held';
}

/** The result of `checkPositions`. If a position is not held, `seq` is the seq of that position. */
type PositionCheck =
  | { readonly presence: 'held'; readonly isStillHeld: Pin }
  | { readonly presence: Exclude<Presence, 'held'>; readonly seq: number };

/**
 * Checks whether the log holds all positions. A position that is not held is `lost` if the log has continued
 * without its entry, and `pending` if the entry may still arrive. If there are both kinds, a lost position is
 * reported.
 *
 * The check starts again if the history changes meanwhile. Rejects with a `StorageError`.
 */
export async function checkPositions(reader: EntryLookups, positions: readonly Position[]): Promise<PositionCheck> {
  const here = reader.position();
  const isStillHeld = pinHistory(reader, highestSeq(positions));
  let check: PositionCheck = { presence: 'held', isStillHeld };
  for (const position of positions) {
    const { seq } = position;
    const idHere = await idAt(position, here, reader);
    if (!isStillHeld()) return checkPositions(reader, positions);
    const presence = presenceOf(position, here, reader.outline, idHere);
    if (presence === 'lost') return { presence, seq };
    if (presence === 'pending') check = { presence, seq };
  }
  return check;
}

/**
 * Returns the id of this node's entry at the position's seq. Returns null if the position has no id to
 * compare it with, or if the id is not known.
 */
async function idAt(
  { seq, id }: Position,
  { first, head }: ReaderPosition,
  reader: EntryLookups,
): Promise<string | null> {
  if (id === undefined || seq > head) return null;
  // A trimmed entry cannot be read. Its epoch identifies it, unless a restore has changed the epochs. In
  // that case the id index is asked.
  if (seq < first) {
    const isRestored = reader.outline.formerLogs.length > 0;
    return isRestored && (await reader.findId(id)) === seq ? id : null;
  }
  const [entry] = await reader.read({ from: seq, to: seq, maxBytes: 1 });
  return entry === undefined ? null : entryOf(entry).id;
}

/** Returns 0 if there are no positions. */
export function highestSeq(positions: readonly Position[]): number {
  return Math.max(0, ...positions.map(({ seq }) => seq));
}

/** Returns the problem (409) for a position that the log has lost. */
export function otherHistory(seq: number): Problem {
  const detail = `the entry that had seq ${seq} is not in this log: a failover or a restore dropped it, or it belongs to another log`;
  return { kind: PROBLEM_KINDS.otherHistory, detail, members: { seq } };
}
