/**
 * Reads the nodes of a log from its newest configuration, as one of them sees it.
 *
 * Where one node leads, the configuration names the secondaries, and whichever master reads it is the node
 * beside them. Where any node may lead (PROMOTABLE), the configuration names all nodes, and the others of a
 * master are all but itself: after a change of master they include the former one.
 */
import type { MembersControl } from './record';

/** The nodes that `node` replicates to when it is the master. The cluster has one node more. */
export function othersOf(
  { members, nodes }: Pick<MembersControl, 'members' | 'nodes'>,
  node: string,
): readonly string[] {
  return nodes === undefined ? members : nodes.filter((each) => each !== node);
}

/** The configuration as `node` writes it when it is the master, with all nodes named. */
export function withNodes(configuration: MembersControl, node: string): MembersControl {
  return { ...configuration, nodes: [node, ...configuration.members].sort() };
}
