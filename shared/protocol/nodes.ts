/**
 * Determines a master's peers from a configuration. There are two kinds of configuration:
 *
 * - If the roles are fixed, `members` names the secondaries. Whichever master reads the configuration is the
 *   one additional node.
 * - If any node may lead (PROMOTABLE), `nodes` names all nodes. A master's peers are all nodes but itself, so
 *   after a failover they include the former master.
 */
import type { MembersControl } from './record';

/**
 * Returns the nodes that `node` replicates to when it is the master. The cluster consists of these nodes and
 * the master.
 */
export function othersOf(
  { members, nodes }: Pick<MembersControl, 'members' | 'nodes'>,
  node: string,
): readonly string[] {
  return nodes === undefined ? members : nodes.filter((each) => each !== node);
}

/**
 * Returns the configuration with its `nodes` field set to the members plus `node`, the master that writes it.
 */
export function withNodes(configuration: MembersControl, node: string): MembersControl {
  return { ...configuration, nodes: [node, ...configuration.members].sort() };
}

/**
 * Returns the former members of a restored log, as long as no master has decided on its members. A master of
 * release 0.10.0 can copy the field into its own configurations, which then have members or removed nodes.
 */
export function pendingMembersOf({ members, removed, formerMembers = [] }: MembersControl): readonly string[] {
  return members.length === 0 && removed === undefined ? formerMembers : [];
}
