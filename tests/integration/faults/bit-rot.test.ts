/** Single flipped bits on real nodes: each is repaired in place, and no node loses its store id. */

import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { flipEntry, flipStreamIndex } from '#tests/support/real/flip-bits';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';
import { runRlog } from '#tests/support/run-rlog';

const ENTRIES = 1_000;
const NODES = ['master', 'secondary-1', 'secondary-2'];
const LONG = { withinMs: 45_000 };

const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of full disks are skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;
afterEach(() => SmallDisk.unmountAll());

const rlog = (cluster: RealCluster, ...args: string[]) =>
  runRlog([...args, '--url', cluster.nodes.map(({ url }) => url).join()], {});
const start = (cluster: RealCluster, id: string, env = {}) =>
  id === 'master' ? cluster.startMaster(env) : cluster.startSecondary(id, env);
const saved = (cluster: RealCluster, id: string, name: string) =>
  JSON.parse(readFileSync(join(cluster.dataDirOf(id), name), 'utf8').split('\n')[0] ?? '');
const storeIdsOf = (cluster: RealCluster, ids = NODES) => ids.map((id) => saved(cluster, id, 'store.json').storeId);

/** Appends the entries, in streams of ten, and waits until every node has saved their commit. */
async function fill(cluster: RealCluster, { padding = 0, entries = ENTRIES, ids = NODES } = {}): Promise<void> {
  const lines = Array.from({ length: entries }, (_, at) =>
    JSON.stringify({
      id: `id-${at + 1}`,
      stream: `s-${Math.floor(at / 10)}`,
      message: `<${at + 1}>${'x'.repeat(padding)}`,
    }),
  );
  const headers = { 'Content-Type': 'application/x-ndjson' };
  // On a busy machine, a request of several megabytes can cause an election.
  const perRequest = padding === 0 ? 1_000 : 50;
  for (let at = 0; at < entries; at += perRequest) {
    const body = lines.slice(at, at + perRequest).join('\n');
    expect(
      (await cluster.master.ask({ method: 'POST', path: '/messages?w=all&atomic=false', headers, body })).status,
    ).toBeLessThan(202);
  }
  await eventually('the commit is saved', async () => {
    for (const id of ids) expect(saved(cluster, id, 'promise.json').commit).toBeGreaterThan(entries);
  });
}

async function untilWhole(node: RealNode, seq: number): Promise<void> {
  const isWhole = async () => {
    expect((await node.get(`/messages/${seq}`)).json()).toMatchObject({ message: expect.stringContaining(`<${seq}>`) });
    expect(await node.health()).not.toHaveProperty('losses');
  };
  await eventually(`${node.id} serves entry ${seq}`, isWhole, LONG);
}

/** Resolves with the answer of whichever node leads. */
function appended(cluster: RealCluster, entry: object) {
  const attempt = async () => {
    const answers = [];
    for (const node of cluster.nodes) answers.push(await node.post({ w: 'all', timeoutMs: 2_000, ...entry }));
    const stored = answers.find(({ status }) => status < 300);
    if (stored === undefined) throw new Error(answers.map(({ text }) => text).join('\n'));
    return stored.json();
  };
  return eventually('an append is acknowledged', attempt, LONG);
}

