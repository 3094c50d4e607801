/** How soon reads succeed again after their node has frozen. A balancer's own detection is included. */
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { type Way, withAddresses } from '../load/balancers';
import { compared, distsOf } from '../load/builds';
import { libraryClient } from '../load/library';
import type { Row, RowResult } from '../row';
import { ALL_PROMOTABLE, untilWell } from './failover';

const CASES: readonly (readonly [Way, string, number?])[] = [
  ['list', 'three URLs'],
  ['list', 'three URLs, deadline of 1 s', 1_000],
  ['roundrobin', 'round robin'],
  ['leastconn', 'least connections'],
  ['tcp', 'active-passive TCP balancer'],
  ['tcp', 'active-passive TCP balancer, deadline of 1 s', 1_000],
];
const OUTAGE_MS_MAX = 30_000;

export const badNode: Row = {
  id: 'bad-node',
  title: 'from a frozen node to the next successful read (needs haproxy)',
  async measure(context) {
    const cluster = await context.newCluster(2, ALL_PROMOTABLE, { isCold: true });
    const rows: RowResult[] = [];
    for (const [way, title, timeoutMs] of CASES) {
      const builds = distsOf(context).map((dist) => ({ dist, slowestMs: 0 }));
      for (let round = 0; round < (context.isQuick ? 2 : 5); round += 1)
        for (const build of builds) {
          const ms = await sample(cluster, { way, folder: context.directory('balancer'), dist: build.dist, timeoutMs });
          build.slowestMs = Math.max(build.slowestMs, ms);
        }
      const seconds = builds.map(({ slowestMs }) => digits(slowestMs / 1000));
      rows.push({
        id: `bad-node-${way}-${timeoutMs ?? 'patient'}`,
        title: `frozen node, slowest read: ${title}`,
        ...compared(context, seconds),
        ...{ unit: 's', floor: 5, goal: 0.5, lessIsBetter: true },
      });
    }
    await cluster.stop();
    return { rows };
  },
};

interface Terms {
  readonly way: Way;
  readonly folder: string;
  /** Of the client. */
  readonly dist: string;
  readonly timeoutMs: number | undefined;
}

/** The slowest of three reads, of which a balancer gives at least one to the frozen node. */
async function sample(cluster: BenchCluster, { way, folder, dist, timeoutMs }: Terms): Promise<number> {
  const master = await untilWell(cluster);
  const nodes = [...cluster.nodes.filter((node) => node !== master), master];
  return withAddresses(way, nodes, folder, async (urls) => {
    const [log, signal] = [libraryClient(dist, ...urls), AbortSignal.timeout(OUTAGE_MS_MAX)];
    const timedRead = async (): Promise<number> => {
      const since = performance.now();
      while (
        (await log
          .read({ stream: 's', linearizable: false, timeoutMs, signal })
          .next()
          .catch(() => null)) === null
      )
        signal.throwIfAborted();
      return performance.now() - since;
    };
    await log.health();
    nodes[0]?.signal('SIGSTOP');
    try {
      return Math.max(await timedRead(), await timedRead(), await timedRead());
    } finally {
      nodes[0]?.signal('SIGCONT');
    }
  });
}
