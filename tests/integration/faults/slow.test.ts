/** Slow disks and narrow links slow a log of promotable nodes down, and depose only a master that is slower than the rest. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { type DiskPace, pacedBy, setPace } from '#tests/support/real/disk-pace';
import { flipEntry } from '#tests/support/real/flip-bits';
import { RUN_DIR } from '#tests/support/real/process';
import { TcpProxy } from '#tests/support/real/tcp-proxy';

/** Outlasts the test's timeout. */
const HUNG_SYNC_MS = 3_600_000;
const ANSWER_MS = 60_000;
const ALL_PROMOTABLE = { PROMOTABLE: 'true', DEFAULT_W: 'majority', ELECTION_TIMEOUT_MS: undefined };

const paceFileOf = (cluster: RealCluster, id: string) => join(RUN_DIR, `${cluster.log}-${id}.pace`);

async function start(cluster: RealCluster, env = {}): Promise<RealNode> {
  const envOf = (id: string) => ({ ...pacedBy(paceFileOf(cluster, id)), ...env });
  const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id, envOf(id)));
  const [master] = await Promise.all([cluster.startMaster(envOf('master')), ...secondaries]);
  await cluster.ready(master);
  await cluster.untilAllVote(master);
  return master;
}

function slowDisks(cluster: RealCluster, pace: DiskPace, nodes = cluster.nodes): void {
  for (const { id } of nodes) setPace(paceFileOf(cluster, id), pace);
}

async function append(master: RealNode, count: number, bytes: number): Promise<void> {
  const body = `${JSON.stringify('x'.repeat(bytes))}\n`.repeat(count);
  const headers = { 'Content-Type': 'application/x-ndjson' };
  const { status } = await master.ask({ method: 'POST', path: '/messages?w=all', headers, body, withinMs: ANSWER_MS });
  expect(status).toBe(201);
}

const linesOf = (cluster: RealCluster, event: string) =>
  cluster.processes.flatMap(({ lines }) => lines.filter((line) => line.event === event));

/** Resolves with the node that has acknowledged an append. */
function successorOf(cluster: RealCluster): Promise<RealNode> {
  const appendAt = async (node: RealNode) => {
    expect((await node.post({ message: 'after', id: 'after' }, { withinMs: ANSWER_MS })).status).toBeLessThan(202);
    return node;
  };
  const others = cluster.secondaryIds.map((id) => cluster.node(id));
  return eventually('another node takes appends', () => Promise.any(others.map(appendAt)), { withinMs: ANSWER_MS });
}

test.each([
  ...beyondCiSample(
    ['15 MB on disks of 10 MB/s', { bytesPerMs: 10_000 }, 150, 100_000],
    ['1 MB on disks of 0.5 MB/s', { bytesPerMs: 500 }, 1, 1_000_000],
  ),
  ['a small entry where each sync takes 1.5 s', { syncMs: 1_500 }, 1, 10],
])('%s is acknowledged without an election', (_, pace, count, bytes) =>
  onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
    const master = await start(cluster);
    slowDisks(cluster, pace);
    await append(master, count, bytes);
    expect(linesOf(cluster, 'role.changing')).toEqual([]);
  })(),
);

test(
  'a master whose disk stops is replaced',
  onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
    const master = await start(cluster);
    slowDisks(cluster, { syncMs: HUNG_SYNC_MS }, [master]);
    const stuck = master.post({ message: 'stuck' }, { withinMs: ANSWER_MS });
    await successorOf(cluster);
    expect((await stuck).status).toBe(503);
    expect(linesOf(cluster, 'leader.disk-slower')).not.toEqual([]);
    // A request that it held would end with the process, which gives its disk up after 5 s.
    await master.process.line('that it steps down', ({ event }) => event === 'role.changing');
    expect((await master.post({ message: 'late' })).json()).toMatchObject({ type: '/problems/not-ready' });
    expect((await master.get('/livez')).status).toBe(200);
  }),
);

coveredBy('unit/services/node/host/store-lease')(
  'where each sync takes 1.5 s, a hung master is replaced without reopening a store',
  onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
    const master = await start(cluster);
    slowDisks(cluster, { syncMs: 1_500 });
    await append(master, 1, 10);
    master.process.signal('SIGSTOP');
    const successor = await successorOf(cluster);
    expect(linesOf(cluster, 'log.opened')).toHaveLength(3);
    expect((await successor.get('/metrics')).text).toMatch(/^rlog_master_changes_total{.*} 1$/m);
  }),
);

describe('behind a proxy', () => {
  let proxy: TcpProxy;
  beforeEach(async () => {
    proxy = await TcpProxy.open(brokerUrl());
  });
  afterEach(() => proxy.close());

  test(
    'at 10 Mbit/s, three appends of 1 MB cause no election, and no member fetches one twice',
    onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
      const master = await start(cluster, { AMQP_URL: proxy.url });
      proxy.slow({ bytesPerSecond: 1_250_000 });
      const before = cluster.processes.map(({ lines }) => lines.length);
      await Promise.all([1, 2, 3].map(() => append(master, 1, 1_000_000)));
      expect(linesOf(cluster, 'role.changing')).toEqual([]);
      for (const [at, { lines }] of cluster.processes.entries()) {
        const fetched = lines.slice(before[at]).flatMap(({ event, from }) => (event === 'fetch.sent' ? [from] : []));
        expect(fetched).toEqual([...new Set(fetched)]);
      }
    }),
  );

  test.each(['secondary-1', ...beyondCiSample('master')])(
    'at 5 Mbit/s, %s repairs 1 MB with one copy and no election',
    (id) =>
      onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
        const master = await start(cluster, { AMQP_URL: proxy.url });
        await master.post({ message: `<1>${'x'.repeat(1_000_000)}`, w: 'all' });
        // These push it out of the cache.
        await append(master, 30, 100_000);
        await eventually('the commit is saved', async () => {
          expect(readFileSync(join(cluster.dataDirOf(id), 'promise.json'), 'utf8')).toMatch(/"commit":\d\d/);
        });
        proxy.slow({ bytesPerSecond: 625_000 });
        const before = proxy.deliveredBytes;
        flipEntry(cluster.dataDirOf(id), 1);
        await cluster.node(id).get('/messages/1');
        const isOver = async () => {
          await append(master, 1, 10);
          expect([linesOf(cluster, 'store.repaired').length, proxy.isBacklogged]).toEqual([1, false]);
        };
        await eventually('the entry is repaired and the links are idle', isOver, { withinMs: ANSWER_MS });
        expect(linesOf(cluster, 'role.changing')).toEqual([]);
        expect(proxy.deliveredBytes - before).toBeLessThan(1_900_000);
      })(),
  );

  test(
    'with one connection, 100 ms from the broker, the successor of a hung master keeps its connection',
    onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
      const master = await start(cluster, { AMQP_URL: proxy.url, AMQP_CONNECTIONS: '1' });
      proxy.slow({ delayMs: 50 });
      await append(master, 1, 10);
      master.process.signal('SIGSTOP');
      const { process } = await successorOf(cluster);
      expect(process.lines.filter(({ event }) => event === 'broker.session-ended')).toEqual([]);
    }),
  );
});
