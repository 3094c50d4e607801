/**
 * A read with the default options shows every acknowledged append and only committed entries, or it fails.
 */

import { RlogClient } from '#client/client';
import { getRlogEventStore } from '#emmett/event-store';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { positions } from '#tests/support/client/positions';
import { all, copyTo, messagesOf, SUM, type Target } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { withoutFailoverPolicy } from '#tests/support/without-failover';
import { brokerUrl, onCluster, onShared, RealCluster, type RealNode } from '../support/real/cluster';

const clientOf = (nodes: readonly RealNode[], options = {}) =>
  new RlogClient({ urls: nodes.map(({ url }) => url), ...options });
const read = async (log, options = {}) => messagesOf(await all(log.read(options)));

/** Each function says whether its kind of read shows the entry `seq`, the only one of its stream. */
const READS = {
  log: async (log, { seq }) => (await all<{ seq: number }>(log.read({ from: seq }))).some((each) => each.seq === seq),
  stream: async (log, { stream }) => (await read(log, { stream })).length === 1,
  shared: async (log, { stream }) =>
    (await Promise.all([read(log, { stream }), read(log, { stream: 'other' })]))[0].length === 1,
  prefix: async (log, { stream }) => (await read(log, { prefix: stream })).length === 1,
  get: async (log, { seq }) => (await log.get(seq)) !== null,
  streamInfo: async (log, { stream }) => (await log.streamInfo(stream)).version === 1,
  streams: async (log, { stream }) => (await all(log.streams({ prefix: stream }))).length === 1,
  json: async (log, { stream }) => (await all(log.json().read({ stream }))).length === 1,
};

/** Expects that every kind of read fails, and names this cause and the way to read without a master. */
async function expectUnconfirmed(log, entry, cause: RegExp) {
  const calls = [...Object.values(READS).map((shows) => shows(log, entry)), log.consumers()];
  // The time can run out while the master still holds a read's request, before it has named a cause.
  const message = expect.stringMatching(
    new RegExp(`(${cause.source}|not confirmed within retryMs).*pass linearizable: false`),
  );
  const outcomes = await Promise.all(
    calls.map((call) => call.catch(({ message, unconfirmed }) => ({ message, unconfirmed }))),
  );
  expect(outcomes).toEqual(calls.map(() => ({ message, unconfirmed: true })));
  expect(outcomes).toContainEqual({ message: expect.stringMatching(cause), unconfirmed: true });
}

