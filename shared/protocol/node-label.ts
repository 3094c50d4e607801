/**
 * Formats a node's name for use in a sentence. The default cluster has a node named `master`, which is no
 * longer the master after a failover. A name that is also a role is therefore put in quotes.
 */
const ROLES = /^(?:master|secondary|standby|leader)$/i;

/**
 * Returns an ordinary name as it is (`secondary-1`), and marks a name that is also a role (`node "master"`).
 */
export function nodeLabel(id: string): string {
  return ROLES.test(id) ? `node "${id}"` : id;
}

/** Returns the label for the start of a sentence. An ordinary name keeps its case. */
export function capitalLabel(id: string): string {
  return ROLES.test(id) ? `Node "${id}"` : id;
}
