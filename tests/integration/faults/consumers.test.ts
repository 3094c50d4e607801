/** Consumers and subscriptions through restarts, failovers, a lost majority and a restore. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/index';
import { coveredBy } from '#tests/support/ci-sample';
import { all, copyTo, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const ALL_PROMOTABLE = { env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' } };
const cleanups: (() => unknown)[] = [];
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-consumers-'));
});
afterEach(async () => {
  await Promise.allSettled(cleanups.splice(0).map((cleanup) => cleanup()));
  rmSync(folder, { recursive: true });
});

const urlsOf = (cluster: RealCluster) => cluster.nodes.map(({ url }) => url);
const stored = async (log: RlogClient, stream: string) =>
  messagesOf(await all(log.read({ stream, linearizable: true })));

function running(worker) {
  worker.done.catch(() => undefined);
  cleanups.push(() => worker.stop());
  return worker;
}

/** Starts a node that has ended again, at its address. */
function startAgain(cluster: RealCluster, id: string, env = {}) {
  const settings = { HTTP_PORT: new URL(cluster.node(id).url).port, ...env };
  return id === 'master' ? cluster.startMaster(settings) : cluster.startSecondary(id, settings);
}

/** A process with a standby consumer, which signs its output. */
function replica(cluster: RealCluster, name: string, blocksMs = 0) {
  const program = join(folder, `${name}.cjs`);
  writeFileSync(
    program,
    `const { RlogClient } = require(${JSON.stringify(join(__dirname, '../../../dist/packages/client'))});
    new RlogClient({ urls: ${JSON.stringify(urlsOf(cluster))} }).consume('worker', { stream: 'in', standby: true },
      (entries) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${blocksMs});
        return entries.map(({ message }) => ({ stream: 'out', message: '${name} ' + message }));
      });
    process.send('started');`,
  );
  const child = fork(program, { execArgv: [] });
  cleanups.push(() => child.kill('SIGKILL'));
  return once(child, 'message').then(() => child);
}

it(
  'a standby stays one through restarts and failovers, and replaces a paused and a killed instance',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    await cluster.start();
    const log = new RlogClient({ urls: urlsOf(cluster) });
    const expected: string[] = [];
    const handledBy = async (name: string) => {
      const { version } = await log.append(`${expected.length}`, { stream: 'in' });
      expected.push(`${name} ${Number(version) - 1}`);
      await eventually('it is handled', async () => expect(await stored(log, 'out')).toHaveLength(expected.length));
      expect(await stored(log, 'out')).toEqual(expected);
    };
    const first = await replica(cluster, 'first');
    await handledBy('first');
    const second = await replica(cluster, 'second');
    const seen: string[] = [];
    const subscription = running(log.subscribe({ prefix: 'out' }, (entries) => seen.push(...messagesOf(entries))));

    for (const { id } of cluster.nodes) {
      await cluster.node(id).stop();
      await startAgain(cluster, id);
      await handledBy('first');
    }
    // One entry for the start and one for each batch: nobody has written to prove its life, or to take over.
    expect(await stored(log, 'worker')).toHaveLength(1 + expected.length);

    first.kill('SIGSTOP');
    await handledBy('second');
    first.kill('SIGCONT');
    await handledBy('second');
    second.kill('SIGKILL');
    await handledBy('first');
    await subscription.caughtUp();
    expect(seen).toEqual(expected);
  }),
);

it(
  'readers from a time and of two prefixes keep their start through a failover, and show the outage',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    const master = await cluster.start();
    await cluster.untilAllVote();
    const log = new RlogClient({ urls: urlsOf(cluster) });
    await log.append('early', { stream: 'a', w: 'all' });
    // It follows all entries that exist, and precedes none that will: resolving it again would skip them.
    const [startAt, prefix] = [new Date(Date.now() + 3_600_000), ['a', 'b']];
    const seen = [];
    const consumer = running(log.consume('worker', { prefix, startAt }, copyTo('out')));
    const pinned = new RlogClient({ urls: [cluster.node('secondary-1').url] });
    const subscription = running(pinned.subscribe({ prefix, startAt }, (all) => seen.push(...messagesOf(all))));
    for (const worker of [consumer, subscription]) await worker.caughtUp();

    const others = [master, cluster.node('secondary-2')];
    await Promise.all(others.map((node) => node.kill()));
    for (const worker of [consumer, subscription])
      await eventually('it is disconnected', () => expect(worker.status.state).toBe('disconnected'));
    await startAgain(cluster, 'secondary-2');
    for (const stream of 'bca') await log.append(stream, { stream });
    for (const worker of [consumer, subscription]) {
      await worker.caughtUp();
      await eventually('it is idle', () => expect(worker.status.state).toBe('idle'));
    }
    expect([seen, await stored(log, 'out')]).toEqual([[...'ba'], [...'ba']]);
  }),
);

