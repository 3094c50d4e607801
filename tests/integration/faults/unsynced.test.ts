/**
 * The members are ahead of a master whose sync has not ended, and then that sync completes, fails or is cut
 * off.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { pacedBy, setPace } from '#tests/support/real/disk-pace';
import { RUN_DIR } from '#tests/support/real/process';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';
import { runRlog } from '#tests/support/run-rlog';

const ANSWER_MS = 30_000;
const EVENT_STREAM = 'text/event-stream';

const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`the test of a full disk is skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;
afterEach(() => SmallDisk.unmountAll());

const paceFileOf = (cluster: RealCluster) => join(RUN_DIR, `${cluster.log}.pace`);

/** Starts the cluster with the entry `a`, and appends `message`, whose sync at the master does not end. */
async function startAhead(cluster: RealCluster, message = 'b', env: Record<string, string> = {}) {
  const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
  const [master] = await Promise.all([
    cluster.startMaster({ ...pacedBy(paceFileOf(cluster)), ...env }),
    ...secondaries,
  ]);
  await cluster.ready(master);
  await cluster.untilAllVote();
  expect((await master.post({ message: 'a', w: 'all' })).status).toBe(201);
  const folder = env.DATA_DIR ?? cluster.dataDirOf('master');
  const segments = readdirSync(folder).filter((name) => name.endsWith('.log'));
  const synced = segments.map((name) => [join(folder, name), readFileSync(join(folder, name))] as const);
  setPace(paceFileOf(cluster), { isHeld: true });
  const answer = master.post({ message, id: 'b', w: 2 }, { withinMs: ANSWER_MS }).catch(() => null);
  for (const id of cluster.secondaryIds) await cluster.node(id).untilShows(['a', message]);
  /** Takes from the stopped master's log what it has not synced, as a power loss does. */
  const loseUnsynced = () => {
    for (const [path, bytes] of synced) writeFileSync(path, bytes);
  };
  return { master, answer, loseUnsynced };
}

function alarmsOf(cluster: RealCluster): unknown[] {
  const events = cluster.processes.flatMap(({ lines }) => lines.map(({ event }) => String(event)));
  return events.filter((event) => /differs|rolled-back|store\.damaged|store\.loss|log\.truncated/.test(event));
}

async function expectRecovered(cluster: RealCluster, message = 'b'): Promise<void> {
  await cluster.ready(cluster.master);
  const retry = await cluster.master.post({ message, id: 'b', w: 'all' });
  expect([retry.status, retry.json()]).toMatchObject([200, { seq: 2 }]);
  expect((await cluster.agreed(2)).map((entry) => entry.message)).toEqual(['a', message]);
  expect(alarmsOf(cluster)).toEqual([]);
}

