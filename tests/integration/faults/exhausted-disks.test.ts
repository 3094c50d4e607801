/** A trim on full disks, together with restarts, snapshots, the committed stream and other programs. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';

const MIB = 1024 * 1024;
const SECONDARIES = ['secondary-1', 'secondary-2'];
const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of full disks are skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;
afterEach(() => SmallDisk.unmountAll());

function mount(cluster: RealCluster, id: string, mib: number, freeBytesMin: number) {
  const disk = SmallDisk.mount(`${cluster.dataDirOf(id)}-small`, mib * MIB);
  return { disk, env: { DATA_DIR: disk.dataDir, DISK_FREE_MIN: String(freeBytesMin) } };
}

async function start(cluster: RealCluster, envs: Record<string, Record<string, string>>): Promise<RealNode> {
  const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id, envs[id]));
  await Promise.all([cluster.startMaster(envs.master), ...secondaries]);
  await cluster.ready(cluster.master);
  await cluster.untilAllVote();
  return cluster.master;
}

async function bulk(node: RealNode, query: string, lines: readonly object[]): Promise<void> {
  const body = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const headers = { 'Content-Type': 'application/x-ndjson' };
  expect((await node.ask({ method: 'POST', path: `/messages?${query}`, headers, body })).status).toBeLessThan(300);
}

const large = (count: number) => Array.from({ length: count }, () => ({ message: 'x'.repeat(100_000) }));

async function appendIds(node: RealNode, w: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 10_000) {
    const lines = Array.from({ length: 10_000 }, (_, at) => ({ message: 'm', id: `id-${from + at}` }));
    await bulk(node, `w=${w}`, lines);
  }
}

async function trim(node: RealNode, request: { before: number; purge?: true }): Promise<string> {
  const [headers, body] = [{ 'Content-Type': 'application/json' }, JSON.stringify(request)];
  const { status, text } = await node.ask({ method: 'POST', path: '/log/trim', headers, body, withinMs: 25_000 });
  return `${status} ${text}`;
}

async function untilFull(master: RealNode, full: readonly string[]): Promise<void> {
  await eventually('the full disks are named', async () => expect(await master.health()).toMatchObject({ full }));
}

async function untilWritable(node: RealNode, w: string): Promise<void> {
  const append = { message: 'again', id: 'again', w, timeoutMs: 1_000 };
  await eventually('an append succeeds', async () => expect((await node.post(append)).status).toBeLessThan(300));
}

onSmallDisk(
  'with COMMITTED_STREAM, a restarted master trims for its full secondaries',
  onCluster({ env: { COMMITTED_STREAM: 'true' } }, async (cluster) => {
    const master = await start(
      cluster,
      Object.fromEntries(SECONDARIES.map((id) => [id, mount(cluster, id, 16, MIB).env])),
    );
    await bulk(master, 'w=all', large(100));
    await bulk(master, 'w=1', large(60));
    await untilFull(master, SECONDARIES);
    await master.kill();
    const again = await cluster.startMaster();
    await eventually('it trims', async () => expect(await trim(again, { before: 95 })).toMatch(/^200/));
    await untilWritable(again, 'all');
  }),
);

onSmallDisk(
  'a trim works after another program has gone on writing to the full disk',
  onCluster({ secondaries: [] }, async (cluster) => {
    const { disk, env } = mount(cluster, 'master', 32, 4 * MIB);
    const master = await start(cluster, { master: env });
    await bulk(master, 'w=all', large(150));
    disk.fill();
    await untilFull(master, ['master']);
    disk.fill();
    expect(await trim(master, { before: 151 })).toMatch(/^200/);
    await untilWritable(master, 'all');
  }),
);

onSmallDisk(
  'a member that returns with a full disk drops its entries before it takes a snapshot',
  onCluster({}, async (cluster) => {
    const { disk, env } = mount(cluster, 'secondary-2', 48, 4 * MIB);
    const master = await start(cluster, { 'secondary-2': env });
    await appendIds(master, 'all', 120_000);
    await cluster.node('secondary-2').stop();
    disk.fill();
    await bulk(master, 'w=2', large(5));
    expect(await trim(master, { before: 120_004, purge: true })).toMatch(/^504/);
    await cluster.startSecondary('secondary-2', env);
    await untilWritable(master, 'all');
    expect(await trim(master, { before: 120_004, purge: true })).toMatch(/^200/);
  }),
);

// 703 entries fill a segment. A purge splits the rest of its segment into a file for every 4 MiB.
for (const [where, bulks, before] of [
  ['near the end of the log', 8, 790],
  ...beyondCiSample(['near the start of a full segment', 15, 710]),
] as const)
  onSmallDisk(
    `a disk without free inodes is named, and a purge ${where} works there`,
    onCluster({ secondaries: [] }, async (cluster) => {
      const { disk, env } = mount(cluster, 'master', 192, 4 * MIB);
      const mountPoint = dirname(disk.dataDir);
      execFileSync('mount', ['-o', 'remount,nr_inodes=100', mountPoint]);
      const master = await start(cluster, { master: env });
      for (let at = 0; at < bulks; at += 1) await bulk(master, 'w=all', large(100));
      // Each time: a temporary file of the master frees an inode when it is renamed.
      await eventually('the full disk is named', async () => {
        expect(() => {
          for (let at = 0; ; at += 1) writeFileSync(join(mountPoint, `other-${at}`), '');
        }).toThrow('ENOSPC');
        expect(await master.health()).toMatchObject({ full: ['master'] });
      });
      expect(await trim(master, { before, purge: true })).toMatch(/^200/);
      expect(await master.entries()).toHaveLength(bulks * 100 - before + 1);
    }),
  );

coveredBy('unit/shared/storage/disk/snapshots/snapshot.system', onSmallDisk)(
  'a trim frees a full master whose only live member needs a snapshot',
  onCluster({}, async (cluster) => {
    const { disk, env } = mount(cluster, 'master', 40, 4 * MIB);
    const master = await start(cluster, { master: env });
    await cluster.node('secondary-2').stop();
    await appendIds(master, '2', 120_000);
    await bulk(master, 'w=2', large(100));
    await trim(master, { before: 120_001, purge: true });
    await cluster.node('secondary-1').kill();
    await cluster.onBroker((channel) => channel.purgeQueue(cluster.topology.entriesQueue('secondary-2')));
    disk.fill();
    await cluster.startSecondary('secondary-2');
    await cluster.untilStatus('secondary-2', 'Healthy');
    expect(await trim(master, { before: 120_100 })).toMatch(/^200/);
    await untilWritable(master, 'majority');
  }),
);
