/** The procedures of docs/operations/recovery.md for an entry with few intact copies or none, on real nodes. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { flipEntry } from '#tests/support/real/flip-bits';
import { buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const NODES = ['master', 'secondary-1', 'secondary-2'];
const LONG = { withinMs: 45_000 };
/** A force listens for UNHEALTHY_AFTER_MS, and a sole node has nobody to hear. */
const SOLE = { secondaries: [], env: { HEARTBEAT_INTERVAL_MS: '100' } };

const rlog = (nodes: readonly RealNode[], ...args: string[]) =>
  runRlog([...args, '--url', nodes.map(({ url }) => url).join()], {});
const start = (cluster: RealCluster, id: string) =>
  id === 'master' ? cluster.startMaster() : cluster.startSecondary(id);
const saved = (cluster: RealCluster, id: string, name: string) =>
  JSON.parse(readFileSync(join(cluster.dataDirOf(id), name), 'utf8').split('\n')[0] ?? '');
const seqsIn = (lines: string) =>
  lines
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).seq);
const allBut = (lost: number) => Array.from({ length: 400 }, (_, at) => at + 1).filter((seq) => seq !== lost);
const inspected = async (cluster: RealCluster, id: string) =>
  (await runRlog(['inspect', cluster.dataDirOf(id), '--entries'], {})).out;

/** In atomic appends of 50, until these nodes have saved their commit. */
async function fill(cluster: RealCluster, ids: readonly string[], [first, last] = [1, 400]): Promise<void> {
  const headers = { 'Content-Type': 'application/x-ndjson' };
  for (let seq = first; seq <= last; seq += 50) {
    const entryAt = (_: unknown, at: number) =>
      JSON.stringify({ id: `id-${seq + at}`, stream: `s-${at % 5}`, message: `<${seq + at}>` });
    const body = Array.from({ length: 50 }, entryAt).join('\n');
    expect(
      (await cluster.master.ask({ method: 'POST', path: `/messages?w=${ids.length}`, headers, body })).status,
    ).toBe(201);
  }
  await eventually('the commit is saved', async () => {
    for (const id of ids) expect(saved(cluster, id, 'promise.json').commit).toBeGreaterThan(last);
  });
}

/** Zeroes the 4 KiB around this entry. */
function loseSector(cluster: RealCluster, id: string, seq: number): void {
  const path = join(cluster.dataDirOf(id), '0000000000000001.log');
  const bytes = readFileSync(path);
  const at = 4096 * Math.floor(bytes.indexOf(`<${seq}>`) / 4096);
  writeFileSync(path, bytes.fill(0, at, at + 4096));
}

async function crashed(cluster: RealCluster, ids = NODES): Promise<void> {
  await cluster.start();
  await cluster.untilAllVote();
  await fill(cluster, ids);
  await Promise.all(cluster.nodes.map((node) => node.kill()));
}

it(
  'a sole node serves all but a damaged entry; a force sets aside its atomic append, and an import brings the rest back',
  onCluster(SOLE, async (cluster) => {
    await crashed(cluster, ['master']);
    flipEntry(cluster.dataDirOf('master'), 350);
    const master = await cluster.start();
    for (const [seq, status] of [
      [349, 200],
      [350, 503],
      [351, 200],
    ])
      expect((await master.get(`/messages/${seq}`)).status).toBe(status);
    expect((await master.post({ message: 'm', id: 'id-350' })).status).toBe(503);
    expect((await runRlog(['inspect', cluster.dataDirOf('master')], {})).out).toContain('seq 350');
    expect((await rlog([master], 'force', '--dry-run')).out).toContain('gives up entries 301 to 400');
    expect(await rlog([master], 'force', cluster.log, '--yes')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/1 to 300.*lost entries 301 to 400/),
    });
    const file = `${cluster.dataDirOf('master')}.ndjson`;
    writeFileSync(file, await inspected(cluster, 'master'));
    expect(seqsIn(readFileSync(file, 'utf8'))).toEqual(allBut(350));
    expect(await rlog([master], 'import', file, '--allow-partial', '--renumber', '--drop-positions')).toMatchObject({
      code: 0,
      complaints: expect.stringContaining('lacks entry 350'),
    });
    expect((await master.get('/messages/399')).json()).toMatchObject({ id: 'id-400' });
  }),
);