describe.each([...beyondCiSample(['fixed roles', {}]), ['promotable nodes', { PROMOTABLE: 'true' }]])(
  'with %s',
  (_, env) => {
    it(
      'running nodes repair what a read or the scrub finds, without an election',
      onCluster({ env: { ...env, SCRUB_INTERVAL_MS: '1000' } }, async (cluster) => {
        await cluster.start();
        await cluster.untilAllVote();
        // More than the cache holds.
        await fill(cluster, { padding: 8_000 });
        const before = [storeIdsOf(cluster), (await cluster.master.health()).epoch];
        flipEntry(cluster.dataDirOf('secondary-1'), 300);
        flipEntry(cluster.dataDirOf('master'), 600);
        await untilWhole(cluster.node('secondary-1'), 300);
        const segment = join(cluster.dataDirOf('master'), '0000000000000001.log');
        await eventually(
          'the scrub has repaired the master',
          async () => expect(readFileSync(segment).includes('<600>')).toBe(true),
          LONG,
        );
        await eventually(
          'the pass is complete',
          async () => expect(await cluster.master.health()).toHaveProperty('scrubbedAt'),
          LONG,
        );
        expect((await cluster.master.get('/metrics')).text).toMatch(
          /^rlog_store_scrub_timestamp_seconds\{.*\} 1\d{9}/m,
        );
        expect(await appended(cluster, { message: 'after', id: 'after' })).toMatchObject({ seq: ENTRIES + 1 });
        expect([storeIdsOf(cluster), (await cluster.master.health()).epoch]).toEqual(before);
      }),
    );

    it(
      'a damaged entry on each node, and one that only a single node has intact, lose nothing',
      onCluster({ env }, async (cluster) => {
        await cluster.start();
        await cluster.untilAllVote();
        await fill(cluster);
        const before = storeIdsOf(cluster);
        await Promise.all(cluster.nodes.map((node) => node.kill()));
        const damage = { master: [151, 800], 'secondary-1': [301, 800], 'secondary-2': [601] };
        for (const [id, seqs] of Object.entries(damage)) for (const seq of seqs) flipEntry(cluster.dataDirOf(id), seq);
        await Promise.all(NODES.map((id) => start(cluster, id)));
        for (const [id, seqs] of Object.entries(damage))
          for (const seq of seqs) await untilWhole(cluster.node(id), seq);
        for (const seq of [151, 301, 601, 800])
          expect(
            await appended(cluster, {
              id: `id-${seq}`,
              stream: `s-${Math.floor((seq - 1) / 10)}`,
              message: `<${seq}>`,
            }),
          ).toMatchObject({ seq });
        await cluster.agreed(ENTRIES);
        expect(storeIdsOf(cluster)).toEqual(before);
      }),
    );
  },
);

coveredBy('integration/faults/holes')(
  'a node waits for the only intact copy, and meanwhile votes, acks and serves the other entries',
  onCluster({}, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    await fill(cluster, { padding: 2_000 });
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    for (const id of ['master', 'secondary-1']) flipEntry(cluster.dataDirOf(id), 300);
    const [master, secondary] = await Promise.all([cluster.startMaster(), cluster.startSecondary('secondary-1')]);
    await eventually(
      'the two take appends',
      async () => expect((await master.post({ message: 'm', id: 'new', w: 2 })).status).toBeLessThan(300),
      LONG,
    );
    expect((await secondary.get('/messages/300')).json()).toMatchObject({
      status: 503,
      detail: expect.stringContaining('entry 300'),
    });
    expect((await master.post({ id: 'id-300', message: 'other' })).json()).toMatchObject({
      status: 503,
      stored: 'unknown',
    });
    expect([(await master.get('/messages/299')).status, (await master.get('/messages/301')).status]).toEqual([
      200, 200,
    ]);
    expect(await master.health()).toMatchObject({ losses: [expect.stringContaining('entry 300')] });
    await cluster.startSecondary('secondary-2');
    for (const node of [master, secondary]) await untilWhole(node, 300);
  }),
);

it(
  "the master's index of trimmed entries comes from the intact node, while another one is wiped",
  onCluster({}, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    await fill(cluster);
    expect(await rlog(cluster, 'trim', '901', '--purge', '--yes')).toMatchObject({ code: 0 });
    const before = storeIdsOf(cluster, ['master', 'secondary-1']);
    await cluster.node('secondary-2').stop();
    rmSync(cluster.dataDirOf('secondary-2'), { recursive: true });
    flipStreamIndex(cluster.dataDirOf('master'));
    await untilWhole(await cluster.startSecondary('secondary-2'), 1_000);
    await untilWhole(cluster.master, 901);
    for (const stream of ['s-0', 's-50', 's-99'])
      expect(await appended(cluster, { stream, id: stream, message: 'm' })).toMatchObject({ version: 11 });
    expect(storeIdsOf(cluster, ['master', 'secondary-1'])).toEqual(before);
    expect(readdirSync(cluster.dataDirOf('master')).filter((name) => /^(damaged|snapshot)/.test(name))).toEqual([]);
  }),
);

