/** Provides the advice about the log format that both `rlog status` and `rlog doctor` print. */
import type { SeenNode } from './nodes';

/**
 * Returns the advice to run `rlog upgrade` if the log has format 2 and every node is ready for format 3, and
 * null otherwise.
 */
export function upgradeHint(nodes: readonly SeenNode[]): string | null {
  // A node without a log, such as a standby, reports null and is ignored. The format is undefined if a node
  // is silent, or if its release is too old to support format 3. Such a node suppresses the advice.
  const formats = nodes.map(({ health }) => health?.format).filter((format) => format !== null);
  if (formats.length === 0 || formats.some((format) => format !== 2)) return null;
  return 'The log has format 2. "rlog upgrade" enables streams and crash-atomic bulk appends; it cannot be undone.';
}

/** Returns a warning for each node that a master lists as outdated. */
export function outdatedWarnings(nodes: readonly SeenNode[]): readonly string[] {
  const names = new Set(nodes.flatMap(({ health }) => (health?.outdated as readonly string[] | undefined) ?? []));
  return [...names].map((name) => `${name} is outdated and replicates nothing: install the master's release there.`);
}