it(
  'a backup that has the damaged entry, and an increment from the damaged node, restore every entry',
  onCluster(SOLE, async (cluster) => {
    const dataDir = cluster.dataDirOf('master');
    const [full, rest] = [`${dataDir}.full`, `${dataDir}.rest`];
    await cluster.start();
    await fill(cluster, ['master'], [1, 200]);
    expect(await rlog([cluster.master], 'backup', full)).toMatchObject({ code: 0 });
    await fill(cluster, ['master'], [201, 400]);
    await cluster.master.kill();
    flipEntry(dataDir, 199);
    expect(await rlog([await cluster.start()], 'backup', rest, '--since', full)).toMatchObject({ code: 0 });
    expect(await runRlog(['restore', full, rest, '--data', cluster.dataDirOf('new')], {})).toMatchObject({ code: 0 });
    expect(seqsIn(await inspected(cluster, 'new'))).toEqual(allBut(0));
  }),
);

it(
  'a force that would truncate the first configuration is refused, and names a trim and an import that help',
  onCluster(SOLE, async (cluster) => {
    await cluster.start();
    await fill(cluster, ['master']);
    await cluster.master.stop();
    const master = await cluster.start();
    loseSector(cluster, 'master', 1);
    expect((await master.get('/messages/1')).status).toBe(503);
    const { code, complaints } = await rlog([master], 'force', cluster.log, '--yes');
    expect([code, complaints]).toEqual([1, expect.stringContaining('rlog trim')]);
    expect(complaints).toContain('import the output of rlog inspect --entries into a new log');
    const file = `${cluster.dataDirOf('master')}.ndjson`;
    writeFileSync(file, await inspected(cluster, 'master'));
    await onCluster(SOLE, async (other) => {
      const target = await other.start();
      // The first streams have lost their beginning, so the import asks for an option of its own.
      const { complaints: advice } = await rlog([target], 'import', file);
      const [, command = ''] = /run: rlog (.*)\n$/.exec(advice) ?? [];
      expect(await runRlog(command.split(' '), {})).toMatchObject({ code: 0 });
      expect(await target.health()).toMatchObject({ head: seqsIn(readFileSync(file, 'utf8')).length });
    })();
    const [, before = ''] = /rlog trim (\d+)/.exec(complaints) ?? [];
    expect(await rlog([master], 'trim', before, '--yes')).toMatchObject({ code: 0 });
    expect((await master.post({ message: 'm', id: 'new' })).json()).toMatchObject({ seq: 401 });
  }),
);

it(
  'a force names the trim that it truncates, and the trimmed entries stay deleted after a restart',
  onCluster(SOLE, async (cluster) => {
    await cluster.start();
    await fill(cluster, ['master']);
    expect(await rlog([cluster.master], 'trim', '11', '--yes')).toMatchObject({ code: 0 });
    await cluster.master.kill();
    flipEntry(cluster.dataDirOf('master'), 350);
    expect(await rlog([await cluster.start()], 'force', cluster.log, '--yes')).toMatchObject({
      code: 0,
      complaints: expect.stringContaining('undoes the trim before entry 11'),
    });
    await cluster.master.stop();
    expect(await (await cluster.start()).health()).toMatchObject({ first: 11, head: 300 });
  }),
);

it(
  'a plan offers no truncation for an entry that the disk reads again',
  onCluster(SOLE, async (cluster) => {
    await crashed(cluster, ['master']);
    const path = join(cluster.dataDirOf('master'), '0000000000000001.log');
    const intact = readFileSync(path);
    flipEntry(cluster.dataDirOf('master'), 350);
    const master = await cluster.start();
    expect((await master.get('/messages/350')).status).toBe(503);
    writeFileSync(path, intact.subarray(0, intact.indexOf('<351>')), { flag: 'r+' });
    expect((await rlog([master], 'force', '--dry-run')).out).toContain('nothing to force');
    expect((await master.get('/messages/350')).status).toBe(200);
  }),
);

needing('POSIX signals')(
  'where holes differ in size, the merged entries of all nodes lack only the one without a copy',
  onCluster({}, async (cluster) => {
    await crashed(cluster);
    loseSector(cluster, 'master', 310);
    for (const id of cluster.secondaryIds) flipEntry(cluster.dataDirOf(id), 310);
    const nodes = await Promise.all(NODES.map((id) => start(cluster, id)));
    expect(await rlog(nodes, 'force', cluster.log, '--yes')).toMatchObject({ code: 0 });
    const cwd = `${cluster.dataDirOf('master')}.saved`;
    mkdirSync(cwd);
    for (const id of NODES) writeFileSync(join(cwd, `${id}.entries`), await inspected(cluster, id));
    const manual = readFileSync(join(__dirname, '../../../docs/operations/recovery.md'), 'utf8');
    const [merge = ''] = /sort -u .* > saved.ndjson/.exec(manual) ?? [];
    const file = join(cwd, 'saved.ndjson');
    execFileSync('sh', ['-c', merge.replace('first=1', 'first=305')], { cwd });
    expect(seqsIn(readFileSync(file, 'utf8'))).toEqual(allBut(310).slice(304));
    execFileSync('sh', ['-c', merge], { cwd });
    const imported = await rlog(nodes, 'import', file, '--allow-partial', '--renumber', '--drop-positions');
    expect(imported).toMatchObject({ code: 0 });
    expect((await cluster.agreed(399)).map(({ id }) => id)).toEqual(allBut(310).map((seq) => `id-${seq}`));
  }),
);

