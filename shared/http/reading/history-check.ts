/**
 * Keeps a response within one history of the log. The log can be truncated and refilled during any `await`,
 * so a handler pins the history first and checks the pin before it sends what it has read.
 */
import { type Position, presenceOf } from '#protocol/position';
import { entryOf } from '#protocol/record';
import { type Presence, tokenAt } from '#protocol/resume-token';
import { PROBLEM_KINDS, type Problem } from '../problem';
import type { EntryLookups, ReaderPosition } from './log-reader';

/** Whether the log still has the entries that it had when the pin was made. */
export type Pin = () => boolean;

/** Pins the visible entries up to `seq`. */
export function pinHistory(reader: EntryLookups, seq: number): Pin {
  const here = reader.position();
  const token = tokenAt(Math.min(seq, here.head), here, reader.outline);
  return () => token === null || presenceOf(token, reader.position(), reader.outline, null) === 'held';
}

/** The result of `checkPositions`. `seq` is that of a position which is not held. */
type PositionCheck =
  | { readonly presence: 'held'; readonly isStillHeld: Pin }
  | { readonly presence: Exclude<Presence, 'held'>; readonly seq: number };

/** Checks that the log holds all positions. Rejects with a `StorageError`. */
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

/** The id to compare with that of the position; null: none is needed or known. */
async function idAt(
  { seq, id }: Position,
  { first, head }: ReaderPosition,
  reader: EntryLookups,
): Promise<string | null> {
  if (id === undefined || seq > head) return null;
  // The epoch identifies a trimmed entry, unless an erasure has changed it.
  if (seq < first) return reader.outline.formerLogs.length > 0 && (await reader.findId(id)) === seq ? id : null;
  const [entry] = await reader.read({ from: seq, to: seq, maxBytes: 1 });
  return entry === undefined ? null : entryOf(entry).id;
}

/** 0 for no position. */
export function highestSeq(positions: readonly Position[]): number {
  return Math.max(0, ...positions.map(({ seq }) => seq));
}

/** The problem (409) for a position that is lost. */
export function otherHistory(seq: number): Problem {
  const detail = `the entry that had seq ${seq} is not in this log: a failover or a restore dropped it, or it belongs to another log`;
  return { kind: PROBLEM_KINDS.otherHistory, detail, members: { seq } };
}