it(
  'two standbys make progress though their handler blocks for longer than a lease',
  onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
    const log = new RlogClient({ urls: [(await cluster.start()).url] });
    await log.append('a', { stream: 'in', w: 'all' });
    await Promise.all(['first', 'second'].map((name) => replica(cluster, name, 4_500)));
    await eventually('it is handled', async () => expect(await stored(log, 'out')).toHaveLength(1), {
      withinMs: 60_000,
    });
  }),
);

it(
  'a consumer whose majority dies during its handler ends, and so does its stop',
  onCluster({}, async (cluster) => {
    await cluster.start();
    const log = new RlogClient({ urls: [cluster.master.url], retryMs: 2_000 });
    await log.append('a', { stream: 'in', w: 'all' });
    const consumer = running(
      log.consume('worker', { stream: 'in' }, async (entries) => {
        await Promise.all(['secondary-1', 'secondary-2'].map((id) => cluster.node(id).kill()));
        return copyTo('out')(entries);
      }),
    );
    await expect(consumer.done).rejects.toMatchObject({ name: expect.stringMatching(/^(Timeout|Refused)Error$/) });
    await expect(consumer.stop()).rejects.toBeDefined();

    await startAgain(cluster, 'secondary-1');
    const patient = new RlogClient({ urls: [cluster.master.url] });
    await running(patient.consume('worker', { stream: 'in' }, copyTo('out'))).caughtUp();
    expect(await stored(patient, 'out')).toEqual(['a']);
  }),
);

coveredBy('unit/packages/client/consume/replaced-log').each([
  ['a new log', []],
  ['the same log', ['--same-log']],
])('idle readers notice a restore of an older backup as %s', (_, options: readonly string[]) =>
  onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
    const former = await cluster.start();
    const rlog = async (...args: string[]) => {
      const ran = await runRlog(args, { environment: { RLOG_URL: former.url } });
      expect(ran).toEqual({ ...ran, code: 0 });
      return ran.out;
    };
    const log = new RlogClient({ urls: [former.url], retryMs: 120_000 });
    await log.append('kept', { stream: 'in', w: 'all' });
    await rlog('backup', join(folder, 'backup'));
    const { seq } = await log.append('lost', { stream: 'in', w: 'all' });
    const workers = [
      log.consume('of-stream', { stream: 'in', from: seq + 1 }, () => undefined),
      log.consume('of-log', () => undefined),
      log.subscribe({ stream: 'in' }, () => undefined),
      log.subscribe({ prefix: 'rare', after: seq }, () => undefined),
    ].map(running);
    const leave = new AbortController();
    cleanups.push(() => leave.abort());
    const event = log.tail({ stream: 'in', from: seq + 1, signal: leave.signal }).next();
    for (const worker of workers) await worker.caughtUp();

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const id of ['master', 'secondary-1']) rmSync(cluster.dataDirOf(id), { recursive: true });
    await cluster.loseBrokerData();
    const restored = await rlog(
      'restore',
      join(folder, 'backup'),
      '--data',
      cluster.dataDirOf('master'),
      '--json',
      ...options,
    );
    for (const id of ['master', 'secondary-1']) await startAgain(cluster, id, { LOG_ID: JSON.parse(restored).log });
    if (options.includes('--same-log')) await rlog('force', cluster.log, '--yes');

    for (const worker of workers) {
      await expect(worker.caughtUp()).rejects.toMatchObject({ reason: 'other-history' });
      await expect(worker.done).rejects.toMatchObject({ reason: 'other-history' });
    }
    expect((await event).value).toMatchObject({ type: 'reset' });
  })(),
);
