/**
 * Where disks or links are slow, times a failover as in failover.ts, and counts the elections without a
 * fault. Each sample has a new cluster.
 */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pacedBy, setPace } from '#tests/support/real/disk-pace';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import type { BenchCluster } from '../cluster';
import { compared, distsOf, inOrderOf } from '../load/builds';
import type { BenchContext, Row, RowResult } from '../row';
import { ALL_PROMOTABLE, appendAnywhere, row, untilWell } from './failover';
import { whileAppending } from './failover-pause';

interface SlowCase {
  readonly id: string;
  readonly title: string;
  /** Floor and goal, in seconds. */
  readonly targets: readonly [number, number];
  /** Appended once the cluster is slow. */
  readonly load: { readonly count: number; readonly bytes: number };
  prepare(context: BenchContext, proxy: TcpProxy, dist: string): Promise<Prepared>;
}

interface Prepared {
  readonly cluster: BenchCluster;
  slowDown(): void;
}

const APPEND_MS_MAX = 30_000;
/** Timers, syncs and round trips decide these times, so a warm-up would only lengthen the run. */
const COLD = { isCold: true };

const CASES: readonly SlowCase[] = [
  {
    id: 'failover-slow-disks',
    title: 'every sync takes 500 ms',
    targets: [6, 4],
    load: { count: 1, bytes: 10 },
    async prepare(context, _, dist) {
      const file = join(context.directory('pace'), 'disk.json');
      setPace(file, {});
      const cluster = await settled(
        await context.newCluster(2, { ...ALL_PROMOTABLE, ...pacedBy(file) }, { ...COLD, dist }),
      );
      return { cluster, slowDown: () => setPace(file, { syncMs: 500 }) };
    },
  },
  {
    id: 'failover-far-broker',
    title: 'one connection, 100 ms from the broker',
    targets: [8, 4],
    load: { count: 1, bytes: 10 },
    async prepare(context, proxy, dist) {
      const env = { ...ALL_PROMOTABLE, AMQP_URL: proxy.url, AMQP_CONNECTIONS: '1' };
      const cluster = await settled(await context.newCluster(2, env, { ...COLD, dist }));
      return { cluster, slowDown: () => proxy.slow({ delayMs: 50 }) };
    },
  },
  {
    id: 'failover-laggard',
    title: 'five nodes, one lacks 15 MB on 20 Mbit/s',
    targets: [3, 1.5],
    load: { count: 150, bytes: 100_000 },
    async prepare(context, proxy, dist) {
      const cluster = await context.newCluster(4, ALL_PROMOTABLE, { ...COLD, dist });
      const [laggard] = cluster.secondaries;
      await laggard?.stop();
      await laggard?.start({ AMQP_URL: proxy.url });
      await settled(cluster);
      return { cluster, slowDown: () => proxy.slow({ bytesPerSecond: 2_500_000 }) };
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

export const slowElections: Row = {
  id: 'failover-elections',
  title: 'elections without a fault, on slow disks and links',
  async measure(context) {
    const rows: RowResult[] = [];
    const seconds = context.isQuick ? 1 : 15;
    for (const [round, each] of CASES.entries()) {
      const counts: number[] = [];
      for (const [at, dist] of inOrderOf(round, [...distsOf(context).entries()]))
        counts[at] = await onCluster(context, each, dist, (prepared) => countElections(prepared, each, seconds));
      const { ratio: _, ...figures } = compared(context, counts);
      const [id, title] = [each.id.replace('failover', this.id), `${seconds} s of appends: ${each.title}`];
      rows.push({ id, title, ...figures, unit: 'elections', floor: 0, goal: 0, lessIsBetter: true });
    }
    return { rows };
  },
};

function countElections({ cluster, slowDown }: Prepared, { load }: SlowCase, seconds: number): Promise<number> {
  const before = cluster.elections;
  return whileAppending(cluster, async (appends) => {
    slowDown();
    await append(cluster, load).catch((error: unknown) => {
      if (cluster.elections === before) throw error;
    });
    await pause(seconds * 1000);
    await appends.untilSucceeded(1, 'appends succeed on the slow cluster');
    return cluster.elections - before;
  });
}

function sample(context: BenchContext, slowCase: SlowCase): Promise<number> {
  return onCluster(context, slowCase, context.dist, async ({ cluster, slowDown }) => {
    slowDown();
    await append(cluster, slowCase.load);
    const lostAt = performance.now();
    cluster.master.signal('SIGSTOP');
    await appendAnywhere(cluster.secondaries, lostAt);
    return performance.now() - lostAt;
  });
}

async function onCluster(
  context: BenchContext,
  slowCase: SlowCase,
  dist: string,
  measure: (prepared: Prepared) => Promise<number>,
): Promise<number> {
  const proxy = await TcpProxy.open(context.amqpUrl);
  try {
    const prepared = await slowCase.prepare(context, proxy, dist);
    const measured = await measure(prepared);
    await Promise.all(prepared.cluster.nodes.map((node) => node.stop('SIGKILL')));
    await prepared.cluster.stop();
    return measured;
  } finally {
    await proxy.close();
  }
}

async function settled(cluster: BenchCluster): Promise<BenchCluster> {
  if ((await untilWell(cluster)) !== cluster.master) throw new Error('the master changed before the fault');
  return cluster;
}

async function append(cluster: BenchCluster, { count, bytes }: SlowCase['load']): Promise<void> {
  const answer = await fetch(`${cluster.master.url}/messages`, {
    method: 'POST',
    redirect: 'manual',
    signal: AbortSignal.timeout(APPEND_MS_MAX),
    headers: { 'Content-Type': 'application/x-ndjson' },
    body: `${JSON.stringify('x'.repeat(bytes))}\n`.repeat(count),
  });
  const text = await answer.text();
  if (answer.status !== 201) throw new Error(`the append before the fault got ${answer.status}: ${text}`);
}
