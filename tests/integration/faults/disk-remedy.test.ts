/** Real disks that fill, and real folders that must lose the bytes of purged and expired entries. */

import { readFileSync } from 'node:fs';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { amidCrowd, FEW_READERS } from '#tests/support/http/crowd';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';
import { runRlog } from '#tests/support/run-rlog';

const MIB = 1024 * 1024;
const NODES = ['master', 'secondary-1', 'secondary-2'];
const SECONDARIES = NODES.slice(1);
const PHONE = '+1 555 0100';

const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of full disks are skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;

afterEach(() => SmallDisk.unmountAll());

const rlog = (cluster: RealCluster, ...args: string[]) => runRlog([...args, '--url', cluster.master.url], {});

/** Starts the cluster with these nodes on disks of 16 MiB. */
async function startSmall(cluster: RealCluster, small: readonly string[], freeBytesMin: number) {
  const disks = new Map(small.map((id) => [id, SmallDisk.mount(`${cluster.dataDirOf(id)}-small`, 16 * MIB)]));
  const env = (id: string) => {
    const disk = disks.get(id);
    return disk === undefined ? {} : { DATA_DIR: disk.dataDir, DISK_FREE_MIN: String(freeBytesMin) };
  };
  await Promise.all([
    cluster.startMaster(env('master')),
    ...SECONDARIES.map((id) => cluster.startSecondary(id, env(id))),
  ]);
  await cluster.ready(cluster.master);
  await cluster.untilAllVote();
  return { disks, env };
}

/** Appends 24 MB with w=1, or until the master refuses. */
async function flood({ master }: RealCluster): Promise<void> {
  for (let at = 0; at < 240; at += 1) {
    const { status } = await master.post({ message: 'x'.repeat(100_000), id: `flood-${at}`, w: 1 });
    if (status !== 201) return expect(status).toBe(503);
  }
  return undefined;
}

async function untilFull({ master }: RealCluster, full: readonly string[]): Promise<void> {
  await eventually('the master names the full disks', async () => {
    expect(await master.health()).toMatchObject({ full, status: expect.not.stringMatching(/^ok$/) });
  });
}

async function untilWritable(cluster: RealCluster): Promise<void> {
  const append = { message: 'again', id: 'again', w: 'all', timeoutMs: 1_000 };
  await eventually(
    'an append reaches all nodes',
    async () => expect((await cluster.master.post(append)).status).toBeLessThan(300),
    { withinMs: 60_000 },
  );
}

/** The nodes whose folders have this text in some file. */
function holdersOf(cluster: RealCluster, text: string): string[] {
  return NODES.filter((id) => filesWith(cluster.dataDirOf(id), text).length > 0);
}

onSmallDisk.each([
  ['both secondaries', SECONDARIES, 4 * MIB],
  ...beyondCiSample(
    ['one secondary', ['secondary-2'], 4 * MIB],
    ['all nodes', NODES, 4 * MIB],
    ['both secondaries, with DISK_FREE_MIN=0', SECONDARIES, 0],
  ),
])('a trim frees the full disks of %s, and appends resume', (_, small, freeBytesMin) =>
  onCluster({ env: FEW_READERS }, async (cluster) => {
    await startSmall(cluster, small, freeBytesMin);
    await flood(cluster);
    // Of equal disks the master's fills first, and the others may stay just above their minimum.
    await untilFull(cluster, small === NODES ? expect.arrayContaining(['master']) : small);
    if (small !== NODES) expect(await cluster.node('secondary-2').health()).toMatchObject({ status: 'full' });
    const doctor = await rlog(cluster, 'doctor');
    expect([doctor.code, doctor.out]).toEqual([1, expect.stringMatching(`${small[0]} has .*refuses appends`)]);
    const { commit, head } = await cluster.master.health();
    await amidCrowd(cluster.master, { seq: head }, async () => {
      expect((await cluster.master.get('/messages?holds=1::flood-0&limit=1')).status).toBe(200);
      expect(await rlog(cluster, 'trim', String(commit - 10), '--yes')).toMatchObject({ code: 0 });
    });
    await untilWritable(cluster);
    const entries = (await cluster.agreed()).filter(({ id }) => id !== 'crowd');
    expect(entries.at(-1)).toMatchObject({ id: 'again' });
  })(),
);

