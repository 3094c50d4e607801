/** Describes the cluster that a user of the lab wants: how many nodes, and which of them may lead. */
import { z } from 'zod';
import { RULE_IDS } from './rules';
import { NODES_MAX } from './sizes';

export const setupSchema = z.strictObject({
  /** The seed of all random choices in the cluster. */
  seed: z.number().int().min(0).max(Number.MAX_SAFE_INTEGER),
  /** The number of nodes that an append with `w=all` waits for. A standby is not counted. */
  nodes: z.number().int().min(1).max(NODES_MAX),
  /**
   * The nodes that may lead. `master` means a single master, and `standby` adds a second master that waits
   * for the lock. With `any`, every node may lead (PROMOTABLE=true).
   */
  leaders: z.enum(['master', 'standby', 'any']),
  /** The rule that is removed from the state machines, if any. */
  without: z.enum(RULE_IDS).optional(),
});
export type Setup = Readonly<z.infer<typeof setupSchema>>;

export const FIRST_SETUP: Setup = { seed: 1, nodes: 3, leaders: 'master' };

/** The names of the nodes, by role. */
export interface NodeNames {
  /** The nodes that may lead. The first one bootstraps the log. */
  readonly masters: readonly string[];
  /** The masters' SECONDARIES setting. It lists all nodes if any node may lead. */
  readonly secondaries: readonly string[];
}

export function namesOf({ nodes, leaders }: Setup): NodeNames {
  const numbered = (name: string, count: number) => Array.from({ length: count }, (_, at) => `${name}-${at + 1}`);
  if (leaders === 'any') return { masters: numbered('node', nodes), secondaries: numbered('node', nodes) };
  const masters = leaders === 'standby' ? ['master', 'standby'] : ['master'];
  return { masters, secondaries: numbered('secondary', nodes - 1) };
}
