/** Upgrades from earlier versions, which are built from the history of this repository. */

import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { RlogClient } from '#client/client';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { buildClientBeside, buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const RELEASE_0_1 = '8ae4093';
const RELEASE_0_2 = '4f3fc41';
const RELEASE_0_3 = 'c9158b94';
const RELEASE_0_4 = '92c4f64e';
const RELEASE_0_5 = 'f943f7ec';
const RELEASE_0_6 = '6e71cdae';
const RELEASE_0_7 = 'e1d63d89';
const RELEASE_0_8 = '2e1bf778';
const RELEASE_0_9 = '816ffadd';
const RELEASES_BETWEEN = [RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7, RELEASE_0_8];
/** The last commit whose nodes do not support trims. */
const BEFORE_TRIMS = '401ab62d4';
/** Unpaced, the load takes a whole core while the test waits for a restart. */
const APPEND_INTERVAL_MS = 25;

const it = needing('the full Git history');

const upgraded = new Set<string>();
const builds = new Map<string, string>();

function onClusterOf(commit: string, play: (cluster: RealCluster, former: string) => Promise<void>, env = {}) {
  return () => {
    const former = builds.get(commit) ?? buildNodesOf(commit);
    builds.set(commit, former);
    upgraded.clear();
    return onCluster({ env, distOf: (id) => (upgraded.has(id) ? null : former) }, (cluster) => play(cluster, former))();
  };
}

/** Exchanges a node, which keeps its folder and its address. */
async function exchange(cluster: RealCluster, id: string, to: 'new' | 'old' = 'new'): Promise<RealNode> {
  const { url } = cluster.node(id);
  await cluster.node(id).stop();
  if (to === 'new') upgraded.add(id);
  else upgraded.delete(id);
  const env = { HTTP_PORT: new URL(url).port };
  const node = id === 'master' ? await cluster.startMaster(env) : await cluster.startSecondary(id, env);
  await cluster.ready(cluster.master);
  return node;
}

/** Resolves with the id of the master, once the other two are up to date and follow it. */
function untilAllFollow(cluster: RealCluster): Promise<string> {
  return eventually(
    'one node leads, and the others follow',
    async () => {
      const all = await Promise.all(cluster.nodes.map((node) => node.health<Record<string, string>>()));
      expect(all.map(({ role, status }) => `${role} ${status}`).sort()).toEqual([
        'master ok',
        'secondary ok',
        'secondary ok',
      ]);
      return all.find(({ role }) => role === 'master')?.node ?? '';
    },
    { withinMs: 45_000 },
  );
}

/** SIGTERM upgrades a promotable node. After SIGKILL it returns as it was, once the others have a master. */
async function restart(cluster: RealCluster, id: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const { url, process } = cluster.node(id);
  await process.end(signal);
  const urls = cluster.nodes.filter((node) => node.id !== id).map((node) => node.url);
  for await (const _ of new RlogClient({ urls, retryMs: 45_000 }).read({ limit: 1, linearizable: true }));
  if (signal === 'SIGTERM') upgraded.add(id);
  const env = { HTTP_PORT: new URL(url).port };
  await (id === 'master' ? cluster.startMaster(env) : cluster.startSecondary(id, env));
}

function trim(master: RealNode, before: number) {
  const headers = { 'Content-Type': 'application/json' };
  return master.ask({ method: 'POST', path: '/log/trim', headers, body: JSON.stringify({ before }) });
}

function rlogUpgrade(node: RealNode) {
  return runRlog(['upgrade'], { environment: { RLOG_URL: node.url } });
}

/** Appends while `work` runs, then expects every append once, in order, on all nodes. */
async function underLoad(cluster: RealCluster, work: () => Promise<void>): Promise<void> {
  const client = new RlogClient({ urls: cluster.nodes.map(({ url }) => url), retryMs: 60_000 });
  const sent: string[] = [];
  let isOver = false;
  const appending = async () => {
    while (!isOver) {
      const message = `message ${sent.length + 1}`;
      sent.push(message);
      await Promise.all([client.append(message, { w: 'majority' }), pause(APPEND_INTERVAL_MS)]);
    }
  };
  const working = work().finally(() => {
    isOver = true;
  });
  await Promise.all([appending(), working]);
  expect((await cluster.agreed(sent.length)).map(({ message }) => message)).toEqual(sent);
}

async function expectReplication(master: RealNode): Promise<void> {
  const { head } = await master.health();
  await eventually('both secondaries acknowledge newer entries', async () => {
    expect((await master.health()).secondaries.map(({ acked }) => acked > head)).toEqual([true, true]);
  });
}

async function expectStreamsAndOldClient(cluster: RealCluster, OldClient: typeof RlogClient): Promise<void> {
  const urls = cluster.nodes.map(({ url }) => url);
  const old = new OldClient({ urls });
  const from = (await cluster.master.health()).head + 1;
  await new RlogClient({ urls }).appendMany([
    { message: 'debit', stream: 'a', expectedVersion: 0 },
    { message: 'credit', stream: 'b', expectedVersion: 0 },
  ]);
  expect(await old.append('plain')).toMatchObject({ seq: from + 2 });
  for (const node of cluster.nodes) {
    expect(await node.health()).toMatchObject({ format: 3 });
    expect((await node.get('/streams/b')).json()).toMatchObject({ version: 1, seq: from + 1 });
  }
  const read: string[] = [];
  for await (const { message } of old.read({ from })) read.push(message);
  expect(read).toEqual(['debit', 'credit', 'plain']);
  const tailed: string[] = [];
  for await (const event of old.tail({ from })) if ('entry' in event && tailed.push(event.entry.message) === 3) break;
  expect(tailed).toEqual(read);
}

async function expectFenced(cluster: RealCluster, id: string): Promise<void> {
  const { master } = cluster;
  await cluster.node(id).stop();
  upgraded.delete(id);
  const refused = cluster.spawnSecondary(id);
  await refused.line('that the store is too new', (line) => /format 3/.test(JSON.stringify(line)));
  expect((await refused.exited).code).toBeGreaterThan(0);
  rmSync(cluster.dataDirOf(id), { recursive: true });
  const old = await cluster.startSecondary(id);
  await eventually('the master lists the old node', async () => {
    const warning = expect.stringContaining('LOG_FORMAT=2');
    expect(await master.health()).toMatchObject({ status: 'degraded', outdated: [id], quorum: { alive: 2 }, warning });
  });
  expect((await master.post({ message: 'fenced', w: 2 })).json().acks).toEqual(['master', 'secondary-1']);
  expect((await old.get('/messages')).text).not.toContain('debit');
  const warnings = async () => (await runRlog(['status', '--url', master.url], {})).complaints;
  expect(await warnings()).toContain(`${id} is outdated and replicates nothing: install the master's release there`);
  await exchange(cluster, id);
  await cluster.agreed((await master.health()).head);
  expect(await warnings()).not.toContain('outdated');
  expect(await master.health()).not.toHaveProperty('outdated');
}

it.each([...beyondCiSample(...RELEASES_BETWEEN), RELEASE_0_9])(
  'a cluster of %s is upgraded under load, and can roll back',
  (commit) =>
    onClusterOf(commit, async (cluster, former) => {
      await cluster.start();
      await underLoad(cluster, async () => {
        await exchange(cluster, 'secondary-1');
        await expectReplication(await exchange(cluster, 'master'));
        await expectReplication(await exchange(cluster, 'master', 'old'));
        const master = await exchange(cluster, 'master');
        await exchange(cluster, 'secondary-2');
        await expectReplication(master);
      });
      await expectStreamsAndOldClient(cluster, buildClientBeside(former));
    })(),
);

it.each([RELEASE_0_2, ...beyondCiSample(...RELEASES_BETWEEN), RELEASE_0_9])(
  'promotable nodes of %s are upgraded under load, and fail over in every mix',
  (commit) =>
    onClusterOf(
      commit,
      async (cluster) => {
        await cluster.start();
        await underLoad(cluster, async () => {
          for (const id of ['secondary-1', 'master']) {
            await restart(cluster, id, 'SIGTERM');
            // Twice, so that each release is the one to crash or to take over.
            for (const _ of [1, 2]) await restart(cluster, await untilAllFollow(cluster), 'SIGKILL');
          }
          await untilAllFollow(cluster);
          await restart(cluster, 'secondary-2', 'SIGTERM');
          await untilAllFollow(cluster);
        });
      },
      { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' },
    )(),
);

it(
  'a cluster of 0.2.0 is upgraded under load, can roll back until rlog upgrade, and fences old nodes after it',
  onClusterOf(RELEASE_0_2, async (cluster, former) => {
    await cluster.start();
    await underLoad(cluster, async () => {
      await exchange(cluster, 'secondary-1');
      const mixed = await exchange(cluster, 'master');
      await expectReplication(mixed);
      expect(await rlogUpgrade(mixed)).toMatchObject({ code: 1, complaints: expect.stringContaining('secondary-2') });
      expect((await mixed.post({ message: 'early', stream: 'a' })).json().type).toBe('/problems/not-upgraded');
      await expectReplication(await exchange(cluster, 'master', 'old'));
      const master = await exchange(cluster, 'master');
      const last = await exchange(cluster, 'secondary-2');
      await expectReplication(master);
      expect(await master.health()).toMatchObject({ format: 2 });
      expect(await rlogUpgrade(last)).toMatchObject({ code: 0, out: '3\n' });
      await expectReplication(master);
    });
    await expectStreamsAndOldClient(cluster, buildClientBeside(former));
    await expectFenced(cluster, 'secondary-2');
    expect((await trim(cluster.master, 2)).json()).toEqual({ first: 2 });
  }),
);

it(
  'clients go on while nodes are exchanged, and a log is trimmed once all of them know how',
  onClusterOf(BEFORE_TRIMS, async (cluster) => {
    await cluster.start();
    await underLoad(cluster, async () => {
      await exchange(cluster, 'secondary-1');
      const master = await exchange(cluster, 'master');
      await eventually('the upgraded secondary has said what it knows', async () => {
        const refused = await trim(master, 2);
        expect([refused.status, refused.json().nodes]).toEqual([409, ['secondary-2']]);
      });
      await exchange(cluster, 'secondary-2');
    });
    await eventually('the master has heard the last one', async () => {
      expect((await trim(cluster.master, 2)).json()).toEqual({ first: 2 });
    });
  }),
);

it(
  'a cluster of 0.1.0 keeps its log when all nodes are stopped and upgraded together',
  onClusterOf(RELEASE_0_1, async (cluster) => {
    const old = await cluster.start();
    expect((await old.post({ message: 'before', id: 'a', w: 3 })).status).toBe(201);
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    for (const { id } of cluster.nodes) upgraded.add(id);
    const master = await cluster.start();
    expect((await master.post({ message: 'before', id: 'a', w: 3 })).status).toBe(200);
    expect(await rlogUpgrade(master)).toMatchObject({ code: 0 });
    expect((await master.post({ message: 'after', stream: 's', w: 3 })).status).toBe(201);
    expect((await cluster.agreed(2)).map(({ message }) => message)).toEqual(['before', 'after']);
  }),
);

// A master of 0.2.0 ignores Rlog-Order, so overlapping requests can overtake each other there.
it.each([
  ['whole and once', RELEASE_0_2],
  ['whole, once and in call order', RELEASE_0_3],
])('concurrent bulk appends are stored %s at a master of %s', (_, commit) =>
  onClusterOf(commit, async (cluster) => {
    await cluster.start();
    const client = new RlogClient({ urls: cluster.nodes.map(({ url }) => url), retryMs: 60_000 });
    const sent: string[] = [];
    const acknowledged: string[] = [];
    const appendUnits = async () => {
      const calls = Array.from({ length: 8 }, async () => {
        const unit = [`a${sent.length}`, `b${sent.length}`] as const;
        sent.push(...unit);
        const { first, last } = await client.appendMany(unit, { w: 'majority' });
        expect(last).toBe(first + 1);
        [acknowledged[first - 1], acknowledged[last - 1]] = unit;
      });
      await Promise.all(calls);
    };
    await exchange(cluster, 'master');
    await appendUnits();
    expect(acknowledged).toEqual(sent);
    await exchange(cluster, 'master', 'old');
    await appendUnits();
    await appendUnits();
    const stored = (await cluster.agreed(sent.length)).map(({ message }) => message);
    expect(stored).toEqual(acknowledged);
    expect(stored.toSorted()).toEqual(sent.toSorted());
    if (commit !== RELEASE_0_2) expect(stored).toEqual(sent);
  })(),
);
