/** How a node's state is shown: a word, and a tone that has a colour and a shape of its own. Pure. */
import type { ClusterView, NodeState, NodeView } from '#console/model/view';

/** `good` a disc, `warning` a triangle, `bad` a square, `busy` a half disc, `idle` a ring, `odd` a diamond. */
export type Tone = 'good' | 'warning' | 'bad' | 'busy' | 'idle' | 'odd';

export const STATES: Readonly<Record<NodeState, { readonly word: string; readonly tone: Tone }>> = {
  ok: { word: 'OK', tone: 'good' },
  degraded: { word: 'Degraded', tone: 'warning' },
  'read-only': { word: 'Read-only', tone: 'bad' },
  recovering: { word: 'Recovering', tone: 'busy' },
  standby: { word: 'Standby', tone: 'idle' },
  Healthy: { word: 'Healthy', tone: 'good' },
  Suspected: { word: 'Suspected', tone: 'warning' },
  Unhealthy: { word: 'Unhealthy', tone: 'bad' },
  Unknown: { word: 'No contact', tone: 'idle' },
  foreign: { word: 'Holds another log', tone: 'odd' },
  differs: { word: 'Log differs', tone: 'odd' },
  removed: { word: 'Removed', tone: 'idle' },
  unreachable: { word: 'Unreachable', tone: 'bad' },
  stopped: { word: 'Stopped', tone: 'idle' },
};

/** The word and tone of a node in every panel. An injected fault is shown until the master has detected it. */
export function appearanceOf({ state, injected = null }: NodeView): (typeof STATES)[NodeState] {
  if (injected === null || state === 'Suspected' || state === 'Unhealthy') return STATES[state];
  return { word: injected.word, tone: injected.isOutage ? 'bad' : 'warning' };
}

/** Null: it is a secondary or a standby, or it is not known whether it has won its election. */
export function leadershipOf({ role, state, isElected }: NodeView): 'master' | 'candidate' | null {
  if (role !== 'master' || state === 'standby') return null;
  if (isElected === undefined) return state === 'recovering' ? null : 'master';
  return isElected ? 'master' : 'candidate';
}

/** Whether the node's positions are its own word, and not the last that others heard. */
export function isHeard({ state, lastSeenMs }: Pick<NodeView, 'state' | 'lastSeenMs'>): boolean {
  if (state === 'Unhealthy') return lastSeenMs !== null;
  return state !== 'unreachable' && state !== 'stopped' && state !== 'removed' && state !== 'Unknown';
}

/** By name, with numbers in them as numbers: one order everywhere, whoever leads. */
export function inOrder(nodes: readonly NodeView[]): readonly NodeView[] {
  return [...nodes].sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
}

/** The node's positions for display; null: unknown. */
export function positionsOf(node: NodeView): Readonly<Record<'applied' | 'commit' | 'epoch', number | null>> {
  const { applied, commit, epoch, acked = null } = node;
  return node.hasReported === false ? { applied: acked, commit: null, epoch: null } : { applied, commit, epoch };
}

/** Entries that a node is missing, by its last known position; null: that or the head is unknown. */
export function lagOf(node: NodeView, { master, head }: Pick<ClusterView, 'master' | 'head'>): number | null {
  if (master === null || positionsOf(node).applied === null) return null;
  const wasNeverSeen = node.lastSeenMs === null && node.epoch === 0 && node.applied === 0;
  // Under load, a node's own report is older than the master's, and would overstate the lag.
  const position = node.state === 'Healthy' ? Math.max(node.applied, node.acked ?? 0) : node.applied;
  return node.foreignLog !== null || (wasNeverSeen && head > 0) ? null : Math.max(0, head - position);
}
