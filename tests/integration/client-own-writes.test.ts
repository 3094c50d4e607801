/** A client reads its own appends, whichever of its `urls` leads; at a lagging secondary alone it sees the lag. */
import { RlogClient } from '#client/client';
import { withoutFailoverPolicy } from '#tests/support/without-failover';
import { onShared, RealCluster } from '../support/real/cluster';

withoutFailoverPolicy();

let cluster: RealCluster;
const shared = (play) => onShared(() => cluster, play);
const [LAGGING, LEADER, FOLLOWER] = ['secondary-1', 'secondary-2', 'master'];
const urlOf = (id: string) => cluster.node(id).url;
const clientOf = (...ids: string[]) => new RlogClient({ urls: ids.map(urlOf) });

async function all(entries) {
  const messages: string[] = [];
  for await (const { message } of entries) messages.push(message);
  return messages;
}

/** The secondary keeps sending heartbeats, so it is not stale. */
const lag = (id: string, paused = true) => cluster.node(id).setFaults({ paused });

beforeAll(async () => {
  cluster = new RealCluster({ env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', FAULT_INJECTION: 'true' } });
  await cluster.start();
  await clientOf(FOLLOWER).transfer(LEADER);
  await clientOf(FOLLOWER).append('start', { w: 'all' });
  await lag(LAGGING);
});
afterAll(() => cluster.end());

let streams = 0;
function newStream() {
  streams += 1;
  return `own${streams}-`;
}

const APPENDS = {
  append: (log, stream) => log.append('1', { stream }),
  'append with w=1': (log, stream) => log.append('1', { stream, w: 1 }),
  appendMany: (log, stream) => log.appendMany([{ stream, message: '1' }]),
  'a writer': (log, stream) => log.writer().append('1', { stream }),
  appendEach: (log, stream) => log.writer().appendEach(['0', '0', { stream, message: '1' }]),
  update: (log, stream) =>
    log.update({ streams: [stream], initial: () => 0, evolve: () => 1, decide: () => [{ message: '1' }] }),
};
const READS = {
  log: async (log, stream) => (await log.read({ order: 'desc', limit: 1 }).next()).value.stream === stream,
  stream: async (log, stream) => (await all(log.read({ stream }))).length === 1,
  prefix: async (log, stream) => (await all(log.read({ prefix: stream }))).length === 1,
  get: async (log) => (await log.get((await cluster.node(LEADER).health()).head)) !== null,
  streamInfo: async (log, stream) => (await log.streamInfo(stream)).version === 1,
  json: async (log, stream) => (await log.json().read({ stream }).next()).value?.value === 1,
};

/** Pairs each append with two of the reads, by a new client. Resolves with the pairs that missed the entry. */
async function missedBy(urls: string[]) {
  const missed: string[] = [];
  const reads = Object.entries(READS);
  for (const [at, [written, append]] of Object.entries(APPENDS).entries())
    for (const [read, finds] of [reads[at], reads[(at + 3) % reads.length]]) {
      const [log, stream] = [new RlogClient({ urls }), newStream()];
      await append(log, stream);
      // Without the master, a read waits only 250 ms, which a busy machine can exceed.
      if (urls.at(-1) === urlOf(FOLLOWER)) {
        const { head } = await cluster.node(LEADER).health();
        await clientOf(FOLLOWER).streamInfo(stream, { minSeq: head });
      }
      if (!(await finds(log, stream))) missed.push(`${written}, then ${read}`);
    }
  return missed;
}

const respelled = (id: string) =>
  urlOf(id).replace(/localhost|127\.0\.0\.1/, (host) => (host === 'localhost' ? '127.0.0.1' : 'localhost'));

test.each([
  ['comes last', () => [LAGGING, FOLLOWER, LEADER].map(urlOf)],
  ['comes first', () => [LEADER, LAGGING].map(urlOf)],
  ['advertises another spelling of its address', () => [urlOf(LAGGING), respelled(LEADER)]],
  ['is not listed, and one secondary keeps up', () => [LAGGING, FOLLOWER].map(urlOf)],
])(
  'reads show the appends of their client when the master %s',
  shared(async (_, urls) => expect(await missedBy(urls())).toEqual([])),
);

/** A client that lists its requests. */
function watched(...ids: string[]) {
  const asked: string[] = [];
  const spy = (url, init) => {
    if (!url.endsWith('/livez')) asked.push(`${init.method} ${new URL(url).origin}`);
    return fetch(url, init);
  };
  return { asked, log: new RlogClient({ urls: ids.map(urlOf), fetch: spy }) };
}

test(
  'a read at the node that acknowledged is one request, also before the commit',
  shared(async () => {
    const { asked, log } = watched(LEADER, LAGGING);
    await log.append('1', { stream: 'quick', w: 1 });
    expect(await all(log.read({ stream: 'quick' }))).toEqual(['1']);
    expect(asked).toEqual([`POST ${urlOf(LEADER)}`, `GET ${urlOf(LEADER)}`]);
  }),
);

test(
  'a client of one secondary shows its lag, with one request',
  shared(async () => {
    const { asked, log } = watched(LAGGING);
    await log.append('1', { stream: 'lagged' });
    asked.length = 0;
    expect(await all(log.read({ stream: 'lagged' }))).toEqual([]);
    expect(asked).toEqual([`GET ${urlOf(LAGGING)}`]);
  }),
);

test(
  'an entry that cannot commit does not fail a read, nor make it leave the listed nodes',
  shared(async () => {
    await lag(FOLLOWER);
    try {
      for (const [ids, uncommitted] of [
        [[LEADER], ['1']],
        [[LAGGING, LEADER], ['1']],
        [[LAGGING, FOLLOWER], []],
      ]) {
        const [log, stream] = [clientOf(...ids), newStream()];
        await log.append('1', { stream, w: 1 });
        expect(await all(log.read({ stream, timeoutMs: 1_000 }))).toEqual([]);
        expect(await all(log.read({ stream, committed: false }))).toEqual(uncommitted);
      }
    } finally {
      await lag(FOLLOWER, false);
    }
  }),
);

test(
  'a lease is served by the master, whichever node is asked',
  shared(async () => {
    const lease = (id, holder) => clientOf(id).call('PUT', '/leases/mailer', { holder, mode: 'renew' });
    expect([await lease(FOLLOWER, 'a'), await lease(LAGGING, 'b')]).toEqual([{ granted: true }, { granted: false }]);
    expect(await clientOf(FOLLOWER).call('DELETE', '/leases/mailer?holder=a')).toEqual({ released: true });
  }),
);

test(
  'an append is read after the master that acknowledged it has died',
  shared(async () => {
    await lag(LAGGING, false);
    const log = clientOf(LAGGING, FOLLOWER, LEADER);
    await log.append('caught up', { w: 'all' });
    await cluster.untilAllVote(cluster.node(LEADER));
    await lag(LAGGING);
    await log.append('1', { stream: 'last' });
    await cluster.node(LEADER).kill();
    const reading = all(log.read({ stream: 'last' }));
    await lag(LAGGING, false);
    expect(await reading).toEqual(['1']);
  }),
);
