/** Who plays in a chaos run: a master, a standby and secondaries, or nodes that are all promotable. */

export interface Cast {
  readonly nodes: readonly string[];
  /** The nodes that may lead. The first one bootstraps the log. */
  readonly masters: readonly string[];
  /** Who may follow. */
  readonly secondaries: readonly string[];
  /** Number of nodes of the log: n. */
  readonly count: number;
  /** Is not there when the others begin; null: all are. */
  readonly late: string | null;
  /** Any node may lead (PROMOTABLE), and is a master and a secondary in turn. */
  readonly isAllPromotable: boolean;
}

const MASTERS = ['master', 'standby'];
const SECONDARIES = ['secondary-1', 'secondary-2', 'secondary-3', 'secondary-4'];

export const FIXED_ROLES: Cast = {
  nodes: [...MASTERS, ...SECONDARIES],
  masters: MASTERS,
  secondaries: SECONDARIES,
  count: SECONDARIES.length + 1,
  late: 'secondary-4',
  isAllPromotable: false,
};

export function promotableNodes(count: number): Cast {
  const nodes = Array.from({ length: count }, (_, at) => `node-${at + 1}`);
  return { nodes, masters: nodes, secondaries: nodes, count, late: null, isAllPromotable: true };
}
