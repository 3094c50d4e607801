/** Failover where disks or links are slow, timed as in failover.ts. Each sample has a new cluster. */
import { join } from 'node:path';
import { pacedBy, setPace } from '#tests/support/real/disk-pace';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import type { BenchCluster } from '../cluster';
import type { BenchContext, Row, RowResult } from '../row';
import { appendAnywhere, EQUAL, row, untilWell } from './failover';

interface SlowCase {
  readonly id: string;
  readonly title: string;
  /** Floor and goal, in seconds. */
  readonly targets: readonly [number, number];
  /** Resolves with a cluster that has become slow. */
  prepare(context: BenchContext, proxy: TcpProxy): Promise<BenchCluster>;
}

const APPEND_MS_MAX = 30_000;
/** Timers, syncs and round trips decide these times, so a warm-up would only lengthen the run. */
const COLD = { isCold: true };

const CASES: readonly SlowCase[] = [
  {
    id: 'failover-slow-disks',
    title: 'every sync takes 500 ms',
    targets: [6, 4],
    async prepare(context) {
      const file = join(context.directory('pace'), 'disk.json');
      setPace(file, {});
      const cluster = await settled(await context.newCluster(2, { ...EQUAL, ...pacedBy(file) }, COLD));
      setPace(file, { syncMs: 500 });
      return append(cluster, 1, 10);
    },
  },
  {
    id: 'failover-far-broker',
    title: 'one connection, 100 ms from the broker',
    targets: [8, 4],
    async prepare(context, proxy) {
      const env = { ...EQUAL, AMQP_URL: proxy.url, AMQP_CONNECTIONS: '1' };
      const cluster = await settled(await context.newCluster(2, env, COLD));
      proxy.slow({ delayMs: 50 });
      return append(cluster, 1, 10);
    },
  },
  {
    id: 'failover-laggard',
    title: 'five nodes, one lacks 15 MB on 20 Mbit/s',
    targets: [3, 1.5],
    async prepare(context, proxy) {
      const cluster = await context.newCluster(4, EQUAL, COLD);
      const [laggard] = cluster.secondaries;
      await laggard?.stop();
      await laggard?.start({ AMQP_URL: proxy.url });
      await settled(cluster);
      proxy.slow({ bytesPerSecond: 2_500_000 });
      return append(cluster, 150, 100_000);
    },
  },
];

export const slowFailover: Row = {
  id: 'slow-failover',
  title: 'from a hung master to the next majority append, on slow disks and links',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const each of CASES) {
      const timesMs: number[] = [];
      while (timesMs.length < (context.isQuick ? 2 : 5)) timesMs.push(await sample(context, each));
      context.say(`${each.title}: ${timesMs.map(Math.round).join(', ')} ms`);
      rows.push(row(each.id, `hung master, slowest failover: ${each.title}`, timesMs, 1, each.targets));
    }
    return { rows };
  },
};

async function sample(context: BenchContext, slowCase: SlowCase): Promise<number> {
  const proxy = await TcpProxy.open(context.amqpUrl);
  try {
    const cluster = await slowCase.prepare(context, proxy);
    const lostAt = performance.now();
    cluster.master.signal('SIGSTOP');
    await appendAnywhere(cluster.secondaries, lostAt);
    const elapsedMs = performance.now() - lostAt;
    await Promise.all(cluster.nodes.map((node) => node.stop('SIGKILL')));
    await cluster.stop();
    return elapsedMs;
  } finally {
    await proxy.close();
  }
}

async function settled(cluster: BenchCluster): Promise<BenchCluster> {
  if ((await untilWell(cluster)) !== cluster.master) throw new Error('the master changed before the fault');
  return cluster;
}

async function append(cluster: BenchCluster, count: number, bytes: number): Promise<BenchCluster> {
  const answer = await fetch(`${cluster.master.url}/messages`, {
    method: 'POST',
    redirect: 'manual',
    signal: AbortSignal.timeout(APPEND_MS_MAX),
    headers: { 'Content-Type': 'application/x-ndjson' },
    body: `${JSON.stringify('x'.repeat(bytes))}\n`.repeat(count),
  });
  const text = await answer.text();
  if (answer.status !== 201) throw new Error(`the append before the fault got ${answer.status}: ${text}`);
  return cluster;
}