onSmallDisk(
  'a trim works on disks that another program has filled to the last byte',
  onCluster({}, async (cluster) => {
    const { disks } = await startSmall(cluster, NODES, 0);
    for (let at = 0; at < 80; at += 1) await cluster.master.post({ message: 'x'.repeat(100_000), id: `id-${at}` });
    for (const disk of disks.values()) disk.fill();
    await untilFull(cluster, NODES);
    expect(await rlog(cluster, 'trim', '50', '--yes')).toMatchObject({ code: 0 });
    await untilWritable(cluster);
    await cluster.agreed(32);
  }),
);

onSmallDisk(
  'a master that is restarted with RETENTION_BYTES frees its full secondaries',
  onCluster({}, async (cluster) => {
    await startSmall(cluster, SECONDARIES, MIB);
    await flood(cluster);
    await untilFull(cluster, SECONDARIES);
    await cluster.master.stop();
    await cluster.startMaster({ RETENTION_BYTES: String(2 * MIB) });
    await untilWritable(cluster);
  }),
);

test(
  'a purge removes the bytes from every folder and from later backups, and names a member that is down',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const secret = { message: PHONE, id: 'secret', stream: 'person-1' };
    await master.post(secret);
    await master.post({ message: 'kept', id: 'kept', stream: 'person-1' });
    await cluster.untilAllVote();
    expect((await rlog(cluster, 'trim', '2', '--yes')).complaints).toContain('stay on the disks for a while');
    expect(holdersOf(cluster, PHONE)).toEqual(NODES);

    await cluster.node('secondary-2').stop();
    const partial = await rlog(cluster, 'trim', '2', '--purge', '--yes');
    expect([partial.code, partial.complaints]).toEqual([3, expect.stringContaining('not confirmed by secondary-2')]);
    expect(holdersOf(cluster, PHONE)).toEqual(['secondary-2']);
    expect(await master.health()).toMatchObject({ unpurged: ['secondary-2'] });
    await cluster.startSecondary('secondary-2');
    await eventually('it purges by itself', () => expect(holdersOf(cluster, PHONE)).toEqual([]));
    expect(await rlog(cluster, 'trim', '2', '--purge', '--yes')).toMatchObject({ code: 0 });

    const backup = `${cluster.dataDirOf('master')}.backup`;
    expect(await rlog(cluster, 'backup', backup)).toMatchObject({ code: 0 });
    expect([PHONE, '"kept"'].map((text) => readFileSync(backup).includes(text))).toEqual([false, true]);
    await master.kill();
    const again = await cluster.startMaster();
    await cluster.ready(again);
    expect((await again.post(secret)).json()).toEqual({ seq: 1, id: 'secret', trimmed: true, compared: true });
    expect((await again.post({ message: 'next', stream: 'person-1' })).json()).toMatchObject({ seq: 3, version: 3 });
    await cluster.agreed(2);
  }),
);

test(
  'RETENTION_AGE expires the only entry of a quiet log, and its bytes leave the disks',
  onCluster({ env: { RETENTION_AGE: '5s' } }, async (cluster) => {
    const master = await cluster.start();
    await master.post({ message: PHONE });
    await eventually(
      'no node serves or holds it',
      async () => {
        for (const node of cluster.nodes) expect((await node.get('/messages/1')).status).toBe(410);
        expect(holdersOf(cluster, PHONE)).toEqual([]);
      },
      { withinMs: 90_000 },
    );
    await master.kill();
    const again = await cluster.startMaster();
    await cluster.ready(again);
    expect((await again.post({ message: 'next' })).json()).toMatchObject({ seq: 2 });
  }),
);
