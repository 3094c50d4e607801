/** How soon reads succeed again after their node has frozen. The balancer's own detection is included. */
import { RlogClient } from '#client/client';
import { freePortRow } from '#testing/free-port-row';
import { startTcpBalancer } from '#tests/support/real/reverse-proxies';
import type { BenchCluster } from '../cluster';
import type { Row, RowResult } from '../row';
import { EQUAL, row, untilWell } from './failover';

/** Floor and goal, in seconds. */
const TARGETS = [5, 5] as const;
const OUTAGE_MS_MAX = 30_000;

export const badNode: Row = {
  id: 'bad-node',
  title: 'from a frozen node to the next successful read (needs haproxy)',
  async measure(context) {
    const cluster = await context.newCluster(2, EQUAL, { isCold: true });
    const rows: RowResult[] = [];
    for (const way of ['list', 'balancer'] as const)
      for (const timeoutMs of [1_000, undefined]) {
        const timesMs: number[] = [];
        while (timesMs.length < (context.isQuick ? 2 : 5))
          timesMs.push(await sample(cluster, way === 'list' ? null : context.directory('balancer'), timeoutMs));
        const title = `frozen node, slowest next read: ${way === 'list' ? 'three URLs' : 'one TCP balancer'}, ${timeoutMs ? 'deadline of 1 s' : 'no deadline'}`;
        rows.push(row(`bad-node-${way}-${timeoutMs ?? 'patient'}`, title, timesMs, 1, TARGETS));
      }
    await cluster.stop();
    return { rows };
  },
};

/** @param folder of the balancer; null: the client has the nodes' URLs */
async function sample(cluster: BenchCluster, folder: string | null, timeoutMs: number | undefined): Promise<number> {
  const master = await untilWell(cluster);
  const nodes = [...cluster.nodes.filter((node) => node !== master), master];
  const [urls, balancer] = [nodes.map(({ url }) => url), [`http://127.0.0.1:${await freePortRow(1)}`]];
  const stop = folder === null ? null : startTcpBalancer(folder, balancer, urls);
  try {
    const log = new RlogClient({ urls: stop === null ? urls : balancer });
    const { node } = await log.health();
    if (node !== (await new RlogClient({ urls }).health()).node) throw new Error('the client is not on the first node');
    const [frozenAt, signal] = [performance.now(), AbortSignal.timeout(OUTAGE_MS_MAX)];
    nodes[0]?.signal('SIGSTOP');
    while (
      (await log
        .read({ stream: 's', timeoutMs, signal })
        .next()
        .catch(() => null)) === null
    )
      signal.throwIfAborted();
    return performance.now() - frozenAt;
  } finally {
    nodes[0]?.signal('SIGCONT');
    await stop?.();
  }
}
