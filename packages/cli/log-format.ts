/** Provides the advice about the log format that both `rlog status` and `rlog doctor` print. */
import type { SeenNode } from './nodes';

/**
 * Returns the advice to run `rlog upgrade` if every node answers, supports format 3, and holds either a log
 * of format 2 or no log. At least one node must hold a log. Otherwise the result is null.
 */
export function upgradeHint(nodes: readonly SeenNode[]): string | null {
  // A node without a log, such as a standby, reports null and is ignored. The format of an older release or
  // of a silent node is undefined, which suppresses the advice.
  const formats = nodes.map(({ health }) => health?.format).filter((format) => format !== null);
  if (formats.length === 0 || formats.some((format) => format !== 2)) return null;
  return 'The log has format 2. "rlog upgrade" enables streams and crash-atomic bulk appends; it cannot be undone.';
}

/** Returns a warning for each node that a master lists as outdated. */
export function outdatedWarnings(nodes: readonly SeenNode[]): readonly string[] {
  const names = new Set(nodes.flatMap(({ health }) => (health?.outdated as readonly string[] | undefined) ?? []));
  return [...names].map((name) => `${name} is outdated and replicates nothing: install the master's release there.`);
}
