/**
 * Checks the guarantee of docs/guarantees.md for a master whose store is lost, or from which another master
 * takes over: what a majority holds survives. An entry that was acknowledged with w=1 before that may be
 * there or not; where it is, it is where it was said to be.
 */
import type { Entry } from '#protocol/entry';
import { expectConverged } from '#tests/support/checks/converged';
import type { Clients } from '#tests/support/http/clients';
import type { RealCluster } from '#tests/support/real/cluster';

/**
 * Checks that the logs have converged, but requires only the guaranteed entries to survive.
 * @param toldBefore the number of acknowledgements that had come when the store was lost or the other master
 *   became the leader. Every entry that was acknowledged later must survive.
 */
export async function expectGuarantees(
  cluster: Pick<RealCluster, 'agreed'>,
  { sent, acknowledged }: Clients,
  toldBefore: number,
): Promise<readonly Entry[]> {
  const held = acknowledged.filter(({ w }, at) => w !== 1 || at >= toldBefore);
  const log = await expectConverged(cluster, { sent, acknowledged: held });
  const seqs = new Map(log.map(({ id, seq }) => [id, seq]));
  expect(acknowledged.filter(({ id, seq }) => (seqs.get(id) ?? seq) !== seq)).toEqual([]);
  return log;
}
