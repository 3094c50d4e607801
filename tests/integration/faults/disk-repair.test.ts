/** Corruption on real disks with little free space, with and without other nodes. */
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { flipEntry, flipStreamIndex } from '#tests/support/real/flip-bits';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';
import { runRlog } from '#tests/support/run-rlog';

const MIB = 1024 * 1024;
const ENTRIES = 100;

const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of full disks are skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;

afterEach(() => SmallDisk.unmountAll());

const rlog = (cluster: RealCluster, ...args: string[]) => runRlog([...args, '--url', cluster.master.url], {});

/** Appends 10 MB. */
async function fill(master: RealNode): Promise<void> {
  for (let seq = 1; seq <= ENTRIES; seq += 1)
    expect((await master.post({ message: `<${seq}>${'x'.repeat(100_000)}`, w: 'all' })).status).toBe(201);
}

/** Three trimmed entries of the stream `old`, and three kept ones of `busy`. */
async function writeAndTrim(cluster: RealCluster): Promise<void> {
  for (const stream of ['old', 'old', 'old', 'busy', 'busy', 'busy'])
    expect((await cluster.master.post({ message: 'm', stream, w: 'all' })).status).toBe(201);
  expect(await rlog(cluster, 'trim', '4', '--purge', '--yes')).toMatchObject({ code: 0 });
}

onSmallDisk.each([...beyondCiSample(['secondary-1', 95], ['secondary-1', 3]), ['master', 3]])(
  '%s, whose log fills 60 %% of its disk, repairs entry %d',
  (id, seq) =>
    onCluster({}, async (cluster) => {
      const { dataDir } = SmallDisk.mount(`${cluster.dataDirOf(id)}-small`, 16 * MIB);
      const env = (node: string) => (node === id ? { DATA_DIR: dataDir, DISK_FREE_MIN: String(MIB) } : {});
      const start = (node: string) =>
        node === 'master' ? cluster.startMaster(env(node)) : cluster.startSecondary(node, env(node));
      await Promise.all(['master', 'secondary-1', 'secondary-2'].map(start));
      await cluster.ready(cluster.master);
      await cluster.untilAllVote();
      await fill(cluster.master);
      await cluster.node(id).stop();
      flipEntry(dataDir, seq);
      const node = await start(id);
      await eventually(
        'it holds the log again',
        async () => {
          expect((await node.get(`/messages/${seq}`)).status).toBe(200);
          expect((await cluster.master.post({ message: 'again', id: 'a', w: 'all', timeoutMs: 1_000 })).status).toBe(
            200,
          );
          expect(await node.health()).not.toHaveProperty('losses');
        },
        { withinMs: 60_000 },
      );
      await cluster.agreed(ENTRIES + 1);
    })(),
);

onSmallDisk(
  'a single node on a full disk names a damaged entry, and a force sets the rest aside',
  onCluster({ secondaries: [] }, async (cluster) => {
    const disk = SmallDisk.mount(`${cluster.dataDirOf('master')}-small`, 16 * MIB);
    const env = { DATA_DIR: disk.dataDir, DISK_FREE_MIN: '0' };
    await cluster.ready(await cluster.startMaster(env));
    await fill(cluster.master);
    await cluster.master.stop();
    flipEntry(disk.dataDir, 50);
    disk.fill();
    const master = await cluster.startMaster(env);
    await eventually('the loss is named', async () => {
      expect((await master.get('/messages/50')).status).toBe(503);
      expect(await master.health()).toMatchObject({ losses: [expect.stringContaining('entry 50')] });
    });
    expect((await master.get('/messages/51')).status).toBe(200);
    expect(await rlog(cluster, 'force', cluster.log, '--yes')).toMatchObject({
      code: 0,
      out: expect.stringContaining('lost entries 50 to 100'),
    });
    expect((await master.get('/messages/49')).status).toBe(200);
    const { out } = await runRlog(['inspect', disk.dataDir, '--entries'], {});
    expect(out.trim().split('\n')).toHaveLength(ENTRIES - 1);
  }),
);

it(
  'a single node with a damaged stream index serves its entries, and refuses what it cannot know',
  onCluster({ secondaries: [] }, async (cluster) => {
    await cluster.start();
    const [full, increment] = ['full', 'increment'].map((name) => `${cluster.dataDirOf(name)}.backup`) as [
      string,
      string,
    ];
    await writeAndTrim(cluster);
    expect(await rlog(cluster, 'backup', full)).toMatchObject({ code: 0 });
    await cluster.master.stop();
    flipStreamIndex(cluster.dataDirOf('master'));
    const master = await cluster.start();
    await eventually('the version is refused', async () =>
      expect((await master.get('/streams/old')).json()).toMatchObject({ type: '/problems/lost' }),
    );
    await cluster.ready(master);
    expect((await master.post({ message: 'm', stream: 'old' })).json()).toMatchObject({
      type: '/problems/lost',
      stored: false,
    });
    expect((await master.post({ message: 'm', stream: 'busy' })).json()).toMatchObject({ seq: 7, version: 4 });
    expect((await master.get('/messages')).json()).toMatchObject([4, 5, 6, 7].map((seq) => ({ seq })));
    const loss = expect.stringContaining('lost stream versions and positions of the trimmed entries 1 to 3');
    expect(await master.health()).toMatchObject({ status: 'degraded', losses: [loss] });
    expect(await rlog(cluster, 'doctor')).toMatchObject({ code: 1, out: loss });
    expect(await rlog(cluster, 'backup', increment)).toMatchObject({ code: 1, complaints: loss });
    expect(await rlog(cluster, 'backup', increment, '--since', full)).toMatchObject({ code: 0 });
  }),
);
