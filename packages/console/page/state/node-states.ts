/** Derives what the panels show about a node: the word and tone for its state, its positions and its lag. */
import { nodeLabel } from '#console/model/node-label';
import type { ClusterView, NodeState, NodeView } from '#console/model/view';
import { duration } from '../format';

/**
 * The class of a state, which decides its colour and the shape of its mark: a disc for `good`, a triangle for
 * `warning`, a square for `bad`, a half disc for `busy`, a ring for `idle` and a diamond for `odd`.
 */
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
  unreported: { word: 'Unknown', tone: 'idle' },
  stopped: { word: 'Stopped', tone: 'idle' },
};

/**
 * Returns the word and tone with which the panels show a node. A fault that the lab has injected replaces the
 * node's state, until the master marks the node as Suspected or Unhealthy.
 */
export function appearanceOf({ state, injected = null }: NodeView): (typeof STATES)[NodeState] {
  if (injected === null || state === 'Suspected' || state === 'Unhealthy') return STATES[state];
  return { word: injected.word, tone: injected.isOutage ? 'bad' : 'warning' };
}

/**
 * Returns whether the node is an elected master or a candidate. Returns null for a secondary, a standby or
 * a silent node, and for a recovering master if `isElected` is unknown.
 */
export function leadershipOf(node: NodeView): 'master' | 'candidate' | null {
  const { role, state, isElected } = node;
  if (role !== 'master' || state === 'standby' || !isShownActive(node)) return null;
  if (isElected === undefined) return state === 'recovering' ? null : 'master';
  return isElected ? 'master' : 'candidate';
}

/**
 * Returns false for a node that the page shows as silent, with a faded lane and a dashed card.
 *
 * An Unhealthy node counts as active if the master has ever heard from it. A result of true therefore does
 * not mean that the node's positions are up to date.
 */
export function isShownActive({ state, lastSeenMs }: Pick<NodeView, 'state' | 'lastSeenMs'>): boolean {
  if (state === 'Unhealthy') return lastSeenMs !== null;
  return !SILENT.includes(state);
}

const SILENT: readonly NodeState[] = ['unreachable', 'unreported', 'stopped', 'removed', 'Unknown'];

/** Returns the sorted ids of the nodes that count towards a write concern. */
export function membersOf({ nodes }: Pick<ClusterView, 'nodes'>): readonly string[] {
  return inOrder(nodes.filter(({ isMember, state }) => isMember ?? state !== 'removed')).map(({ id }) => id);
}

/**
 * Returns the view to show once the connection is lost. The positions stay as a record of the past, but the
 * nodes' states and the acceptance of appends may have changed since, and are unknown.
 */
export function outdated(view: ClusterView): ClusterView {
  const nodes = view.nodes.map((node): NodeView => ({ ...node, state: 'unreported', isDisconnected: false }));
  return { ...view, closed: undefined, brokerFault: undefined, nodes };
}

/** Sorts nodes by name, comparing digits as numbers. The panels thus use one order, whichever node leads. */
export function inOrder(nodes: readonly NodeView[]): readonly NodeView[] {
  return [...nodes].sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
}

/**
 * Returns the node's positions for display, with null for an unknown value. For a node that cannot be
 * read, only its last ack at the master can be known.
 */
export function positionsOf(node: NodeView): Readonly<Record<'applied' | 'commit' | 'epoch', number | null>> {
  const { applied, commit, epoch, acked = null } = node;
  return node.hasReported === false ? { applied: acked, commit: null, epoch: null } : { applied, commit, epoch };
}

/**
 * Returns the number of entries that the node lacks, judged by its last known position. Returns null if that
 * position is unknown, if no master reports, or if the node holds another log.
 */
export function lagOf(node: NodeView, { master, quorum, head }: ClusterView): number | null {
  if (master === null || quorum === null || positionsOf(node).applied === null) return null;
  if (node.foreignLog !== null || node.state === 'removed') return null;
  const wasNeverSeen = node.lastSeenMs === null && node.epoch === 0 && node.applied === 0;
  if (wasNeverSeen && head > 0) return null;
  // Under load, the node's own report (`applied`) is older than the master's, which supplies `head` and
  // `acked`. Using `applied` alone would overstate the lag.
  const position = node.state === 'Healthy' ? Math.max(node.applied, node.acked ?? 0) : node.applied;
  return Math.max(0, head - position);
}

/** Returns a sentence about the master's last contact with another node. */
export function contactNoteOf(node: NodeView, { master, closed }: ClusterView): string {
  const { state, isMember, lastSeenMs } = node;
  if (lastSeenMs !== null)
    return lastSeenMs < 1000 ? 'Seen within the last second.' : `Last seen ${duration(lastSeenMs)} ago.`;
  if (state === 'stopped') return 'It is not running.';
  if (closed === undefined) return 'It is not known when the master last saw it.';
  if (master === null) return 'No master is in contact with it.';
  if (isMember === false) return 'It is not a member of the log.';
  // A master knows nothing of the contacts before its election, so the node may even have been the master.
  return `Not seen since ${nodeLabel(master)} became the master.`;
}
