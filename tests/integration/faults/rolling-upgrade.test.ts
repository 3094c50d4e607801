/** Upgrades from earlier versions, which are built from the history of this repository. */
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { buildNodesOf } from '#tests/support/real/release-build';

const RELEASE_0_1 = '8ae4093';
const RELEASE_0_2 = '4f3fc41';
/** The last commit whose nodes do not support trims. */
const BEFORE_TRIMS = '401ab62d4';

jest.setTimeout(180_000);

const upgraded = new Set<string>();

function onClusterOf(commit: string, play: (cluster: RealCluster) => Promise<void>) {
  return () => {
    const former = buildNodesOf(commit);
    upgraded.clear();
    return onCluster({ distOf: (id) => (upgraded.has(id) ? null : former) }, play)();
  };
}

/** Exchanges a node, which keeps its folder and its address. */
async function upgrade(cluster: RealCluster, id: string): Promise<RealNode> {
  const { url } = cluster.node(id);
  await cluster.node(id).stop();
  upgraded.add(id);
  const env = { HTTP_PORT: new URL(url).port };
  const node = id === 'master' ? await cluster.startMaster(env) : await cluster.startSecondary(id, env);
  await cluster.ready(cluster.master);
  return node;
}

function trim(master: RealNode, before: number) {
  const headers = { 'Content-Type': 'application/json' };
  return master.ask({ method: 'POST', path: '/log/trim', headers, body: JSON.stringify({ before }) });
}

/** `whileMixed` runs when only secondary-2 is still old. */
function rollingUpgrade(commit: string, whileMixed: (master: RealNode) => Promise<void>) {
  return onClusterOf(commit, async (cluster) => {
    await cluster.start();
    const client = new RlogClient({ urls: cluster.nodes.map(({ url }) => url), retryMs: 60_000 });
    const appended: Promise<unknown>[] = [];
    let isOver = false;
    const appending = (async () => {
      while (!isOver) {
        const receipt = client.append(`message ${appended.length + 1}`, { w: 'majority' });
        appended.push(receipt);
        await receipt;
      }
    })();
    await upgrade(cluster, 'secondary-1');
    const master = await upgrade(cluster, 'master');
    await whileMixed(master);
    await upgrade(cluster, 'secondary-2');
    isOver = true;
    await appending;
    const entries = await cluster.agreed(appended.length);
    expect(entries.map(({ message }) => message)).toEqual(appended.map((_, at) => `message ${at + 1}`));
    await eventually('the master has heard the last one', async () => {
      expect((await trim(master, 2)).json()).toEqual({ first: 2 });
    });
  });
}

it(
  'a rolling upgrade from 0.2.0 keeps every append, and an old secondary follows a new master',
  rollingUpgrade(RELEASE_0_2, async (master) => {
    const { head } = await master.health();
    await eventually('both secondaries acknowledge newer entries', async () => {
      expect((await master.health()).secondaries.map(({ acked }) => acked > head)).toEqual([true, true]);
    });
  }),
);

it(
  'clients go on while nodes are exchanged, and a log is trimmed once all of them know how',
  rollingUpgrade(BEFORE_TRIMS, (master) =>
    eventually('the upgraded secondary has said what it knows', async () => {
      const refused = await trim(master, 2);
      expect([refused.status, refused.json().nodes]).toEqual([409, ['secondary-2']]);
    }),
  ),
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
    expect((await master.post({ message: 'after', w: 3 })).status).toBe(201);
    expect((await cluster.agreed(2)).map(({ message }) => message)).toEqual(['before', 'after']);
  }),
);
