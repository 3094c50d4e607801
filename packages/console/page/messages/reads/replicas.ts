/** Chooses the node from which the page reads the log, and finds the nodes that hold an entry. */
import type { Entry } from '#console/model/log-reader';
import type { ClusterView, NodeView } from '#console/model/view';

/** Returns whether the node is out of contact, so that its positions are unknown or out of date. */
export function isLost({ state, hasReported }: NodeView): boolean {
  return hasReported === false || ['unreachable', 'stopped', 'Unhealthy', 'Unknown'].includes(state);
}

/**
 * Returns the master, or else the most advanced node. Nodes that are out of contact, hold another log, have
 * diverged or were removed are skipped. Returns undefined if no node is left.
 */
export function nodeToRead({ nodes, master }: ClusterView): NodeView | undefined {
  const usable = nodes.filter(
    (node) => !isLost(node) && node.foreignLog === null && node.differsAt === null && node.state !== 'removed',
  );
  return (
    usable.find(({ id }) => id === master) ?? usable.sort((a, b) => b.commit - a.commit || b.applied - a.applied)[0]
  );
}

/** Returns the ids of the nodes that are known to hold the entry. */
export function holdersOf(view: ClusterView, { seq, epoch }: Pick<Entry, 'seq' | 'epoch'>): readonly string[] {
  const holds = (node: NodeView): boolean => {
    if (seq < node.first || seq > node.applied || node.foreignLog !== null) return false;
    if (node.differsAt !== null && seq >= node.differsAt) return false;
    if (seq <= node.commit) return true;
    // Epoch 0 means that the node has not reported. Its `applied` then comes from its ack to the master.
    if (node.epoch === 0) return true;
    // The node has an uncommitted entry at this seq. It counts as the same entry only if the node is in the
    // entry's epoch or in the cluster's current one. In another epoch, it may come from a different master.
    return node.epoch === epoch || node.epoch === view.epoch;
  };
  return view.nodes.filter(holds).map(({ id }) => id);
}
