/**
 * A copy needs evidence that it will be served sooner, in simulated time. stall.system.test.ts shows what
 * that achieves.
 */
import { Attempt } from '#client/transport/attempt';
import { Cluster } from '#client/transport/cluster';
import { decide } from '#client/transport/failover';
import { Nodes } from '#client/transport/nodes';
import { connect, delayed, endWithin, never, receipt, refusal } from './scripted-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const as = (role, more = {}) => new Response(null, { headers: { 'Rlog-Role': role, 'Rlog-Epoch': '1', ...more } });
const read = (log, stream = 's') => log.read({ stream }).next();
const CALLS = Object.entries({
  'a read': read,
  'a linearizable read': (log) => log.read({ linearizable: true }).next(),
  'gathered reads': (log) => Promise.all([read(log, 'a'), read(log, 'b')]),
  'an append': (log) => log.append('m'),
  'an update': (log) => log.update({ streams: ['s'], initial: () => 0, evolve: () => 0, decide: () => [] }),
});

describe.each(CALLS)('%s', (_, run) => {
  test('at a silent address is sent once, and fails after retryMs', async () => {
    const { log, sent } = connect(never, { probe: never, retryMs: 20_000 });
    const call = run(log);
    expect(await endWithin(19_800, call)).toBe('open');
    expect(sent.map(({ signal }) => signal.aborted)).toEqual([false]);
    expect(await endWithin(300, call)).toMatchObject({
      name: 'UnreachableError',
      message: expect.stringContaining('20 s'),
    });
    expect([sent.length, jest.getTimerCount()]).toEqual([1, 0]);
  });

  test('at three silent addresses fails soon after retryMs', async () => {
    const { log, sent } = connect(never, { urls: ['a', 'b', 'c'], probe: never, retryMs: 20_000 });
    expect(await endWithin(26_200, run(log))).toMatchObject({ name: 'UnreachableError' });
    expect(sent.filter(({ host }) => host === 'a')).toHaveLength(1);
  });

  test.each([
    ['answers them late', () => delayed(1_500, as('master'))],
    ['is not reached by a proxy', () => new Response('', { status: 504 })],
  ])('gets no copy from the probes of a node that %s', async (_, probe) => {
    const { log, sent } = connect(never, { probe, retryMs: 30_000 });
    expect([await endWithin(14_000, run(log)), sent.length]).toEqual(['open', 1]);
  });

  test.each([
    [0, 1_100],
    [700, 9_000],
  ])('gets a copy on a new connection if probes take %i ms, within %i ms', async (probeMs, withinMs) => {
    const { log, sent } = connect(never, { probe: () => delayed(probeMs, as('master')), retryMs: 30_000 });
    await endWithin(withinMs, run(log));
    expect([sent[0].signal.aborted, sent[1].headers.Connection]).toEqual([false, 'close']);
  });
});

test('a call that fails after a silence has the ids of its entries, and may be stored', async () => {
  const { log } = connect(never, { probe: never, retryMs: 5_000 });
  expect(await endWithin(5_100, log.append('m', { id: 'x' }))).toMatchObject({ stored: 'unknown', id: 'x' });
});

test('a call that has waited long at a healthy node has all of retryMs when that node goes silent', async () => {
  let probe = (): unknown => as('master');
  const call = connect(never, { probe: () => probe(), retryMs: 10_000 }).log.append('m');
  await endWithin(60_000, call);
  probe = never;
  expect(await endWithin(9_000, call)).toBe('open');
  expect(await endWithin(2_000, call)).toMatchObject({ name: 'UnreachableError' });
});

test('appends that are queued behind a silent request fail within twice retryMs', async () => {
  const { log } = connect(never, { probe: never, retryMs: 10_000 });
  const calls = Promise.allSettled(Array.from({ length: 12_000 }, () => log.append('m')));
  const ends = await endWithin(20_500, calls);
  expect(new Set(ends.map(({ reason }) => reason.name))).toEqual(new Set(['UnreachableError']));
});

