/**
 * Decides whether enough nodes are alive to accept appends: a majority, including the master. Without a
 * majority an entry could not be committed, so the append is refused at once instead of left waiting. The
 * check does not affect reads, or requests that are already waiting.
 *
 * Safety does not depend on this check, but only on the commit rule (leadership/leadership.ts).
 */
import { majority, nodeCount } from '#protocol/write-concern';

/** The result of the quorum check. */
export interface Quorum {
  /** The number of nodes that must be alive, including the master. */
  readonly required: number;
  /** The number of nodes that are alive, including the master. */
  readonly alive: number;
  readonly ok: boolean;
}

/**
 * Checks whether a majority of the nodes is alive.
 * @param members the number of members, up or down, not counting the master
 * @param aliveMembers the number of members that are Healthy or Suspected
 * @param enforced if false, the check always passes (QUORUM_APPEND=false)
 */
export function quorumOf(members: number, aliveMembers: number, enforced: boolean): Quorum {
  const required = majority(nodeCount(members));
  const alive = nodeCount(aliveMembers);
  return { required, alive, ok: !enforced || alive >= required };
}