describe('at healthy nodes, after a transfer', () => {
  withoutFailoverPolicy();
  const target = {} as Target;
  let cluster: RealCluster;
  const shared = (play) => onShared(() => cluster, play);
  const [FOLLOWER, LAGGING, LEADER] = ['master', 'secondary-1', 'secondary-2'];
  const at = (...ids: string[]) => clientOf(ids.map((id) => cluster.node(id)));

  /** A paused secondary stores nothing, but it keeps sending heartbeats, so it is not stale. */
  async function whileLagging(ids: string[], play: () => Promise<void>) {
    const pause = (paused) => Promise.all(ids.map((id) => cluster.node(id).setFaults({ paused })));
    await pause(true);
    await play().finally(() => pause(false));
  }

  beforeAll(async () => {
    const env = { PROMOTABLE: 'true', DEFAULT_W: 'majority', FAULT_INJECTION: 'true' };
    cluster = new RealCluster({ env });
    await cluster.start();
    await at(FOLLOWER).transfer(LEADER);
    await at(FOLLOWER).append('start', { w: 'all' });
    const log = at(FOLLOWER, LAGGING, LEADER);
    Object.assign(target, { log, masterUrl: async () => cluster.node(LEADER).url });
  });
  afterAll(() => cluster.end());

  test(
    'no stream is empty for a second client after w=all',
    shared(async () => {
      const [writer, reader] = [at(FOLLOWER, LAGGING, LEADER), at(FOLLOWER, LAGGING, LEADER)];
      for (let count = 0; count < 20; count += 1) {
        await writer.append('1', { stream: `all-${count}`, w: 'all' });
        expect(await read(reader, { stream: `all-${count}` })).toEqual(['1']);
      }
    }),
  );

  test(
    'a secondary answers a plain HTTP query with the append that was just acknowledged',
    shared(async () => {
      const node = cluster.node(FOLLOWER);
      for (let count = 0; count < 20; count += 1) {
        const stream = `query-${count}-`;
        const { id } = await at(LEADER).append('1', { stream, w: count % 2 === 0 ? 1 : 'all' });
        const paths = [`/streams?prefix=${stream}`, `/messages?stream=${stream}`, `/messages?id=${id}`];
        const answers = await Promise.all(paths.map((path) => node.get(path)));
        expect(answers.map((answer) => answer.json())).toMatchObject(paths.map(() => [{ stream }]));
      }
    }),
  );

  test(
    'a client that lists only a secondary reads there, also after an append has found the master',
    shared(async () => {
      const { url } = cluster.node(FOLLOWER);
      const origins: string[] = [];
      const recording = (target, init) => {
        if (target.includes('linearizable=true')) origins.push(new URL(target).origin);
        return fetch(target, init);
      };
      const log = new RlogClient({ urls: [url], fetch: recording });
      await log.append('1', { stream: 'staying' });
      expect([await read(log, { stream: 'staying' }), origins]).toEqual([['1'], [url]]);
    }),
  );

  test(
    'a client that lists only a lagging secondary reads what another has appended with w=1',
    shared(() =>
      whileLagging([LAGGING], async () => {
        const missed: string[] = [];
        for (const [name, shows] of Object.entries(READS)) {
          const stream = `lag-${name}-`;
          const { seq } = await at(LEADER).append('1', { stream, w: 1 });
          if (!(await shows(at(LAGGING), { seq, stream }))) missed.push(name);
          expect(await read(at(LAGGING), { stream, linearizable: false })).toEqual([]);
        }
        expect(missed).toEqual([]);
      }),
    ),
  );

  test(
    'reads fail while the master confirms them but cannot commit, and a tail waits',
    shared(async () => {
      const log = clientOf([cluster.node(LEADER)], { retryMs: 1_000 });
      const stream = 'uncommitted';
      const { seq: from } = await log.append('before');
      const tail = log.tail({ from });
      await tail.next();
      const next = tail.next();
      await whileLagging([LAGGING, FOLLOWER], async () => {
        const receipt = await log.append('1', { stream, w: 1 });
        await expectUnconfirmed(log, receipt, /not known to be committed/);
        expect(await read(log, { stream, linearizable: false })).toEqual([]);
        expect(await read(log, { stream, committed: false })).toEqual(['1']);
        await expect(log.get(receipt, { committed: true, timeoutMs: 100 })).rejects.toThrow('pass committed: false');
        expect(await log.get(receipt)).toMatchObject({ message: '1' });
        const store = getRlogEventStore(log, { timeoutMs: 100 });
        for (const call of [() => store.readStream(stream), () => store.streamExists(stream)])
          await expect(call()).rejects.toThrow(/not known to be committed[^.]*$/);
        const held = log.tail({ from: receipt.seq, committed: false });
        expect((await held.next()).value).toMatchObject({ entry: { message: '1' } });
        await held.return();
        expect(await Promise.race([next, Promise.resolve('waits')])).toBe('waits');
      });
      expect((await next).value).toMatchObject({ entry: { message: '1' } });
      await tail.return();
    }),
  );

  test(
    'a lease is served by the master, whichever node is asked',
    shared(async () => {
      const lease = (id, holder) => at(id).call('PUT', '/leases/mailer', { holder, mode: 'renew' });
      expect([await lease(FOLLOWER, 'a'), await lease(LAGGING, 'b')]).toEqual([{ granted: true }, { granted: false }]);
      expect(await at(FOLLOWER).call('DELETE', '/leases/mailer?holder=a')).toEqual({ released: true });
    }),
  );

  describe('positions', () => positions(target));

  test(
    'an append is read after the master that acknowledged it has died',
    shared(async () => {
      const log = at(LAGGING, FOLLOWER, LEADER);
      await log.append('caught up', { w: 'all' });
      await cluster.untilAllVote(cluster.node(LEADER));
      await log.append('1', { stream: 'last' });
      await cluster.node(LEADER).kill();
      expect(await read(log, { stream: 'last' })).toEqual(['1']);
    }),
  );
});

