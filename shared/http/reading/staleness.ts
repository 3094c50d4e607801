/**
 * Tells readers that a node may lack committed entries. Such a node still serves what it holds,
 * because it may be the only one left; a client that knows other nodes can prefer them.
 */
import { PROBLEM_KINDS, type Problem } from '../problem';

const REASONS = {
  removed: 'an operator has removed this node from the log',
  differs: "this node's log differs from the master's",
  'no-master': 'this node follows no master',
  'no-quorum': 'this master does not reach a majority and may have been replaced',
  lagging: 'this node has lacked committed entries for seconds, and is not gaining',
  'catching-up': 'this node is catching up with the master',
} as const;

/** The reason why a node may lack committed entries. It is sent as `Rlog-Stale`. */
export type Staleness = keyof typeof REASONS;

/**
 * The interval at which waits and tails poll for staleness. They must poll, because a master's silence raises
 * no event.
 */
export const STALE_CHECK_MS = 1_000;

/** Whether the node follows no master that could send it new entries, so that a wait there may never end. */
export function isDetached(stale: Staleness | null): stale is Exclude<Staleness, 'catching-up' | 'lagging'> {
  return stale !== null && stale !== 'catching-up' && stale !== 'lagging';
}

/** Returns the problem (503) for a reader that needs entries which do not reach this node. */
export function staleNode(stale: Staleness): Problem {
  return { kind: PROBLEM_KINDS.staleNode, detail: `${REASONS[stale]}; read from another node`, members: { stale } };
}
