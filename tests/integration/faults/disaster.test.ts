/**
 * Everything is lost: all nodes, their disks, and the broker's data. What is left is a backup, and clients
 * that do not know which of their appends it has.
 */

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { followEvents } from '#tests/support/http/event-stream';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { type Ran, runRlog } from '#tests/support/run-rlog';

const ORDERS = ['order-1', 'order-2', 'order-3', 'order-4'];
/** Acknowledged after the backup. */
const LATE = 'order-5';

let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-disaster-'));
  file = join(folder, 'log.backup');
});
afterEach(() => rmSync(folder, { recursive: true }));

interface Health {
  readonly status: string;
  readonly log: string;
  readonly foreign?: unknown;
}

/** A client's append, as it is sent again and again. */
async function order(node: RealNode, id: string): Promise<readonly [status: number, seq: unknown]> {
  const answer = await node.post({ message: `pay ${id}`, id, w: 'majority' });
  return [answer.status, answer.json().seq];
}

async function rlog(cluster: RealCluster, ...args: readonly string[]): Promise<Ran> {
  const ran = await runRlog(args, { environment: { RLOG_URL: cluster.master.url } });
  expect(ran).toMatchObject({ code: 0 });
  return ran;
}

async function begin(cluster: RealCluster): Promise<{ readonly log: string; readonly token: string }> {
  const master = await cluster.start();
  for (const [at, id] of ORDERS.entries()) expect(await order(master, id)).toEqual([201, at + 1]);
  expect((await master.post({ message: 'without an id', w: 'all' })).status).toBe(201);
  return { log: (await master.health<Health>()).log, token: await lastToken(master) };
}

/** The resume token of the last entry. */
async function lastToken(node: RealNode): Promise<string> {
  const leave = new AbortController();
  let token = '';
  const take = ({ id }: { readonly id: string }) => {
    token = id;
    if (id.startsWith('5-')) leave.abort();
  };
  await followEvents({ url: `${node.url}/messages`, lastEventId: null, signal: leave.signal, take });
  return token;
}

/** The first event that a reader gets who comes back with his token. */
async function firstAfter(node: RealNode, lastEventId: string): Promise<string> {
  const leave = new AbortController();
  const events: string[] = [];
  const take = ({ type, data }: { readonly type: string; readonly data: string }) => {
    events.push(`${type} ${data}`);
    leave.abort();
  };
  await followEvents({ url: `${node.url}/messages`, lastEventId, signal: leave.signal, take });
  return events[0] ?? '';
}

/** @param kept folder of a node that is to survive elsewhere, and the broker with its queues; null: nothing does */
async function loseEverything(cluster: RealCluster, kept: string | null = null): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  if (kept !== null) cpSync(cluster.dataDirOf(kept), join(folder, kept), { recursive: true });
  for (const id of ['master', ...cluster.secondaryIds]) rmSync(cluster.dataDirOf(id), { recursive: true });
  if (kept === null) await cluster.loseBrokerData();
}

async function restore(cluster: RealCluster, ...options: readonly string[]): Promise<string> {
  const { out } = await rlog(cluster, 'restore', file, '--data', cluster.dataDirOf('master'), '--json', ...options);
  return (JSON.parse(out) as { readonly log: string }).log;
}

async function untilStatus(node: RealNode, status: string): Promise<Health> {
  return eventually(`${node.id} is ${status}`, async () => {
    const health = await node.health<Health>();
    expect(health.status).toBe(status);
    return health;
  });
}