test.each([
  ['is resent if the master answers probes', () => as('master'), true],
  ['stays open while probes are queued too', never, false],
])('an append that a later one has overtaken %s', async (_, probe, isResent) => {
  const isFollower = () => sent.at(-1).headers['Rlog-Order'].includes('after=');
  const { log, sent } = connect(() => (isFollower() ? refusal('out-of-order', 503) : never()), {
    probe,
    retryMs: 30_000,
  });
  await endWithin(200, log.append('queued'));
  await endWithin(8_000, log.append('overtakes'));
  expect(sent[0].signal.aborted).toBe(isResent);
  expect(sent.length).toBeLessThanOrEqual(isResent ? 20 : 2);
});

test('appends wait for a silent master in one batch, instead of following the first', async () => {
  const { log, sent } = connect((n) => (n === 1 ? delayed(3_000, receipt(201)) : never()), {
    probe: never,
    retryMs: 30_000,
  });
  for (const message of 'abcd') await endWithin(700, log.append(message));
  await jest.advanceTimersByTimeAsync(400);
  expect(sent.map(({ at, body }) => [at, body.split('\n').length])).toEqual([
    [0, 1],
    [3_000, 3],
  ]);
});

test('a dead pool of connections is replaced by the second probe', async () => {
  const isNew = ({ headers }) => headers?.Connection === 'close';
  const probe = (_, request) => (isNew(request) ? as('master') : never());
  const { log, sent } = connect(() => (isNew(sent.at(-1)) ? Response.json({}) : never()), { probe, retryMs: 30_000 });
  expect(await endWithin(650, log.health())).toEqual({});
});

test('probes take a connection of their own until one shows that the request has left the accept queue', () => {
  const cluster = new Cluster(['a']);
  const request = {
    baseUrl: 'a',
    since: 0,
    needs: 'master',
    remedy: null,
    silenceMsMax: 1_000,
    attempt: new Attempt(),
  };
  const probeAt = (now) => decide(cluster, [request], { now, connectionsMax: Infinity })[0].probes[0];
  expect(probeAt(300).isAlone).toBe(true);
  cluster.recordTiming('a', 'master', { askedAt: 300, answeredAt: 302 });
  expect(probeAt(600).isAlone).toBe(false);
});

test('a silent address gets ever fewer probes', async () => {
  const times = [];
  const probe = (_, { at }) => times.push(at) && never();
  await endWithin(29_000, connect(never, { probe, retryMs: 30_000 }).log.append('m'));
  expect(times.slice(0, 7)).toEqual([300, 1_300, 3_300, 6_300, 12_300, 18_300, 24_300]);
});

test('a read leaves a silent node for a stale one after 3 s', async () => {
  const stale = { 'Rlog-Stale': 'no-master' };
  const answer = (_, host) => (host === 'a' ? never() : Response.json({ host }, { headers: stale }));
  const probe = (host) => (host === 'a' ? never() : as('secondary', stale));
  const { log } = connect(answer, { urls: ['a', 'b'], probe, retryMs: 30_000 });
  expect(await endWithin(3_100, log.health())).toEqual({ host: 'b' });
});

test('a read that the other node refuses returns to a silent node ever later', async () => {
  const answer = (_, host) => (host === 'a' ? never() : refusal('not-ready', 503));
  const probe = (host) => (host === 'a' ? never() : as('secondary'));
  const { log, sent } = connect(answer, { urls: ['a', 'b'], probe, retryMs: 20_000 });
  expect(await endWithin(30_000, log.health())).toBeInstanceOf(Error);
  expect(sent.filter(({ host }) => host === 'a').length).toBeLessThanOrEqual(4);
});

test('a tail keeps its connection to a node that is stalled', async () => {
  const event = Buffer.from('id: 1\ndata: {"seq":1}\n\n');
  const body = () => new ReadableStream({ start: async (stream) => stream.enqueue(await delayed(12_000, event)) });
  const answer = () => new Response(body(), { headers: { 'Rlog-First': '1' } });
  const { log, sent } = connect(answer, { probe: never, retryMs: 30_000 });
  expect([await endWithin(12_010, log.tail().next()), sent.length]).toMatchObject([{ value: { entry: {} } }, 1]);
});

