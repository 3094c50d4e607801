/** Describes the cluster that a user of the lab wants: how many nodes, and which of them may lead. */
import { z } from 'zod';
import { RULE_IDS } from './rules';
import { NODES_MAX } from './sizes';

export const setupSchema = z.strictObject({
  /** Everything that is random follows from it. */
  seed: z.number().int().min(0).max(Number.MAX_SAFE_INTEGER),
  /** n: the nodes that an append of `w=all` waits for. A standby is none of them. */
  nodes: z.number().int().min(1).max(NODES_MAX),
  /**
   * `master`: one node leads. `standby`: another master waits for its lock. `any`: every node may
   * lead (PROMOTABLE=true).
   */
  leaders: z.enum(['master', 'standby', 'any']),
  /** The rule that is removed from the cores; left out: none. */
  without: z.enum(RULE_IDS).optional(),
});
export type Setup = Readonly<z.infer<typeof setupSchema>>;

export const FIRST_SETUP: Setup = { seed: 1, nodes: 3, leaders: 'master' };

/** The names of the nodes, as the masters' settings have them. */
export interface NodeNames {
  /** The nodes that may lead. The first one bootstraps the log. */
  readonly masters: readonly string[];
  /** SECONDARIES; where any node may lead, all of them. */
  readonly secondaries: readonly string[];
}

export function namesOf({ nodes, leaders }: Setup): NodeNames {
  const numbered = (name: string, count: number) => Array.from({ length: count }, (_, at) => `${name}-${at + 1}`);
  if (leaders === 'any') return { masters: numbered('node', nodes), secondaries: numbered('node', nodes) };
  const masters = leaders === 'standby' ? ['master', 'standby'] : ['master'];
  return { masters, secondaries: numbered('secondary', nodes - 1) };
}
