/**
 * The upgrade of a cluster of 0.9.0 that has tokens and grants, and listens on all addresses like the image.
 */
import { RlogClient } from '#client/client';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { writeGrants } from '#tests/support/grants';
import { onCluster } from '#tests/support/real/cluster';
import { buildClientBeside, buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const it = needing('the full Git history');

const SHOP = { tokens: ['shop-token'], append: ['shop.'] };
const ENV = { HTTP_HOST: '0.0.0.0', API_TOKEN: 'api-token', PROMOTABLE: 'true', DEFAULT_W: 'majority' };

let former = '';

function onFormerCluster(GRANTS_FILE, play) {
  return () => {
    former ||= buildNodesOf('816ffadd');
    return onCluster({ env: { ...ENV, GRANTS_FILE }, distOf: () => former }, async (cluster) => {
      await Promise.all([cluster.startMaster(), ...cluster.secondaryIds.map((id) => cluster.startSecondary(id))]);
      await untilHealthy(cluster);
      await play(cluster);
    })();
  };
}

const optionsOf = (nodes, token) => ({ urls: nodes.map(({ url }) => url), token, retryMs: 60_000 });
const clientOf = (nodes, token = 'api-token') => new RlogClient(optionsOf(nodes, token));
const get = (node, path, token) => node.ask({ path, headers: { Authorization: `Bearer ${token}` } });

const untilHealthy = (cluster) =>
  eventually(
    'a master has two healthy voters',
    async () =>
      expect(await clientOf(cluster.nodes).members()).toMatchObject(Array(2).fill({ voter: true, status: 'Healthy' })),
    { withinMs: 45_000 },
  );

async function doctorOnGrants(cluster) {
  const { out } = await runRlog(['doctor', '--url', cluster.master.url, '--token', 'api-token'], {});
  return out.split('\n').find((line) => line.startsWith('grants\t'));
}

it(
  'it is upgraded node by node while clients of both releases append and read',
  onFormerCluster(writeGrants({ shop: { ...SHOP, read: [] } }), async (cluster) => {
    const writers = [RlogClient, buildClientBeside(former)].map((Client, at) => ({
      client: new Client(optionsOf(cluster.nodes, 'shop-token')),
      stream: `shop.${at}`,
      sent: [],
    }));
    let isOver = false;
    const load = writers.map(async ({ client, stream, sent }) => {
      while (!isOver) {
        sent.push(`message ${sent.length}`);
        const receipt = await client.append(sent.at(-1), { stream });
        expect(await client.get(receipt)).toMatchObject({ stream, message: sent.at(-1) });
      }
    });
    async function upgradeAll() {
      for (const id of ['secondary-1', 'master', 'secondary-2']) {
        await cluster.upgrade([id]);
        await untilHealthy(cluster);
        const counts = writers.map(({ sent }) => sent.length);
        await eventually('both clients go on', () =>
          expect(writers.filter(({ sent }, at) => sent.length < counts[at] + 2)).toEqual([]),
        );
        expect(await doctorOnGrants(cluster)).toMatch(/^grants\tok\t/);
      }
    }
    const upgrading = upgradeAll().finally(() => {
      isOver = true;
    });
    await Promise.all([upgrading, ...load]);

    for (const node of cluster.nodes) {
      expect((await node.get('/messages')).status).toBe(401);
      for (const { stream, sent } of writers)
        await eventually(`${node.id} has every append once`, async () =>
          expect(messagesOf(await all(clientOf([node]).read({ stream, linearizable: false })))).toEqual(sent),
        );
    }
  }),
);

const UNWRITTEN = writeGrants({ shop: SHOP });

it(
  'rlog doctor fails while the releases read a grant differently, until its read is written out',
  onFormerCluster(UNWRITTEN, async (cluster) => {
    await clientOf(cluster.nodes).append('salary', { stream: 'hr.1', w: 'all' });
    await cluster.upgrade(['secondary-1']);
    await untilHealthy(cluster);
    const statuses = () =>
      Promise.all(cluster.nodes.map(async (node) => (await get(node, '/streams/hr.1', 'shop-token')).status));

    expect(await statuses()).toEqual([200, 403, 200]);
    expect(await doctorOnGrants(cluster)).toMatch(/^grants\tfault\t.*Write "read" in every grant/);

    writeGrants({ shop: { ...SHOP, read: [] } }, UNWRITTEN);
    await eventually('all nodes have reloaded the file', async () => expect(await statuses()).toEqual([403, 403, 403]));
    expect(await doctorOnGrants(cluster)).toMatch(/^grants\tok\t/);
  }),
);