test(
  'reads fail at a master that is paused, has no quorum or is dead, and say how to do without it',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const secondaries = cluster.secondaryIds.map((id) => cluster.node(id));
    const log = clientOf(cluster.nodes, { retryMs: 1_000 });
    const old = await log.append('old', { w: 'all' });
    for (const node of secondaries) await clientOf([node]).get(old, { committed: true });
    const absent = { seq: 9, stream: 'absent' };

    master.process.signal('SIGSTOP');
    await expectUnconfirmed(log, absent, /does not answer|has waited at|\(503\)/);
    master.process.signal('SIGCONT');
    await cluster.ready(master);

    for (const node of secondaries) node.process.signal('SIGSTOP');
    await expectUnconfirmed(clientOf([master], { retryMs: 5_000 }), absent, /majority/);
    for (const node of secondaries) node.process.signal('SIGCONT');
    await cluster.ready(master);

    const receipt = await log.append('paid', { stream: 'order', w: 'all' });
    await master.kill();
    await expectUnconfirmed(log, { ...absent, stream: 'order' }, /does not answer|\(503\)/);
    await expectUnconfirmed(clientOf([secondaries[0]], { retryMs: 1_000 }), absent, /does not answer|\(503\)/);
    expect(await log.get(old.seq, { linearizable: false })).toMatchObject({ message: 'old' });
    expect(await read(log, { limit: 1, linearizable: false })).toEqual(['old']);
    expect(await read(log, { limit: 1, minSeq: old })).toEqual(['old']);
    expect(await read(log, { stream: 'order', committed: false })).toEqual(['paid']);
    expect(await log.get(receipt)).toMatchObject({ message: 'paid' });
    expect(await read(log, { minSeq: receipt })).toEqual(['old', 'paid']);
  }),
);

test(
  'no read shows the entry of a master that is cut off from the broker',
  onCluster({}, async (cluster) => {
    const link = await TcpProxy.open(brokerUrl());
    try {
      const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
      const [former] = await Promise.all([cluster.startMaster({ AMQP_URL: link.url }), ...secondaries]);
      await cluster.ready(former);
      await cluster.untilAllVote();
      const next = await cluster.startMaster({ NODE_ID: 'standby', STANDBY: 'true' });
      const stream = 'order-1';
      await clientOf([former]).append('placed', { w: 'all' });
      link.partition();
      const paying = clientOf([former]).append('paid', { stream, w: 'majority', timeoutMs: 300 });
      await expect(paying).rejects.toMatchObject({ name: 'TimeoutError' });
      await former.untilShows(['placed', 'paid']);
      const cutOff = clientOf([former], { retryMs: 5_000 });
      await expectUnconfirmed(cutOff, { seq: 2, stream }, /\(503\)/);
      expect(await read(cutOff, { linearizable: false })).toEqual(['placed']);
      expect(await cutOff.get(2, { linearizable: false })).toBeNull();

      link.cut('RST');
      await clientOf([next]).append('cancelled', { stream, w: 'majority' });
      expect(await former.messages()).toEqual(['placed', 'paid']);
      expect(await read(clientOf([former, next]))).toEqual(['placed', 'cancelled']);
      expect(await read(clientOf([former, next]), { prefix: 'order-' })).toEqual(['cancelled']);
      expect(await clientOf([former, next]).get(2)).toMatchObject({ message: 'cancelled' });
    } finally {
      await link.close();
    }
  }),
);

coveredBy('integration/cli-reads')(
  'with QUORUM_APPEND=false and absent voters, only committed: false shows a new entry',
  onCluster({ env: { QUORUM_APPEND: 'false' } }, async (cluster) => {
    const master = await cluster.start();
    const log = clientOf([master], { retryMs: 5_000 });
    await log.append('old', { w: 'all' });
    await Promise.all(cluster.secondaryIds.map((id) => cluster.node(id).kill()));
    const receipt = await log.append('new', { stream: 'alone', w: 1 });
    await expectUnconfirmed(log, receipt, /majority/);
    await expect(read(log, { timeoutMs: 0 })).rejects.toThrow('committed: false');
    expect(await read(log, { linearizable: false })).toEqual(['old']);
    expect(await read(log, { committed: false })).toEqual(['old', 'new']);
  }),
);

test(
  'a restricted grant reads, looks up and lists its own streams',
  onCluster(
    {
      secondaries: [],
      env: {
        API_TOKEN: 'api-token',
        GRANTS_FILE: writeGrants({ ...TEAMS, orders: { ...TEAMS.orders, read: ['orders.'] } }),
      },
    },
    async (cluster) => {
      const master = await cluster.startMaster();
      const [orders, shipping] = ['orders-token', 'shipping-token'].map((token) => clientOf([master], { token }));
      const foreign = await shipping.append('1', { stream: 'shipping.a' });
      const own = await orders.append('1', { stream: 'orders.a' });
      const { log: _, shared: __, ...permitted } = READS;
      for (const shows of Object.values(permitted)) expect(await shows(orders, own)).toBe(true);
      expect(await all(orders.json().read({ from: own.seq, limit: 1 }))).toMatchObject([{ value: 1 }]);
      expect(await orders.get(own.seq + 1)).toBeNull();
      await expect(orders.get(foreign.seq)).rejects.toMatchObject({ kind: 'not-permitted' });
    },
  ),
);