test(
  "a position from a secondary waits at the master, and the receipt waits for the master's sync",
  onCluster({}, async (cluster) => {
    const { master, answer } = await startAhead(cluster);
    const secondary = cluster.node('secondary-1');
    const { text } = await secondary.ask({ path: '/messages?from=2&limit=1', headers: { Accept: EVENT_STREAM } });
    const [, token = ''] = /^id: (2-.*)$/m.exec(text) ?? [];
    const resumed = [token, '2'].map((id) =>
      master.ask({
        path: '/messages?limit=1',
        headers: { Accept: EVENT_STREAM, 'Last-Event-ID': id },
        withinMs: ANSWER_MS,
      }),
    );
    const client = new RlogClient({ urls: [master.url] });
    const [, entry] = await secondary.entries();
    const session = client.session();
    session.saw(entry);
    const read = Array.fromAsync(session.read({ timeoutMs: ANSWER_MS }));
    const brief = await master.get('/messages/2/replication?holds=2:1:b&timeoutMs=50');
    expect(brief.json()).toMatchObject({ type: '/problems/not-yet-visible', minSeq: 2, head: 1 });
    expect((await master.get('/messages/3/replication')).status).toBe(404);
    expect((await master.get('/messages/3/replication?holds=3:1:c')).status).toBe(409);
    // The last wait outlasts the grace that a tail gives a bare seq.
    for (const query of ['minSeq=2&timeoutMs=50', `holds=${token}&timeoutMs=50`, 'holds=2:1:b&timeoutMs=3000'])
      expect((await master.get(`/messages?${query}`)).json()).toMatchObject({ status: 504, head: 1 });
    expect(await master.messages()).toEqual(['a']);
    const member = { acked: 1, lag: 0, status: 'Healthy' };
    expect(await master.health()).toMatchObject({ head: 1, commit: 1, secondaries: [member, member] });
    await eventually('it names its disk', async () =>
      expect(await master.health()).toMatchObject({ status: 'degraded', warning: expect.stringContaining('no sync') }),
    );
    const doctor = await runRlog(['doctor', '--url', master.url], {});
    expect([doctor.code, doctor.out]).toEqual([
      1,
      expect.stringContaining('master warns: The disk has completed no sync'),
    ]);
    const reports = Promise.all([client.waitFor(entry), client.history(entry), client.history(2)]);
    expect((await master.get('/messages?minSeq=2&timeoutMs=200')).status).toBe(504);

    setPace(paceFileOf(cluster), {});
    expect((await answer)?.json()).toMatchObject({ seq: 2, acks: ['master', ...cluster.secondaryIds] });
    expect((await read).map(({ message }) => message)).toEqual(['a', 'b']);
    expect(await reports).toMatchObject([{ seq: 2, committed: true }, { seq: 2 }, { seq: 2 }]);
    await master.post({ message: 'c', w: 'all' });
    for (const tail of await Promise.all(resumed)) expect(tail.text).toMatch(/^[:\s]*id: 3-/);
    const { storedMs, publishedMs, acks } = (await master.get('/messages/2/history')).json();
    expect([publishedMs, acks[0].ms, acks[1].ms].map((ms) => ms < storedMs)).toEqual([true, true, true]);
  }),
);

async function losePower(cluster: RealCluster): Promise<void> {
  const { master, answer, loseUnsynced } = await startAhead(cluster);
  await master.kill();
  expect(await answer).toBeNull();
  loseUnsynced();
  const { process } = await cluster.startMaster();
  await expectRecovered(cluster);
  expect(process.lines.map(({ event }) => event)).toContain('log.catching-up');
}

test('after a power loss, the master fetches what it had published', onCluster({}, losePower));

coveredBy('scenario/one-sync')(
  'a kill of the master loses nothing that it had published',
  onCluster({}, async (cluster) => {
    const { master } = await startAhead(cluster);
    await master.kill();
    const { process } = await cluster.startMaster();
    await expectRecovered(cluster);
    expect(process.lines.map(({ event }) => event)).not.toContain('log.catching-up');
  }),
);

coveredBy('scenario/one-sync', onSmallDisk)(
  'a master whose sync has met a full disk says what it needs, and leads once space is freed',
  onCluster({}, async (cluster) => {
    const disk = SmallDisk.mount(`${cluster.dataDirOf('master')}-small`, 16 * 2 ** 20);
    const env = { DATA_DIR: disk.dataDir, DISK_FREE_MIN: '0' };
    const message = 'b'.repeat(900_000);
    const { master, answer, loseUnsynced } = await startAhead(cluster, message, env);
    setPace(paceFileOf(cluster), { error: 'ENOSPC' });
    expect((await master.process.exited).code).not.toBe(0);
    expect((await answer)?.status).not.toBe(201);
    loseUnsynced();
    disk.fill();

    const again = await cluster.startMaster(env);
    await eventually('it names the cause', async () =>
      expect((await again.post({ message: 'c' })).json()).toMatchObject({
        status: 503,
        detail: expect.stringContaining('Waiting for free disk space'),
      }),
    );
    disk.makeSpace();
    await expectRecovered(cluster, message);
  }),
);
