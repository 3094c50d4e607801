/** Tests pick nodes of a RealCluster by position, so that must not depend on which process starts faster. */
import { onCluster } from '../support/real/cluster';

it(
  'RealCluster lists its nodes in the order of their first starts, even if the master listens last',
  onCluster({}, async (cluster) => {
    const starting = cluster.startMaster();
    const [master] = cluster.processes;
    master.signal('SIGSTOP');
    await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id)));
    master.signal('SIGCONT');
    await starting;
    expect(cluster.nodes.map(({ id }) => id)).toEqual(['master', 'secondary-1', 'secondary-2']);
  }),
);