describe('at a frozen first URL', () => {
  const page = (host) => Response.json({ host }, { headers: { 'Rlog-Role': 'secondary' } });

  test('gathered reads try the other URL before they fail, also without evidence', async () => {
    const empty = () => new Response('', { headers: { 'Rlog-Commit': '0', 'Rlog-Count': '0' } });
    const { log } = connect((_, host) => (host === 'a' ? never() : empty()), {
      urls: ['a', 'b'],
      probe: never,
      retryMs: 10_000,
    });
    expect(await endWithin(10_100, Promise.all([read(log, 'x'), read(log, 'y')]))).toMatchObject([
      { done: true },
      { done: true },
    ]);
  });

  test('a read leaves after 3 s for a node on a slow link', async () => {
    const probe = (host) => (host === 'a' ? never() : delayed(1_000, as('secondary')));
    const { log } = connect((_, host) => (host === 'a' ? never() : page(host)), {
      urls: ['a', 'b'],
      probe,
      retryMs: 30_000,
    });
    expect(await endWithin(3_100, log.health())).toEqual({ host: 'b' });
  });

  test('an append leaves a known secondary after 1 s, although an older call rightly waits', async () => {
    const forwarded = () => receipt(201, { 'Rlog-Master': 'http://master' });
    const answer = (n, host) => (n === 1 || (host === 'b' && sent.at(-1).method === 'POST') ? forwarded() : never());
    const probe = (host) => (host === 'a' ? never() : as('secondary'));
    const { log, sent } = connect(answer, { urls: ['a', 'b'], probe, retryMs: 30_000 });
    await endWithin(10, log.append('before'));
    await endWithin(100, log.waitFor({ seq: 1 }, { w: 'all' }));
    expect(await endWithin(1_100, log.append('m'))).toMatchObject({ seq: 1 });
  });
});

test('a request that names its node fails there after 3 s, so that the next attempt can pick another', async () => {
  const fetch = (_, { signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject));
  const nodes = new Nodes({ urls: ['http://a', 'http://b'], token: null, retryMs: 30_000, fetch });
  const exchange = nodes.exchange({ path: '/messages', baseUrl: 'http://b' }, new Attempt(0, nodes.newRetries()));
  expect(await endWithin(3_100, exchange)).toMatchObject({ name: 'UnreachableError' });
});

test('gathered reads at a silent address spend a short retryMs once', async () => {
  const { log, sent } = connect(never, { probe: never, retryMs: 5_000 });
  expect(await endWithin(5_100, Promise.all([read(log, 'x'), read(log, 'y')]))).toMatchObject({ stored: false });
  expect(sent).toHaveLength(1);
});

test("a silent tail fails after retryMs if probes get a proxy's 503", async () => {
  const answer = () => new Response(new ReadableStream(), { headers: { 'Rlog-First': '1' } });
  const { log } = connect(answer, { probe: () => new Response('', { status: 503 }), retryMs: 10_000 });
  expect(await endWithin(12_100, log.tail().next())).toMatchObject({ name: 'UnreachableError' });
});

describe('where only secondaries answer probes', () => {
  const options = { probe: () => as('secondary'), retryMs: 30_000 };

  test('a client sends one copy in 15 s, for the request that was silent longest', async () => {
    const { log, sent } = connect(never, options);
    await endWithin(45_000, Promise.all([1, 2, 3].map((seq) => log.waitFor(seq))));
    const [first, second, third] = sent.slice(3).map(({ at }) => at);
    expect(first).toBe(4_000);
    expect(Math.min(second - first, third - second)).toBeGreaterThanOrEqual(15_000);
    expect(sent.slice(3).map(({ url }) => url.match(/messages\/(\d)/)[1])).toEqual(['1', '2', '3']);
  });

  test('all requests leave a frozen secondary once a copy has won', async () => {
    const { log } = connect((n) => (n <= 3 ? never() : receipt(200)), options);
    expect(await endWithin(5_000, Promise.all([1, 2, 3].map((seq) => log.waitFor(seq))))).toHaveLength(3);
  });

  test('a secondary that hears no master gets no copy', async () => {
    const { log, sent } = connect(never, { ...options, probe: () => as('secondary', { 'Rlog-Stale': 'no-master' }) });
    expect([await endWithin(20_000, log.append('m')), sent.length]).toEqual(['open', 1]);
  });
});