coveredBy('integration/faults/holes')(
  'a force on the last voter, which has a damaged record, says what it sets aside, and keeps what it then promises',
  onCluster({}, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    await fill(cluster);
    for (const id of NODES) await cluster.node(id).stop();
    flipEntry(cluster.dataDirOf('master'), 300);
    const master = await cluster.startMaster();
    const force = (...args: string[]) => runRlog(['force', ...args, '--url', master.url], {});
    await eventually(
      'the plan names the entry',
      async () => {
        await master.get('/messages/300');
        expect((await force('--dry-run')).out).toContain('cannot read entry 300');
      },
      LONG,
    );
    expect(await force(cluster.log, '--yes')).toMatchObject({ code: 0, out: expect.stringContaining('1 to 299') });
    expect(await master.health()).toMatchObject({ commit: 299 });
  }),
);

it(
  'backup and verify name an entry that is damaged on every node, and a trim beyond it ends the damage',
  onCluster({}, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    await fill(cluster, { padding: 4_000 });
    for (const id of NODES) flipEntry(cluster.dataDirOf(id), 100);
    for (const node of cluster.nodes) expect((await node.get('/messages/100')).status).toBe(503);
    const [file, named] = [`${cluster.dataDirOf('master')}.backup`, expect.stringContaining('cannot read entry 100')];
    expect(await rlog(cluster, 'verify')).toMatchObject({ code: 1, out: named });
    expect(await rlog(cluster, 'backup', file, '--retry', '1000')).toMatchObject({ code: 1, complaints: named });
    expect(await rlog(cluster, 'trim', '101', '--purge', '--yes')).toMatchObject({ code: 0 });
    for (const node of cluster.nodes) await untilWhole(node, 101);
    expect(await rlog(cluster, 'backup', file)).toMatchObject({ code: 0 });
  }),
);

coveredBy('unit/shared/storage/disk/repair/holes.system', describe)(
  'a single node that has trimmed to entry 901',
  () => {
    async function restartedWith(cluster: RealCluster, seq: number): Promise<RealNode> {
      await cluster.start();
      await fill(cluster, { ids: ['master'] });
      expect(await rlog(cluster, 'trim', '901', '--yes')).toMatchObject({ code: 0 });
      await cluster.master.stop();
      flipEntry(cluster.dataDirOf('master'), seq);
      return cluster.startMaster();
    }

    it(
      'loses nothing to damage in entry 501',
      onCluster({ secondaries: [] }, async (cluster) => {
        await untilWhole(await restartedWith(cluster, 501), 1_000);
        expect(await appended(cluster, { id: 'id-501', stream: 's-50', message: '<501>' })).toMatchObject({
          seq: 501,
          trimmed: true,
        });
        expect(await appended(cluster, { id: 'new', stream: 's-50', message: 'm' })).toMatchObject({
          seq: 1_001,
          version: 11,
        });
      }),
    );

    it(
      'serves no trimmed entry after damage in entry 951, a force and a restart',
      onCluster({ secondaries: [] }, async (cluster) => {
        await restartedWith(cluster, 951);
        expect(await rlog(cluster, 'force', cluster.log, '--yes')).toMatchObject({ code: 0 });
        await cluster.master.stop();
        const master = await cluster.startMaster();
        expect((await master.get('/messages?from=1')).json()).toMatchObject({ status: 410, first: 901 });
      }),
    );
  },
);

onSmallDisk(
  'a backup of a trimmed log takes no space on the master, and works while its disk is full',
  onCluster({}, async (cluster) => {
    const disk = SmallDisk.mount(`${cluster.dataDirOf('master')}-small`, 32 * 2 ** 20);
    const env = (id: string) => (id === 'master' ? { DATA_DIR: disk.dataDir, DISK_FREE_MIN: '1MiB' } : {});
    await Promise.all(NODES.map((id) => start(cluster, id, env(id))));
    await cluster.ready(cluster.master);
    await fill(cluster, { entries: 20_000, ids: [] });
    expect(await rlog(cluster, 'trim', '19001', '--purge', '--yes')).toMatchObject({ code: 0 });
    disk.fill();
    const file = `${cluster.dataDirOf('master')}.backup`;
    expect(await rlog(cluster, 'backup', file)).toMatchObject({ code: 0, out: expect.stringContaining('\t20000\t') });
    expect((await cluster.master.get('/backup')).status).toBe(200);
    expect(readdirSync(disk.dataDir).filter((name) => name.startsWith('snapshot'))).toEqual([]);
  }),
);
