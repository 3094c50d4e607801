/** Upgrades from earlier releases, which are built from the history of this repository. */

import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { buildCliBeside, buildClientBeside, buildNodesOf, LAST_RELEASE } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const RELEASE_0_1 = '8ae4093';
/** Unpaced, the load takes a whole core while the test waits for a restart. */
const APPEND_INTERVAL_MS = 25;

const it = needing('the full Git history');

const upgraded = new Set<string>();

function onClusterOf(commit: string, play: (cluster: RealCluster, former: string) => Promise<void>, env = {}) {
  return () => {
    const former = buildNodesOf(commit);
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

/** Runs the `rlog` of the release that `buildNodesOf` has built, and resolves with its output. */
function rlogBeside(dist: string, { url }: RealNode): (...args: string[]) => Promise<string> {
  const [program, env] = [buildCliBeside(dist), { RLOG_URL: url }];
  return async (...args) => (await promisify(execFile)(process.execPath, [program, ...args], { env })).stdout;
}

it(
  'a cluster of 0.10.0 is rolled forward and back under load',
  onClusterOf(LAST_RELEASE, async (cluster, former) => {
    await cluster.start();
    await underLoad(cluster, async () => {
      for (const to of ['new', 'old'] as const)
        for (const id of ['secondary-1', 'master', 'secondary-2']) {
          await exchange(cluster, id, to);
          await expectReplication(cluster.master);
        }
    });
    await expectStreamsAndOldClient(cluster, buildClientBeside(former));
  }),
);

it(
  'promotable nodes of 0.10.0 are upgraded under load, and fail over in every mix',
  onClusterOf(
    LAST_RELEASE,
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
  ),
);

it(
  'the rlog of 0.10.0 follows its manual on an upgraded log, and 0.10.0 opens the new backups and checkpoints',
  onClusterOf(LAST_RELEASE, async (cluster, former) => {
    const fileOf = (name: string) => `${cluster.dataDirOf('master')}-${name}`;
    const [events, whole, increment] = ['events.ndjson', 'whole.rlog', 'increment.rlog'].map(fileOf);
    const rlog = rlogBeside(former, await cluster.start());
    await rlog('append', 'before');
    await rlog('backup', whole);
    for (const { id } of cluster.nodes) await exchange(cluster, id);
    await cluster.untilAllVote();

    writeFileSync(events, '{"order":"order-1"}\n{"order":"order-2"}\n');
    await rlog('import', '--raw', events, '--stream-field', 'order');
    const again = await runRlog(['import', '--raw', events, '--stream-field', 'order', '--json'], {
      environment: { RLOG_URL: cluster.master.url },
    });
    expect(JSON.parse(again.out)).toMatchObject({ entries: 2, repeated: 2 });
    await cluster.master.post({ stream: 'mailer', expectedVersion: 0, position: 2, message: '{"prefix":"order-"}' });
    expect(JSON.parse(await rlog('consumer', 'mailer', '--json'))).toMatchObject({ position: 2, lag: 1 });
    expect((await rlog('list', '--prefix', 'order-')).trimEnd().split('\n')).toHaveLength(2);
    expect(await rlog('status')).toContain('secondary-2');
    await rlog('verify');
    await rlog('backup', increment, '--since', whole);
    expect(JSON.parse(await rlog('restore', whole, increment, '--data', fileOf('restored'), '--json'))).toMatchObject({
      last: 4,
    });

    // Enough bytes follow the trim for a checkpoint at the stop.
    await rlog('trim', '2', '--purge', '--yes');
    for (const _ of [1, 2, 3]) await cluster.master.post({ message: 'x'.repeat(1_000_000), w: 'all' });
    await exchange(cluster, 'master', 'old');
    expect(readFileSync(`${cluster.dataDirOf('master')}/checkpoint.json`, 'utf8')).toContain('"format":4');
    await cluster.agreed(6);
    expect((await cluster.master.get('/streams/mailer')).json()).toMatchObject({ position: 2 });
  }),
);

it(
  'a member of 0.10.0 prevents an erasure, and one that was absent is named until it is upgraded',
  onClusterOf(LAST_RELEASE, async (cluster) => {
    const [old, secret] = ['secondary-2', 'the secret'];
    const rlog = (line: string) => runRlog(line.split(' '), { environment: { RLOG_URL: cluster.master.url } });
    const erase = (ms: number) => rlog(`erase --stream a --no-notice --yes --timeout ${ms}`);
    const metric = async () =>
      /^rlog_erasure_unfinished\{.*"secondary-2".*\} (\d)$/m.exec((await cluster.master.get('/metrics')).text)?.[1];
    for (const id of ['master', 'secondary-1']) upgraded.add(id);
    await cluster.start();
    await cluster.master.post({ stream: 'a', message: secret, w: 'all' });
    expect(await erase(30_000)).toMatchObject({ code: 1, complaints: expect.stringContaining(old) });

    // A master that has never heard the member cannot know its release.
    await cluster.node(old).stop();
    await cluster.master.stop();
    await cluster.startMaster();
    await cluster.untilStatus(old, 'Unhealthy');
    expect(await erase(1_000)).toMatchObject({ code: 5 });
    const returned = await cluster.startSecondary(old);
    await returned.process.line('it drops the erase record', ({ event }) => event === 'wire.malformed');
    await eventually('only the old member is unfinished', async () => {
      const unerased = [{ node: old, isReachable: true, obstacle: expect.stringContaining('Upgrade') }];
      expect(await cluster.master.health()).toMatchObject({ unerased });
    });
    expect([await metric(), (await rlog('doctor')).out]).toEqual([
      '1',
      expect.stringContaining(`${old} has not finished`),
    ]);
    expect((await returned.get('/messages/1')).text).toContain(secret);

    await exchange(cluster, old);
    expect(await erase(30_000)).toMatchObject({ code: 0 });
    expect(await metric()).toBe('0');
    expect(cluster.nodes.flatMap(({ id }) => filesWith(cluster.dataDirOf(id), secret))).toEqual([]);
  }),
);

it(
  'a cluster of 0.1.0 keeps its log when all nodes are stopped and upgraded together',
  onClusterOf(RELEASE_0_1, async (cluster) => {
    const old = await cluster.start();
    expect((await old.post({ message: 'before', id: 'a', w: 3 })).status).toBe(201);
    await cluster.upgrade(cluster.nodes.map(({ id }) => id));
    const { master } = cluster;
    await cluster.ready(master);
    await cluster.untilAllVote();
    expect((await master.post({ message: 'before', id: 'a', w: 3 })).status).toBe(200);
    expect((await master.post({ message: 'after', stream: 's', w: 3 })).status).toBe(201);
    expect((await cluster.agreed(2)).map(({ message }) => message)).toEqual(['before', 'after']);
  }),
);
