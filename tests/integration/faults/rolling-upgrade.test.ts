/**
 * Nodes of the version before trims are exchanged one by one, while clients go on. Their build is made
 * from the history of this repository; a checkout without it has none.
 */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { buildRevision } from '#bench/former-build';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { RUN_DIR } from '#tests/support/real/process';

const ROOT = resolve(__dirname, '../../..');
/** The last commit whose nodes know no trims. */
const FORMER = '401ab62d4';
const BUILD_MS_MAX = 300_000;

const hasHistory = (() => {
  try {
    execFileSync('git', ['-C', ROOT, 'cat-file', '-e', `${FORMER}^{commit}`], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
})();
if (!hasHistory) process.stderr.write(`no rolling upgrade is tested: this checkout lacks the commit ${FORMER}\n`);

let former: string;
const upgraded = new Set<string>();
beforeAll(async () => {
  if (hasHistory) former = await buildRevision(ROOT, FORMER, RUN_DIR);
}, BUILD_MS_MAX);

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

(hasHistory ? it : it.skip)(
  'clients go on while nodes are exchanged, and a log is trimmed once all of them know how',
  onCluster({ distOf: (id) => (upgraded.has(id) ? null : former) }, async (cluster) => {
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
    await eventually('the upgraded secondary has said what it knows', async () => {
      const refused = await trim(master, 2);
      expect([refused.status, refused.json().nodes]).toEqual([409, ['secondary-2']]);
    });
    await upgrade(cluster, 'secondary-2');
    isOver = true;
    await appending;
    const entries = await cluster.agreed(appended.length);
    expect(entries.map(({ message }) => message)).toEqual(appended.map((_, at) => `message ${at + 1}`));
    await eventually('the master has heard the last one', async () => {
      expect((await trim(master, 2)).json()).toEqual({ first: 2 });
    });
  }),
  180_000,
);