describe.each([
  ['a new log', []],
  ['the same log', ['--same-log']],
] as const)('all nodes and the broker are lost, and a backup is restored as %s', (_, options) => {
  const isSame = options.length > 0;

  it(
    'the entries have their seqs, ids and times, and what clients send again is there once',
    onCluster({}, async (cluster) => {
      const { log: former, token } = await begin(cluster);
      const before = await cluster.agreed(5);
      expect((await rlog(cluster, 'backup', file)).out).toContain(`\t5\t${former}\t`);
      expect(await order(cluster.master, LATE)).toEqual([201, 6]);

      await loseEverything(cluster);
      const log = await restore(cluster, ...options);
      expect(log === former).toBe(isSame);
      const named = { LOG_ID: log };
      // A log that has grown by `rlog members add` has no SECONDARIES, so the backup must supply the members.
      const master = await cluster.startMaster({ ...named, SECONDARIES: '' });
      const answers = new Set<unknown>();
      await eventually('the lone master waits for the others', async () => {
        answers.add((await order(master, LATE))[0]);
        expect((await master.health()).status).toBe(isSame ? 'recovering' : 'read-only');
      });
      expect([...answers]).toEqual([503]);
      await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id, named)));
      if (isSame) {
        await untilStatus(master, 'recovering');
        await rlog(cluster, 'members', 'force', cluster.log, '--yes');
      }
      await cluster.ready(master);
      for (const [at, id] of ORDERS.entries()) expect(await order(master, id)).toEqual([200, at + 1]);
      // It was acknowledged after the backup: it is lost, and its client brings it back.
      expect(await order(master, LATE)).toEqual([201, 6]);
      const after = await cluster.agreed(6);
      const plain = (entries: typeof after) => entries.map(({ epoch: _, ...entry }) => entry);
      expect(plain(after.slice(0, 5))).toEqual(plain(before));
      await cluster.untilAllVote();
      expect(await firstAfter(master, token)).toMatch(/^message .*"seq":6/);
      await rlog(cluster, 'verify');
    }),
  );

  coveredBy('scenario/borders')(
    'a node that comes back with the former log is truncated by nobody',
    onCluster({}, async (cluster) => {
      const { log: former } = await begin(cluster);
      await rlog(cluster, 'backup', file);
      for (const id of [LATE, 'order-6']) await order(cluster.master, id);
      await cluster.agreed(7);
      await eventually('secondary-2 will know them to be committed', async () => {
        const found = await inspectStore(nodeFileSystem, cluster.dataDirOf('secondary-2'));
        expect(found?.commit.seq).toBe(7);
      });
      await loseEverything(cluster, 'secondary-2');
      const named = { LOG_ID: await restore(cluster, ...options) };
      const master = await cluster.startMaster(named);
      await cluster.startSecondary('secondary-1', named);
      if (isSame) await rlog(cluster, 'members', 'force', cluster.log, '--yes');
      await cluster.ready(master, ['secondary-1']);
      expect(await order(master, 'another')).toEqual([201, 6]);

      cpSync(join(folder, 'secondary-2'), cluster.dataDirOf('secondary-2'), { recursive: true });
      const survivor = await cluster.startSecondary('secondary-2');
      await untilStatus(survivor, isSame ? 'differs' : 'foreign');
      const held = await survivor.entries(`?log=${former}`);
      expect(held.map(({ id }) => id).slice(5)).toEqual([LATE, 'order-6']);
      expect((await survivor.get('/backup')).status).toBe(503);
      expect(await order(master, 'one-more')).toEqual([201, 7]);
    }),
  );
});

coveredBy('unit/shared/storage/backup/trimmed.system')(
  'where any node may lead, any of them can get the folder',
  onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
    await begin(cluster);
    await rlog(cluster, 'backup', file);
    await loseEverything(cluster);
    const directory = cluster.dataDirOf('secondary-1');
    const { out } = await rlog(cluster, 'restore', file, '--data', directory, '--node', 'secondary-1', '--json');
    const named = { LOG_ID: (JSON.parse(out) as { readonly log: string }).log };
    await Promise.all([
      cluster.startMaster(named),
      ...cluster.secondaryIds.map((id) => cluster.startSecondary(id, named)),
    ]);
    // Another one may lead first: it fetches the log before.
    const leader = await eventually('a node leads', async () => {
      const health = await Promise.all(cluster.nodes.map((node) => node.health<{ role: string; status: string }>()));
      const at = health.findIndex(({ role, status }) => role === 'master' && ['ok', 'degraded'].includes(status));
      if (at < 0) throw new Error(JSON.stringify(health));
      return cluster.nodes[at] as RealNode;
    });
    expect(await order(leader, 'order-1')).toEqual([200, 1]);
    expect(await order(leader, 'new')).toEqual([201, 6]);
    await cluster.agreed(6);
  }),
);
