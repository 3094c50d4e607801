/** A service's readers while it is deployed, and while disks of the log fill. */

import { RlogClient } from '#client/client';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';
import { runRlog } from '#tests/support/run-rlog';

const MIB = 1024 * 1024;
const SECONDARIES = ['secondary-1', 'secondary-2'];
const OPTIONS = { env: { DEFAULT_W: 'majority', FAULT_INJECTION: 'true' } };

const missing = whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of full disks are skipped: ${missing}\n`);
const onSmallDisk = missing === null ? it : it.skip;

const workers = [];
afterEach(() => SmallDisk.unmountAll());

/** Starts the cluster, with these nodes on disks of 16 MiB, and stops the workers before it. */
const withSmall = (small, play) =>
  onCluster(OPTIONS, async (cluster) => {
    const env = (id) => {
      if (!small.includes(id)) return {};
      const { dataDir } = SmallDisk.mount(`${cluster.dataDirOf(id)}-small`, 16 * MIB);
      return { DATA_DIR: dataDir, DISK_FREE_MIN: String(4 * MIB) };
    };
    await Promise.all([
      cluster.startMaster(env('master')),
      ...SECONDARIES.map((id) => cluster.startSecondary(id, env(id))),
    ]);
    await cluster.ready(cluster.master);
    await cluster.untilAllVote();
    await play(cluster).finally(() => Promise.all(workers.splice(0).map((worker) => worker.stop())));
  });

/** Appends 16 MB, or until the master refuses. */
async function flood({ master }) {
  for (let at = 0; at < 160; at += 1)
    if ((await master.post({ message: 'x'.repeat(100_000), id: `flood-${at}` })).status !== 201) return;
}

async function stateOf(node) {
  const [{ headers }, { status }] = await Promise.all(['livez', 'readyz'].map((path) => fetch(`${node.url}/${path}`)));
  return [headers.get('Rlog-Stale'), status];
}

/**
 * A pod of a ticket service. It knows these event types, keeps a read model, and writes a notice for
 * each event.
 */
function pod(urls, types, database) {
  const schemas = Object.fromEntries(types.map((type) => [type, Number]));
  const seats = new RlogClient({ urls }).events(schemas);
  const input = { prefix: 'seat-', types, allowWiderInput: true, onWarning: () => undefined };
  const save = (entries, { token, previous }) => {
    if (database.token !== previous) throw new Error('outdated');
    database.token = token;
    database.rows.push(...entries.map(({ id }) => id));
  };
  const notifier = seats.consume('notifier', { ...input, standby: true }, (entries) =>
    entries.map(({ id }) => ({ stream: 'notices', message: id })),
  );
  const stopper = new AbortController();
  const projecting = (async () => {
    while (!stopper.signal.aborted)
      await seats.subscribe({ ...input, after: database.token, signal: stopper.signal }, save).done.catch((error) => {
        if (error.message !== 'outdated') throw error;
      });
  })();
  const self = {
    notifier,
    write: (type, seat) =>
      seats.update({
        streams: [`seat-${seat}`],
        initial: () => 0,
        evolve: (n) => n + 1,
        decide: ([n]) => [{ type, value: n }],
      }),
    stop() {
      stopper.abort();
      return Promise.all([notifier.stop(), projecting]);
    },
  };
  workers.push(self);
  return self;
}

beyondCi(onSmallDisk)(
  'a rolling deployment adds an event type while the first listed secondary fills, and the read model equals the log',
  withSmall(['secondary-1'], async (cluster) => {
    const full = cluster.node('secondary-1');
    const urls = [full.url, cluster.node('secondary-2').url, cluster.master.url];
    const log = new RlogClient({ urls: [cluster.master.url] });
    const database = { token: null, rows: [] };
    const sell = (pods, type) =>
      Promise.all(Array.from({ length: 20 }, (_, at) => pods[at % pods.length].write(type, at % 7)));
    const old = [pod(urls, ['Held'], database), pod(urls, ['Held'], database)];
    await sell(old, 'Held');
    const next = [pod(urls, ['Held', 'Sold'], database)];
    await sell([...old, ...next], 'Held');
    await Promise.all([flood(cluster), old[0].stop()]);
    await sell([old[1], ...next], 'Held');
    await eventually('the node says so', async () => expect(await stateOf(full)).toEqual(['lagging', 503]));
    expect((await runRlog(['doctor', '--url', urls.join()], {})).out).toContain('secondary-1 is lagging');
    next.push(pod(urls, ['Held', 'Sold'], database));
    await sell([old[1], ...next], 'Held');
    await old[1].stop();
    await sell(next, 'Sold');

    const ids = (await all(log.read({ prefix: 'seat-', linearizable: true }))).map(({ id }) => id);
    expect(ids).toHaveLength(100);
    await eventually('the read model is complete', () => expect(database.rows).toEqual(ids));
    await next[0].notifier.caughtUp();
    expect(messagesOf(await all(log.read({ stream: 'notices', linearizable: true })))).toEqual(ids);
    await expect(old[1].write('Held', 0)).rejects.toThrow('has the type "Sold"');
    const seen = async (...given) =>
      (await all(new RlogClient({ urls: given }).read({ prefix: 'seat-', linearizable: false }))).length;
    expect([await seen(...urls), await seen(full.url)]).toEqual([100, 40]);
  }),
);

for (const small of [['master', ...SECONDARIES], ...beyondCiSample(['master'], SECONDARIES)])
  onSmallDisk(
    `a consumer without output works off its backlog while the disks of ${small.join(', ')} are full`,
    withSmall(small, async (cluster) => {
      const log = new RlogClient({ urls: [cluster.master.url] });
      await log.appendMany([...'abc'].map((message) => ({ stream: 'backlog', message })));
      await flood(cluster);
      const isRefused = async () => expect((await cluster.master.post({ message: 'x', w: 1 })).status).toBe(503);
      await eventually('appends are refused', isRefused);
      const seen = [];
      const options = { stream: 'backlog', standby: true };
      const consumer = log.consume('worker', options, (entries) => void seen.push(...messagesOf(entries)));
      workers.push(consumer);
      await consumer.caughtUp();
      expect([seen, consumer.position]).toEqual([[...'abc'], 3]);
      await isRefused();
    }),
  );

it(
  'an injected delay makes a node stale but not unready, and a read there waits unless it can move',
  withSmall([], async (cluster) => {
    const slow = cluster.node('secondary-1');
    await slow.setFaults({ delayMs: 12_000 });
    const minSeq = await new RlogClient({ urls: [cluster.master.url] }).append('late');
    const read = (...urls) => all(new RlogClient({ urls, retryMs: 0 }).read({ minSeq })).then(messagesOf);
    const [pinned, moving] = [read(slow.url), read(slow.url, cluster.master.url)];
    expect(await moving).toEqual(['late']);
    await eventually('it lags', async () => expect(await stateOf(slow)).toEqual(['lagging', 200]));
    // A deadline can pass before a copy is answered. Probes wait too, or one could move the read first.
    let losesCopies = true;
    let timedOut = Promise.resolve();
    const losing = (url, init) => {
      if (!url.includes('minSeq')) return timedOut.then(() => fetch(url, init));
      if (!url.startsWith(slow.url)) return losesCopies ? Promise.reject(new Error('lost')) : fetch(url, init);
      const response = fetch(url, init);
      timedOut = Promise.allSettled([response]);
      return response;
    };
    const hasty = new RlogClient({ urls: [slow.url, cluster.master.url], fetch: losing });
    await expect(all(hasty.read({ minSeq, timeoutMs: 400 }))).rejects.toMatchObject({ problem: { stale: 'lagging' } });
    losesCopies = false;
    expect(await all(hasty.read({ minSeq, timeoutMs: 400 }))).toHaveLength(1);
    expect(await pinned).toEqual(['late']);
    await eventually('it is current', async () => expect(await stateOf(slow)).toEqual([null, 200]));
  }),
);