test.each([
  ...beyondCiSample(['without retry', {}], ['with park', { retry: { attempts: 1, park: copyTo('parked') } }]),
  ['with handlerTimeoutMs and park', { handlerTimeoutMs: 2_000, retry: { attempts: 2, park: copyTo('parked') } }],
])("a handler's reads outlast an outage of the master, %s", (_, options) =>
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const log = clientOf(cluster.nodes, { retryMs: 'handlerTimeoutMs' in options ? 30_000 : 1_000 });
    const { seq } = await log.append('referenced', { w: 'all' });
    await log.append(`${seq}`, { stream: 'in', w: 'all' });
    let calls = 0;
    const consumer = log.consume(
      'reader',
      { ...options, stream: 'in', onWarning: () => undefined },
      async ([entry]) => {
        calls += 1;
        if (calls === 1) await master.kill();
        const { message } = await log
          .get(Number(entry.message))
          .catch((cause) => Promise.reject(new Error('the lookup failed', { cause })));
        return [{ stream: 'out', message }];
      },
    );
    await Promise.race([
      consumer.done,
      eventually('four calls', () => expect(calls).toBeGreaterThan(3), { withinMs: 60_000 }),
    ]);
    await cluster.ready(await cluster.startMaster({ HTTP_PORT: new URL(master.url).port }));
    await consumer.caughtUp();
    await consumer.stop();
    expect([await read(log, { stream: 'out' }), await read(log, { stream: 'parked' })]).toEqual([['referenced'], []]);
  })(),
);

describe('updates, consumers and the Emmett store', () => {
  withoutFailoverPolicy();
  const adding = (...streams: string[]) => ({ ...SUM, streams, decide: () => [{ stream: streams[0], message: '1' }] });
  async function finish(worker) {
    await worker.caughtUp();
    await worker.stop();
  }
  const CALLS = {
    update: (log) => log.update(adding('a')),
    'an update of two streams': (log) => log.update(adding('a', 'b')),
    'an update without output': (log) => log.update({ ...adding('a'), decide: () => [] }),
    "a view's update": (log) => log.json().update({ ...adding('a'), decide: () => [{ value: 1 }] }),
    'a refused claim': (log) =>
      log
        .update({ ...adding('b'), decide: () => [{ stream: 'a', expectedVersion: 0, message: '' }] })
        .catch(({ name }) => expect(name).toBe('ConflictError')),
    'a consumer': (log) => finish(log.consume('copier', { stream: 'a' }, copyTo('out'))),
    'a subscription to a part of a unit': (log) => finish(log.subscribe({ stream: 'unit' }, () => undefined)),
    'a subscription by prefix': (log) => finish(log.subscribe({ prefix: 'a' }, () => undefined)),
    "Emmett's append": (log) => getRlogEventStore(log).appendToStream('cart', [{ type: 'Added', data: {} }]),
    "Emmett's read": (log) => getRlogEventStore(log).readStream('cart'),
  };

  test(
    'ask for no more confirmations than they need',
    onCluster({ secondaries: [] }, async (cluster) => {
      const { url } = await cluster.start();
      let count = 0;
      const spy: typeof fetch = (to, init) => {
        if (String(to).includes('linearizable=true')) count += 1;
        return fetch(to, init);
      };
      const log = new RlogClient({ urls: [url], fetch: spy });
      await log.appendMany(['unit', 'rest'].map((stream) => ({ stream, message: '1' })));
      const counts: Record<string, number> = {};
      for (const [name, call] of Object.entries(CALLS)) {
        count = 0;
        await call(log);
        counts[name] = count;
      }
      expect(counts).toEqual({
        update: 0,
        'an update of two streams': 0,
        'an update without output': 1,
        "a view's update": 0,
        'a refused claim': 1,
        'a consumer': 7,
        'a subscription to a part of a unit': 2,
        'a subscription by prefix': 1,
        "Emmett's append": 0,
        "Emmett's read": 1,
      });
    }),
  );
});
