/**
 * A log that has lost its beginning on every disk is backed up, lost, and brought back.
 *
 * In CI, tests/unit/shared/storage/backup/trimmed.system.test.ts restores such a log, and
 * trimmed-bookkeeping.test.ts starts nodes on one.
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeEnd } from '#storage/backup/format';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { type Ran, runRlog } from '#tests/support/run-rlog';

/** Enough for three segments. */
const MESSAGES = 150;
const TEXT = 'x'.repeat(1_000_000);
const SETTINGS = {
  secondaries: ['secondary-1'],
  env: { DEFAULT_W: 'all', QUEUE_MAX_BYTES: String(16 * 1024 * 1024) },
};

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-trimmed-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const rlog = (node: RealNode, ...args: readonly string[]): Promise<Ran> =>
  runRlog(args, { environment: { RLOG_URL: node.url } });

const segmentsOf = (cluster: RealCluster, id: string) =>
  readdirSync(cluster.dataDirOf(id)).filter((name) => name.endsWith('.log')).length;

async function loseEverything(cluster: RealCluster): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  for (const id of ['master', 'secondary-1']) rmSync(cluster.dataDirOf(id), { recursive: true });
  await cluster.loseBrokerData();
}

/** @param given The id that the master gave to entry 2. */
async function expectRestored(cluster: RealCluster, file: string, given: unknown, options: readonly string[]) {
  await loseEverything(cluster);
  const { out } = await runRlog(['restore', file, '--data', cluster.dataDirOf('master'), '--json', ...options], {});
  const restored = JSON.parse(out);
  expect(restored).toMatchObject({ first: MESSAGES - 1, last: MESSAGES, formerMembers: cluster.secondaryIds });
  const named = { LOG_ID: restored.log };
  const master = await cluster.startMaster(named);
  const secondary = await cluster.startSecondary('secondary-1', named);
  if (options.length > 0)
    expect(await rlog(master, 'members', 'force', cluster.log, '--yes')).toMatchObject({ code: 0 });
  await secondary.process.line('that it has a snapshot', ({ event }) => event === 'store.snapshot-installed');
  await cluster.ready(master);
  await cluster.agreed(2, [master, secondary]);

  const repeated = async (line: { readonly message: string; readonly id: unknown }) => {
    const answer = await master.post(line);
    return [answer.status, answer.json()];
  };
  expect(await repeated({ message: 'first', id: 'first' })).toEqual([
    200,
    { seq: 1, id: 'first', trimmed: true, compared: true },
  ]);
  expect(await repeated({ message: 'without an id', id: given })).toEqual([
    200,
    { seq: 2, id: given, trimmed: true, compared: false },
  ]);
  expect((await repeated({ message: 'another', id: 'first' }))[0]).toBe(409);
  const next = await master.post({ message: 'next', w: 'all' });
  expect([next.status, next.json().seq]).toEqual([201, MESSAGES + 1]);
}

test(
  'a trimmed log keeps its first seq and trimmed ids when restored as a new log and as the same log',
  onCluster(SETTINGS, async (cluster) => {
    const before = await cluster.start();
    await before.post({ message: 'first', id: 'first' });
    const { id: given } = (await before.post({ message: 'without an id' })).json();
    const early = join(folder, 'early.backup');
    expect(await rlog(before, 'backup', early)).toMatchObject({ code: 0 });
    for (let at = 3; at <= MESSAGES; at += 1) expect((await before.post({ message: TEXT })).status).toBe(201);
    const copied = await fetch(`${before.url}/backup`);
    const headers = { 'Content-Type': 'application/json' };
    const body = JSON.stringify({ before: MESSAGES - 1 });
    expect((await before.ask({ method: 'POST', path: '/log/trim', headers, body })).status).toBe(200);
    const untilFreed = (id: string) =>
      eventually(`the disk of ${id} is freed`, () => expect(segmentsOf(cluster, id)).toBe(1));
    await untilFreed('secondary-1');
    expect(segmentsOf(cluster, 'master')).toBeGreaterThan(1);
    expect(decodeEnd(Buffer.from(await copied.arrayBuffer()))?.end).toMatchObject({ entries: MESSAGES });
    await untilFreed('master');

    const file = join(folder, 'log.backup');
    expect(await rlog(before, 'backup', file)).toMatchObject({ code: 0, complaints: '' });
    expect(await rlog(before, 'verify', file)).toMatchObject({ code: 0 });
    const late = await rlog(before, 'backup', join(folder, 'late.backup'), '--since', early);
    expect(late).toMatchObject({ code: 1, complaints: expect.stringContaining('trimmed beyond the position') });
    expect(await rlog(before, 'export')).toMatchObject({
      code: 0,
      complaints: `The log was trimmed: the export begins with entry ${MESSAGES - 1}.\n`,
    });

    await expectRestored(cluster, file, given, []);
    await expectRestored(cluster, file, given, ['--same-log']);
  }),
);