it(
  'a force finds the last of three promotable nodes among the URLs of all',
  onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
    await cluster.start();
    await fill(cluster, NODES);
    await Promise.all(['master', 'secondary-2'].map((id) => cluster.node(id).kill()));
    const forced = await rlog(cluster.nodes, 'force', cluster.log, '--yes');
    expect(forced).toMatchObject({ code: 0, out: expect.stringContaining('1 to 400 of secondary-1') });
  }),
);

describe.each([...beyondCiSample(['fixed roles', {}]), ['promotable nodes', { PROMOTABLE: 'true' }]])(
  'with %s',
  (_, env) => {
    async function expectForced(
      cluster: RealCluster,
      holders: readonly string[],
      asked = cluster.nodes,
    ): Promise<void> {
      expect(await rlog(asked, 'force', cluster.log, '--yes')).toMatchObject({
        code: 0,
        complaints: expect.stringContaining('gives up entries 251 to 400'),
        out: expect.stringContaining('1 to 250'),
      });
      for (const id of holders) expect(seqsIn(await inspected(cluster, id))).toEqual(allBut(300));
      expect(await rlog(cluster.nodes, 'append', 'after', '--w', 'all')).toMatchObject({ code: 0 });
      await cluster.agreed(251);
    }

    it(
      'an entry that is damaged on every node leaves a master, and one force at any node makes the log writable',
      onCluster({ env }, async (cluster) => {
        await crashed(cluster);
        for (const id of NODES) flipEntry(cluster.dataDirOf(id), 300);
        const nodes = await Promise.all(NODES.map((id) => start(cluster, id)));
        const isDegraded = async () => {
          for (const node of nodes) expect(await node.health()).toMatchObject({ status: 'degraded', head: 400 });
        };
        await eventually('every node names the hole', isDegraded, LONG);
        await expectForced(cluster, NODES, [cluster.node('secondary-1')]);
      }),
    );

    it(
      'a force continues from the only surviving disk, which has a damaged entry',
      onCluster({ env }, async (cluster) => {
        await crashed(cluster);
        for (const id of ['master', 'secondary-2']) rmSync(cluster.dataDirOf(id), { recursive: true });
        flipEntry(cluster.dataDirOf('secondary-1'), 300);
        await Promise.all(NODES.map((id) => start(cluster, id)));
        await expectForced(cluster, ['secondary-1']);
      }),
    );
  },
);

it(
  'after three of five nodes are lost, a force uses the copy of a lagging survivor, and names the next commands',
  onCluster({ secondaries: ['s1', 's2', 's3', 's4'] }, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    await fill(cluster, ['master', 's4'], [1, 200]);
    await cluster.node('s4').stop();
    await fill(cluster, ['master'], [201, 400]);
    const dead = cluster.node('s1');
    for (const id of ['master', 's1', 's2', 's3']) await cluster.node(id).kill();
    flipEntry(cluster.dataDirOf('master'), 100);
    const [master] = await Promise.all([cluster.startMaster(), cluster.startSecondary('s4')]);
    const { code, out } = await rlog([master], 'force', cluster.log, '--yes');
    expect([code, out]).toEqual([0, expect.stringContaining('1 to 400')]);
    const commands = [...out.matchAll(/"rlog (.*?)"/g)].map(([, command = '']) => command.split(' '));
    expect(commands.map((command) => command.at(-1))).toEqual(['s1', 's2', 's3']);
    for (const command of commands) expect(await rlog([master, dead], ...command, '--yes')).toMatchObject({ code: 0 });
    expect((await master.post({ message: 'after', id: 'after', w: 'all' })).json()).toMatchObject({ seq: 401 });
  }),
);

needing('the full Git history')('a force keeps the atomic append that 0.5.0 has truncated', () => {
  let dist: string | null = buildNodesOf('f943f7ec');
  return onCluster({ ...SOLE, distOf: () => dist }, async (cluster) => {
    await crashed(cluster, ['master']);
    flipEntry(cluster.dataDirOf('master'), 350);
    await (await cluster.startMaster()).stop();
    dist = null;
    expect(await rlog([await cluster.startMaster()], 'force', cluster.log, '--yes')).toMatchObject({ code: 0 });
    await cluster.master.stop();
    expect(seqsIn(await inspected(cluster, 'master'))).toEqual(allBut(350));
    expect((await (await cluster.start()).post({ message: 'm', stream: 's-0' })).json()).toMatchObject({
      seq: 301,
      version: 61,
    });
  })();
});
