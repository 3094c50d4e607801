/**
 * Computes what a node holds at each seq. The page draws a node's log as a *lane*: a row with one *cell* per
 * seq. Only the seqs at which a cell's state can change are examined, so a range of a million entries costs
 * no more than a single entry.
 *
 * A cell counts as committed by the node's own commit position, not the master's. A former master may hold
 * other entries at seqs that have since been committed.
 */
import type { NodeView, SeqRange } from '#console/model/view';

export const CELL_STATES = ['committed', 'held', 'buffered', 'fetching', 'missing', 'cut', 'other'] as const;

/**
 * The state of one seq on one node:
 *
 * - `committed`: The node holds the entry, and knows that it is committed.
 * - `held`: The node holds the entry, but does not know it to be committed. A new master may truncate it.
 * - `buffered`: The node has received the entry out of order, and lacks earlier entries.
 * - `fetching`: The node lacks the entry, and is catching up by fetching.
 * - `missing`: The master holds the entry, but the node does not.
 * - `cut`: A new master has truncated the entry, and no other entry has replaced it yet.
 * - `other`: The entry belongs to another log, or differs from the master's.
 */
export type CellState = (typeof CELL_STATES)[number];

/** A range of consecutive cells with the same state. */
export interface Segment extends SeqRange {
  readonly state: CellState;
}

/** The part of a node that its lane shows. */
export type Lane = Pick<
  NodeView,
  | 'first'
  | 'applied'
  | 'commit'
  | 'buffered'
  | 'truncated'
  | 'isCatchingUp'
  | 'foreignLog'
  | 'differsAt'
  | 'hasReported'
  | 'acked'
>;

/**
 * Divides the seqs in `shown` into as few segments as possible, in order. A seq without a state (see
 * `stateOf`) belongs to no segment.
 *
 * @param head the highest seq in the master's log
 */
export function segmentsOf(lane: Lane, head: number, shown: SeqRange): readonly Segment[] {
  const buffered = lane.buffered.filter(({ from, to }) => from <= shown.to && to >= shown.from);
  const visibleLane = { ...lane, buffered };
  const segments: Segment[] = [];
  const starts = startsOf(visibleLane, head, shown);
  for (const [at, from] of starts.entries()) {
    const state = stateOf(visibleLane, head, from);
    const to = (starts[at + 1] ?? shown.to + 1) - 1;
    const last = segments.at(-1);
    if (state === null) continue;
    if (last?.state === state && last.to === from - 1) segments[segments.length - 1] = { ...last, to };
    else segments.push({ from, to, state });
  }
  return segments;
}

/** Returns the first shown seq, and every shown seq whose state may differ from that of the previous seq. */
function startsOf(
  { first, applied, commit, buffered, truncated, differsAt }: Lane,
  head: number,
  shown: SeqRange,
): number[] {
  const ranges = truncated === null ? buffered : [...buffered, truncated];
  const starts = [
    first,
    applied + 1,
    commit + 1,
    head + 1,
    differsAt ?? 0,
    ...ranges.flatMap((r) => [r.from, r.to + 1]),
  ];
  const inside = starts.filter((seq) => seq > shown.from && seq <= shown.to);
  return [...new Set([shown.from, ...inside])].sort((a, b) => a - b);
}

/**
 * Returns the state of a cell. It is null if the node has trimmed the seq, if the log has not reached it, or
 * if the node's position is unknown.
 */
export function stateOf(lane: Lane, head: number, seq: number): CellState | null {
  if (seq < lane.first || !isPositionKnown(lane)) return null;
  if (seq <= lane.applied) return stateOfHeld(lane, seq);
  if (lane.buffered.some((range) => contains(range, seq))) return 'buffered';
  if (lane.truncated !== null && contains(lane.truncated, seq)) return 'cut';
  if (seq > head) return null;
  return lane.isCatchingUp ? 'fetching' : 'missing';
}

/** Returns false for a node that cannot be read, and that the master has no ack from. */
export function isPositionKnown({ hasReported, acked }: Lane): boolean {
  return hasReported !== false || acked !== undefined;
}

function stateOfHeld({ commit, foreignLog, differsAt }: Lane, seq: number): CellState {
  // `differsAt` is the seq of the first entry that differs from the master's, or 0 while it is being located.
  const differs = differsAt !== null && differsAt > 0 && seq >= differsAt;
  if (foreignLog !== null || differs) return 'other';
  return seq <= commit ? 'committed' : 'held';
}

/**
 * Returns the ranges above `applied` that the node lacks: the gaps before its buffered ranges, and the rest
 * up to `head`.
 */
export function missingOf({ applied, buffered }: Lane, head: number): readonly SeqRange[] {
  const missing: SeqRange[] = [];
  let from = applied + 1;
  for (const range of [...buffered].sort((a, b) => a.from - b.from)) {
    if (range.from > from) missing.push({ from, to: range.from - 1 });
    from = Math.max(from, range.to + 1);
  }
  if (from <= head) missing.push({ from, to: head });
  return missing;
}

function contains({ from, to }: SeqRange, seq: number): boolean {
  return from <= seq && seq <= to;
}
