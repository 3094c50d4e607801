/**
 * Follows "From a laptop to three servers" in docs/operations/deploy.md, with that page's commands and
 * settings. Temporary folders and free ports stand in for the servers, and the test starts the nodes instead
 * of systemd.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster, type RealCluster } from '#tests/support/real/cluster';
import { makePlace, NpmStart } from '#tests/support/real/npm-start';
import { needing } from '#tests/support/requirements';
import { ROOT } from '#tools/build';

const PAGE = readFileSync(join(ROOT, 'docs/operations/deploy.md'), 'utf8');
const TOKEN = 'api-token';
const RLOG = `rlog() { "${process.execPath}" "${join(ROOT, 'packages/cli/bin/rlog.js')}" "$@"; }; npx() { "$@"; }`;

/** Returns the page's code block that contains `text`, without its indentation. */
function blockWith(text: string): string {
  const block = PAGE.split(/^ *```\w*\n/m).find((part, at) => at % 2 === 1 && part.includes(text));
  if (block === undefined) throw new Error(`deploy.md has no code block with ${text}`);
  return block.replace(/^ +/gm, '');
}

async function run(cwd: string, block: string): Promise<string> {
  return (await promisify(execFile)('bash', ['-ec', `${RLOG}\n${block}`], { cwd })).stdout;
}

const order = (log: RlogClient, version: number) =>
  log.append(`item ${version}`, { stream: 'order-7', id: `item-${version}`, expectedVersion: version - 1 });

/** Runs a consumer and a subscription until they have caught up. Returns the messages that each has got. */
async function runService(log: RlogClient, after?: string) {
  const got = { consumed: [], projected: [], token: after };
  await using consumer = log.consume('mailer', { prefix: 'order-' }, (entries) => {
    got.consumed.push(...entries.map(({ message }) => message));
  });
  await consumer.caughtUp();
  await using subscription = log.subscribe({ prefix: 'order-', after }, (entries, { token }) => {
    got.projected.push(...entries.map(({ message }) => message));
    got.token = token;
  });
  await subscription.caughtUp();
  return got;
}

const contentOf = async (log: RlogClient) => (await Array.fromAsync(log.read())).map(({ epoch: _, ...kept }) => kept);

/**
 * Uses a local cluster, and then does steps 2 and 3. Returns the log's entries and a subscription's token.
 */
async function leaveLaptop(cluster: RealCluster, cwd: string) {
  const made = await makePlace();
  const place = { ...made, dataDir: join(cwd, 'data'), logName: cluster.log };
  renameSync(made.dataDir, place.dataDir);
  const laptop = new NpmStart(place, [], {
    program: [join(ROOT, 'packages/cli/bin/replicated-log.js')],
    env: { AMQP_URL: brokerUrl() },
  });
  try {
    await laptop.isUp();
    const log = new RlogClient({ urls: [`http://127.0.0.1:${place.port}`] });
    await order(log, 1);
    await order(log, 2);
    const { token } = await runService(log);
    await run(cwd, blockWith('rlog backup move.backup'));
    return { token, entries: await contentOf(log) };
  } finally {
    laptop.signal('SIGINT');
    await laptop.ended();
  }
}

/** Starts the three nodes with the settings of "Servers with systemd", and waits until all are ready. */
async function startServers(cluster: RealCluster, LOG_ID: string) {
  const { NODE_ID: _id, PUBLIC_URL: _url, ...settings } = parseEnv(blockWith('PUBLIC_URL='));
  const [AMQP_URL_FILE, API_TOKEN_FILE] = ['amqp-url', 'api-token'].map((name) => cluster.dataDirOf(name));
  writeFileSync(AMQP_URL_FILE, brokerUrl());
  writeFileSync(API_TOKEN_FILE, TOKEN);
  const env = { ...settings, LOG_ID, HTTP_HOST: '127.0.0.1', AMQP_URL: undefined, AMQP_URL_FILE, API_TOKEN_FILE };
  const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id, env));
  const nodes = await Promise.all([cluster.startMaster(env), ...secondaries]);
  await eventually('all three nodes are ready', async () => {
    for (const node of nodes) expect((await node.get('/readyz')).status).toBe(200);
  });
  return new RlogClient({ urls: nodes.map(({ url }) => url), token: TOKEN });
}

needing('POSIX signals')(
  'a log moves with its entries, ids, versions, positions and tokens, and then survives the loss of its master',
  onCluster({}, async (cluster) => {
    const cwd = cluster.dataDirOf('laptop');
    mkdirSync(cwd, { recursive: true });
    const { token, entries } = await leaveLaptop(cluster, cwd);
    // The servers have a broker of their own, which knows nothing of the log.
    await cluster.loseBrokerData();

    const restore = blockWith('rlog restore move.backup')
      .replaceAll('/var/lib/replicated-log', cluster.dataDirOf(''))
      .replace('replicated-log:', `${userInfo().uid}`);
    const [, logId] = /LOG_ID=(\w+)/.exec(await run(cwd, restore));
    const log = await startServers(cluster, logId);
    expect(await contentOf(log)).toEqual(entries);

    await cluster.master.kill();
    expect(await order(log, 2)).toMatchObject({ repeated: true, version: 2 });
    expect(await order(log, 3)).toMatchObject({ version: 3 });
    expect(await runService(log, token)).toMatchObject({ consumed: ['item 3'], projected: ['item 3'] });
  }),
);
