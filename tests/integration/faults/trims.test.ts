/** A log that loses its beginning, on real disks: they are freed, and a node that ends before it begins anew. */

import { readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';

const HEADERS = { 'Content-Type': 'application/json' };
/** Enough for three segments. */
const MESSAGES = 150;
const TEXT = 'x'.repeat(1_000_000);
const SMALL_QUEUES = { env: { DEFAULT_W: 'majority', QUEUE_MAX_BYTES: String(16 * 1024 * 1024) } };

function segmentsOf(cluster: RealCluster, id: string): string[] {
  return readdirSync(cluster.dataDirOf(id)).filter((name) => name.endsWith('.log'));
}

async function trim(master: RealNode, before: number): Promise<void> {
  const body = JSON.stringify({ before });
  const answer = await master.ask({ method: 'POST', path: '/log/trim', headers: HEADERS, body });
  expect([answer.status, answer.json()]).toEqual([200, { first: before }]);
}

test(
  'the disks are freed, and a node that has lost its own comes back with a snapshot',
  onCluster(SMALL_QUEUES, async (cluster) => {
    const master = await cluster.start();
    await master.post({ message: 'first', id: 'first' });
    const gone = cluster.node('secondary-2');
    await gone.kill();
    await rm(cluster.dataDirOf(gone.id), { recursive: true });
    for (let at = 0; at < MESSAGES; at += 1) {
      const answer = await master.post({ message: TEXT, id: `id-${at}` });
      expect(answer.status).toBe(201);
    }
    expect(segmentsOf(cluster, 'master').length).toBeGreaterThanOrEqual(3);
    await trim(master, MESSAGES);
    await eventually('both disks are freed', async () => {
      for (const id of ['master', 'secondary-1']) expect(segmentsOf(cluster, id)).toHaveLength(1);
    });
    await master.post({ message: 'beside it', id: 'beside' });
    const back = await cluster.startSecondary(gone.id);
    expect((await master.post({ message: 'beside it', id: 'beside', w: 'all' })).status).toBe(200);
    await back.process.line('that it has a snapshot', ({ event }) => event === 'store.snapshot-installed');
    await eventually('it holds what is kept', async () => {
      expect(await back.health()).toMatchObject({ status: 'ok', first: MESSAGES, applied: MESSAGES + 2 });
    });
    const entries = await cluster.agreed(3, [master, cluster.node('secondary-1'), back]);
    expect(entries.map(({ id }) => id)).toEqual([`id-${MESSAGES - 2}`, `id-${MESSAGES - 1}`, 'beside']);
    await cluster.untilAllVote();
    await master.kill();
    const again = await cluster.startMaster();
    await cluster.ready(again);
    const repeated = await again.post({ message: 'first', id: 'first' });
    expect([repeated.status, repeated.json()]).toEqual([200, { seq: 1, id: 'first', trimmed: true, compared: true }]);
    expect((await again.post({ message: 'other', id: 'first' })).status).toBe(409);
  }),
);

coveredBy('scenario/trims')(
  'a log is trimmed only while no node keeps it in memory: that one could not come back',
  onCluster({}, async (cluster) => {
    const [master] = await Promise.all([
      cluster.startMaster(),
      cluster.startSecondary('secondary-1'),
      cluster.startSecondary('secondary-2', { LOG_STORE: 'memory' }),
    ]);
    await cluster.ready(master);
    await master.post({ message: 'first' });
    const trimmed = () => master.ask({ method: 'POST', path: '/log/trim', headers: HEADERS, body: '{"before":2}' });
    const refused = await trimmed();
    expect([refused.status, refused.json()]).toEqual([409, expect.objectContaining({ nodes: ['secondary-2'] })]);
    await cluster.node('secondary-2').kill();
    await cluster.startSecondary('secondary-2');
    await eventually('it can be trimmed', async () => expect((await trimmed()).status).toBe(200));
  }),
);
