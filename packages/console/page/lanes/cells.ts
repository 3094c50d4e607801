/**
 * Says what a node holds of each seq of the log. Pure; a run of a million entries costs what one does, since
 * only the positions where the answer can change are looked at.
 *
 * A node's own knowledge of the commit position counts, not the master's: a former master may hold
 * other entries at seqs that have been committed since.
 */
import type { NodeView, SeqRange } from '#console/model/view';

export const CELL_STATES = ['committed', 'held', 'buffered', 'fetching', 'missing', 'cut', 'other'] as const;

/**
 * - `committed`: held, and known there to be committed
 * - `held`: held, not known to be committed; a new master may truncate it
 * - `buffered`: received out of order; entries before it are missing
 * - `fetching`: missing, and the node catches up by fetches
 * - `missing`: the master holds it, the node does not
 * - `cut`: truncated by a new master, and not replaced yet
 * - `other`: an entry of another log, or one that is not the master's
 */
export type CellState = (typeof CELL_STATES)[number];

export interface Segment extends SeqRange {
  readonly state: CellState;
}

/** The part of a node that its lane shows. */
export type Lane = Pick<
  NodeView,
  'first' | 'applied' | 'commit' | 'buffered' | 'truncated' | 'isCatchingUp' | 'foreignLog' | 'differsAt'
>;

/**
 * Segments of the seqs in `shown`, in order, neighbours of different states. Seqs that neither the
 * log nor the node has are in none.
 *
 * @param head highest seq of the master's log
 */
export function segmentsOf(lane: Lane, head: number, shown: SeqRange): readonly Segment[] {
  const buffered = lane.buffered.filter(({ from, to }) => from <= shown.to && to >= shown.from);
  const seen = { ...lane, buffered };
  const segments: Segment[] = [];
  const starts = startsOf(seen, head, shown);
  for (const [at, from] of starts.entries()) {
    const state = stateOf(seen, head, from);
    const to = (starts[at + 1] ?? shown.to + 1) - 1;
    const last = segments.at(-1);
    if (state === null) continue;
    if (last?.state === state && last.to === from - 1) segments[segments.length - 1] = { ...last, to };
    else segments.push({ from, to, state });
  }
  return segments;
}

/** The first shown seq, and all those whose state can differ from that of the seq before. */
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

/** Null: there is no such entry. */
export function stateOf(lane: Lane, head: number, seq: number): CellState | null {
  if (seq < lane.first) return null;
  if (seq <= lane.applied) return stateOfHeld(lane, seq);
  if (lane.buffered.some((range) => contains(range, seq))) return 'buffered';
  if (lane.truncated !== null && contains(lane.truncated, seq)) return 'cut';
  if (seq > head) return null;
  return lane.isCatchingUp ? 'fetching' : 'missing';
}

function stateOfHeld({ commit, foreignLog, differsAt }: Lane, seq: number): CellState {
  const differs = differsAt !== null && differsAt > 0 && seq >= differsAt;
  if (foreignLog !== null || differs) return 'other';
  return seq <= commit ? 'committed' : 'held';
}

/** What the log has and the node does not hold in order, from its end on. */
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
