/** A start at a time, on real nodes whose wall clocks are set back. */

import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/index';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const MINUTE_MS = 60_000;
const FOLDER = mkdtempSync(join(tmpdir(), 'rlog-clocks-'));
const SHIFT_FILE = join(FOLDER, 'shift');
const BACKUP = join(FOLDER, 'backup');
const SHIFTED = {
  CLOCK_SHIFT: SHIFT_FILE,
  NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, '../../support/real/shifted-clock.js'))}`,
};
const ALONE = { secondaries: [], env: { ...SHIFTED, APPEND_QUEUE: 'true' } };

beforeEach(() => {
  shiftClocks(0);
  rmSync(BACKUP, { force: true });
});
afterAll(() => rmSync(FOLDER, { recursive: true }));

function shiftClocks(ms: number): void {
  writeFileSync(`${SHIFT_FILE}.new`, String(ms));
  renameSync(`${SHIFT_FILE}.new`, SHIFT_FILE);
}

const clientOf = ({ nodes }: RealCluster) => new RlogClient({ urls: nodes.map(({ url }) => url) });

async function rlog({ nodes }: RealCluster, ...args: string[]): Promise<string> {
  const ran = await runRlog(args, { environment: { RLOG_URL: nodes.map(({ url }) => url).join() } });
  expect(ran).toEqual({ ...ran, code: 0 });
  return ran.out;
}

async function write(cluster: RealCluster, count: number): Promise<void> {
  const log = clientOf(cluster);
  await Promise.all(Array.from({ length: count }, () => log.append('order', { stream: 'orders', w: 'majority' })));
}

/** Appends 400 entries, lets `disturb` act, and appends 600 more. Every start at the first `ts` gets all. */
async function expectNoneMissed(cluster: RealCluster, disturb: () => Promise<unknown>): Promise<void> {
  await write(cluster, 400);
  await disturb();
  await write(cluster, 600);
  const log = clientOf(cluster);
  const entries = await all(log.read({ linearizable: true }));
  const ts = entries[0]?.ts ?? '';
  expect((await all(log.read({ fromTime: new Date(ts), linearizable: true }))).length).toBe(entries.length);
  const consumed = async (): Promise<number> => {
    let count = 0;
    const consumer = log.consume('mailer', { stream: 'orders', startAt: new Date(ts) }, (batch) => {
      count += batch.length;
    });
    await consumer.caughtUp();
    await consumer.stop();
    return count;
  };
  expect(await consumed()).toBe(1_000);
  await rlog(cluster, 'consumer', 'rewind', 'mailer', '--yes', '--to-time', ts);
  expect(await consumed()).toBe(1_000);
  const stamps = (await all(log.read({ linearizable: true }))).map((entry) => entry.ts);
  expect(stamps).toEqual(stamps.toSorted());
}

it(
  "no entry is missed after the master's clock is set back a minute",
  onCluster(ALONE, async (cluster) => {
    const master = await cluster.start();
    await expectNoneMissed(cluster, async () => {
      shiftClocks(-MINUTE_MS);
      await cluster.onBroker(async (channel) => {
        const queue = cluster.topology.appendsQueue;
        await eventually('the queue of appends exists', async () => expect(await cluster.hasQueue(queue)).toBe(true));
        channel.sendToQueue(queue, Buffer.from('queued'), { messageId: 'queued' });
        await eventually('it is appended', async () => expect(await master.messages()).toContain('queued'));
      });
    });
    await master.process.line('that it repeats a timestamp', ({ event }) => event === 'clock.behind');
    expect(await master.health()).toMatchObject({ status: 'ok' });
  }),
);

it.each(['failover', ...beyondCiSample('transfer')])(
  'no entry is missed after a %s to a node whose clock is behind',
  (change) =>
    onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
      // Both successors are behind, because a master would correct a single late clock by the median.
      shiftClocks(-10 * MINUTE_MS);
      const master = await cluster.startMaster();
      await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id, SHIFTED)));
      await cluster.ready(master);
      await cluster.untilAllVote();
      await expectNoneMissed(cluster, () =>
        change === 'failover' ? master.kill() : rlog(cluster, 'members', 'transfer', 'secondary-1'),
      );
    })(),
);

it.each([['a restore', []], ...beyondCiSample(['an erasure of all entries', ['--erase-stream', 'orders']])])(
  'no entry is missed after %s on a machine whose clock is behind',
  (_, options) =>
    onCluster(ALONE, async (cluster) => {
      const master = await cluster.start();
      await expectNoneMissed(cluster, async () => {
        await rlog(cluster, 'backup', BACKUP);
        await master.kill();
        const folder = cluster.dataDirOf('master');
        rmSync(folder, { recursive: true });
        await cluster.loseBrokerData();
        const { log } = JSON.parse(await rlog(cluster, 'restore', BACKUP, '--data', folder, '--json', ...options));
        shiftClocks(-50 * MINUTE_MS);
        await cluster.ready(await cluster.startMaster({ LOG_ID: log }));
      });
    })(),
);

coveredBy('unit/services/master/requests/inherited-timestamp')(
  'a clock that was years ahead freezes no timestamp, and its correction causes a warning',
  onCluster(ALONE, async (cluster) => {
    const master = await cluster.start();
    shiftClocks(1e12);
    await write(cluster, 1);
    shiftClocks(0);
    await write(cluster, 1);
    const [ahead, next] = await master.entries();
    expect(Date.parse(next?.ts ?? '')).toBeLessThanOrEqual(Date.now());
    const warning = expect.stringContaining(`at seq 2, from ${ahead?.ts} to ${next?.ts}`);
    expect(await master.health()).toMatchObject({ status: 'degraded', warning });
    await master.process.line('the step', ({ event, seq }) => event === 'clock.stepped-back' && seq === 2);
  }),
);

it(
  'entries whose repeated ts is ahead of the clock still expire under RETENTION_AGE',
  onCluster(ALONE, async (cluster) => {
    shiftClocks(50 * MINUTE_MS);
    const early = await cluster.start();
    await write(cluster, 1);
    const ts = (await early.entries())[0]?.ts;
    await early.kill();
    shiftClocks(0);
    await cluster.ready(await cluster.startMaster({ RETENTION_AGE: '15s' }));
    await write(cluster, 2);
    const stamps = async () => (await all(clientOf(cluster).read())).map((entry) => entry.ts);
    expect(await stamps()).toEqual([ts, ts, ts]);
    await eventually('all entries have expired', async () => expect(await stamps()).toEqual([]), {
      withinMs: MINUTE_MS,
    });
  }),
);
