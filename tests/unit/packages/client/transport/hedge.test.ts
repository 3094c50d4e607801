/** Hedged requests, overlap and 401s, in simulated time. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { connect, delayed, down, endWithin, never, receipt, refusal } from './scripted-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

describe('a silent read', () => {
  test('is answered by another node, where the next read begins', async () => {
    const { log, sent } = connect((_, node) => (node === 'a' ? never() : Response.json({ node })), {
      urls: ['a', 'b'],
    });
    expect(await endWithin(310, log.health())).toEqual({ node: 'b' });
    expect(await endWithin(10, log.health())).toEqual({ node: 'b' });
    expect([sent[0].signal.aborted, jest.getTimerCount()]).toEqual([true, 0]);
  });

  test('does not wait for its frozen master again when the other node turns stale', async () => {
    const answer = (n) => Response.json({ n }, { headers: n > 2 ? { 'Rlog-Stale': 'no-master' } : {} });
    const { log } = connect((n, host) => (host === 'a' ? never() : answer(n)), { urls: ['a', 'b'] });
    expect(await endWithin(310, log.streamInfo('s', { linearizable: false }))).toEqual({ n: 2 });
    expect(await endWithin(100, log.streamInfo('s', { linearizable: false }))).toEqual({ n: 3 });
  });

  test('gets copies that back off, and each replaces the last', async () => {
    const { log, sent } = connect(never);
    expect(await endWithin(40_000, log.health())).toBe('open');
    expect(sent.map(({ at }) => at)).toEqual([0, 300, 600, 1_200, 2_400, 4_800, 9_600, 19_200, 34_200]);
    expect(sent.filter(({ signal }) => !signal.aborted)).toEqual([sent[0], sent.at(-1)]);
  });

  test.each([
    ['503', ['a'], () => refusal('not-ready', 503)],
    ['500', ['a'], () => refusal('unreadable', 500)],
    ['401', ['a'], () => refusal('unauthorized', 401)],
    ['refused connection', ['a'], down],
    ['400', ['a', 'b'], () => refusal('invalid-request', 400)],
    ['stale answer', ['a', 'b'], () => Response.json({}, { headers: { 'Rlog-Stale': 'lagging' } })],
  ])("outlasts another node's %s", async (_, urls, other) => {
    const { log } = connect(
      (n, host) => (n > 1 && host === urls.at(-1) ? other() : delayed(12_000, Response.json({ n }))),
      { urls },
    );
    expect(await endWithin(12_010, log.health())).toEqual({ n: 1 });
  });

  test('outlasts probes that a balancer gives to a frozen node', async () => {
    let probes = 0;
    const probe = () => (probes++ % 3 === 0 ? never() : new Response());
    const { log } = connect((n) => delayed(12_000, Response.json({ n })), { probe });
    expect(await endWithin(12_010, log.health())).toEqual({ n: 1 });
  });

  test('reaches a current node soon after a balancer has dropped a stale one', async () => {
    let isDropped = false;
    const probe = () => new Response('', { headers: isDropped ? {} : { 'Rlog-Stale': 'no-master' } });
    const call = connect(() => (isDropped ? Response.json({}) : never()), { probe }).log.health();
    expect(await endWithin(20_000, call)).toBe('open');
    isDropped = true;
    expect(await endWithin(2_100, call)).toEqual({});
  });

  test('gives up its copy when a pool of two connections has none left for probes', async () => {
    const probe = () => (sent.filter(({ signal }) => !signal.aborted).length < 2 ? new Response() : never());
    const { log, sent } = connect((n) => delayed(12_000, Response.json({ n })), { probe });
    expect(await endWithin(12_010, log.health())).toEqual({ n: 1 });
  });

  test('fails after retryMs if no probe is answered', async () => {
    const call = connect(never, { probe: never, retryMs: 10_000 }).log.health();
    expect(await endWithin(9_900, call)).toBe('open');
    expect(await endWithin(200, call)).toMatchObject({ name: 'UnreachableError' });
  });

  test('fails after retryMs also when slow answers have raised the tolerated silence', async () => {
    const { log } = connect((n) => (n < 40 ? delayed(1_000, Response.json({})) : never()), {
      probe: never,
      retryMs: 60_000,
    });
    for (let count = 0; count < 30; count += 1) await endWithin(1_000, log.health());
    const calls = Promise.all(Array.from({ length: 12 }, () => log.health()));
    expect(await endWithin(70_000, calls)).toMatchObject({ name: 'UnreachableError' });
  });

  test("gets a copy with its own caller's current token", async () => {
    const caller = new AsyncLocalStorage();
    const { log, sent } = connect(never, { token: () => `${caller.getStore()}-${sent.length < 2 ? 'old' : 'new'}` });
    await endWithin(400, Promise.all(['ann', 'bob'].map((name) => caller.run(name, () => log.health()))));
    expect(sent.map(({ headers }) => headers.Authorization.slice(7))).toEqual([
      'ann-old',
      'bob-old',
      'ann-new',
      'bob-new',
    ]);
  });

  test('is rarely hedged on a link that is always slow', async () => {
    const { log, sent } = connect(() => delayed(500, Response.json({})));
    for (let count = 0; count < 200; count += 1) await endWithin(500, log.health());
    expect(sent.length).toBeLessThanOrEqual(204);
  });
});

test('a silent tail resumes on a new connection, at no cost to its retries', async () => {
  const event = 'id: 1\ndata: {"seq":1}\n\n';
  const { log } = connect(
    (n) => new Response(n < 3 ? new ReadableStream() : event, { headers: { 'Rlog-First': '1' } }),
  );
  expect(await endWithin(10_000, log.tail().next())).toMatchObject({ value: { entry: { seq: 1 } } });
});

test('a tail whose first bytes always take 4 s gets them', async () => {
  const event = Buffer.from('id: 1\ndata: {"seq":1}\n\n');
  const body = () => new ReadableStream({ start: async (stream) => stream.enqueue(await delayed(4_000, event)) });
  const { log } = connect(() => new Response(body(), { headers: { 'Rlog-First': '1' } }));
  expect(await endWithin(8_000, log.tail().next())).toMatchObject({ value: { entry: { seq: 1 } } });
});

test('an answer that has all its receipts but no end is closed, without a copy', async () => {
  const body = new ReadableStream({ start: (stream) => stream.enqueue(Buffer.from('{"seq":1,"status":201}\n')) });
  const { log, sent } = connect(() => new Response(body));
  expect(await endWithin(5_000, log.append('m'))).toMatchObject({ seq: 1 });
  expect(sent.map(({ signal }) => signal.aborted)).toEqual([true]);
});

test('a call that may be sent only once is never hedged', async () => {
  const { log, sent } = connect(never);
  expect([await endWithin(30_000, log.transfer('b')), sent.length]).toEqual(['open', 1]);
});

test('a call that may be sent only once waits for the successor of a frozen master', async () => {
  const headers = { 'Rlog-Role': 'secondary', 'Rlog-Epoch': '1' };
  const probe = (host) => (host === 'a' ? never() : new Response('', { headers }));
  const { log, sent } = connect(() => refusal('conflict', 409), { urls: ['a', 'b'], probe });
  const call = log.transfer('c');
  expect([await endWithin(1_500, call), sent]).toEqual(['open', []]);
  Object.assign(headers, { 'Rlog-Role': 'master', 'Rlog-Epoch': '2' });
  expect(await endWithin(1_000, call)).toMatchObject({ status: 409, stored: false });
});

test('appends with signals shorter than a hedge leave a frozen node', async () => {
  const { log, sent } = connect(never, { urls: ['a', 'b'], probe: never });
  for (const message of 'xyz') {
    const stop = new AbortController();
    setTimeout(() => stop.abort(), 200);
    expect(await endWithin(400, log.append(message, { signal: stop.signal }))).toMatchObject({ name: 'AbortedError' });
  }
  expect(sent.map(({ host }) => host)).toEqual(['a', 'a', 'b']);
});

describe('the pace of probes', () => {
  const stateOf = (role, epoch, more = {}) => ({ 'Rlog-Role': role, 'Rlog-Epoch': epoch, ...more });

  test.each([
    ['every third, and the others take 520 ms', (n) => (n % 3 === 0 ? never() : delayed(520, new Response()))],
    ['five of six', (n) => (n % 6 === 0 ? new Response() : never())],
  ])('keeps a healthy wait although a frozen node gets %s', async (_, answer) => {
    let probes = 0;
    const { log } = connect(() => delayed(12_000, receipt(201)), { probe: () => answer(++probes) });
    expect(await endWithin(12_010, log.append('m'))).toMatchObject({ seq: 1 });
  });

  test('promptly finds a master that has refused connections for long', async () => {
    let b = down;
    const cutOff = () => receipt(200, stateOf('master', '1', { 'Rlog-Stale': 'no-quorum' }));
    const probe = (host) => (host === 'a' ? cutOff() : b());
    const call = connect((_, host) => (host === 'a' ? never() : b()), { urls: ['a', 'b'], probe }).log.append('m');
    expect(await endWithin(10_500, call)).toBe('open');
    b = () => receipt(201, stateOf('master', '2'));
    expect(await endWithin(400, call)).toMatchObject({ seq: 1 });
  });

  test('and of copies is back to normal a minute after an outage', async () => {
    let silent = Number.POSITIVE_INFINITY;
    const probe = () => (Number.isFinite(silent) ? new Response() : never());
    const { log, sent } = connect((n) => (n > silent ? Response.json({}) : never()), { probe });
    expect(await endWithin(60_000, log.append('m'))).toMatchObject({ name: 'UnreachableError' });
    silent = sent.length + 1;
    expect(await endWithin(310, log.health())).toEqual({});
  });
});

describe("an append's copy", () => {
  test('passes a slow secondary that answers its probes', async () => {
    const probe = (host) => new Response(null, { headers: { 'Rlog-Role': host === 'a' ? 'secondary' : 'master' } });
    const { log } = connect((_, host) => (host === 'a' ? never() : receipt(201)), { urls: ['a', 'b'], probe });
    expect(await endWithin(1_100, log.append('m'))).toMatchObject({ repeated: false });
  });

  test('waits out the upload, and has a higher number', async () => {
    const { log, sent } = connect((n) => (n === 1 ? never() : receipt(201)));
    expect(await endWithin(6_200, log.append('x'.repeat(500_000)))).toMatchObject({ repeated: false });
    const [first, second] = sent.map(({ headers }) => Number(/request=(\d+)$/.exec(headers['Rlog-Order'])[1]));
    expect(sent[1].at - sent[0].at).toBeGreaterThanOrEqual(6_000);
    expect(second).toBeGreaterThan(first);
  });

  test.each([
    [1_900, false],
    [2_200, true],
  ])('with status 200, beside an original that takes %i ms, gives repeated: %s', async (ms, repeated) => {
    const { log } = connect((n) => (n === 1 ? delayed(ms, receipt(201)) : receipt(200)));
    expect(await endWithin(2_500, log.append('m'))).toMatchObject({ repeated });
  });

  test('that finds no entry does not replace a slow refusal of its condition', async () => {
    const line = (name, status) => JSON.stringify({ type: `/problems/${name}`, status });
    const { log, sent } = connect((n) =>
      n === 1
        ? delayed(2_500, new Response(`${line('wrong-expected-seq', 409)}\n{"seq":1,"status":201}`))
        : new Response(`${line('out-of-order', 503)}\n{"seq":1,"status":200}`),
    );
    const ends = await endWithin(3_000, Promise.allSettled([log.append('b', { expectedSeq: 1 }), log.append('c')]));
    expect([ends, sent.length]).toMatchObject([[{ reason: { status: 409 } }, { value: { repeated: false } }], 2]);
  });

  test("makes the original's refusal say stored: unknown", async () => {
    const { log } = connect((n) => (n === 1 ? delayed(1_500, refusal('no-quorum', 503)) : never()));
    expect(await endWithin(2_000, log.append('m'))).toMatchObject({ name: 'RefusedError', stored: 'unknown' });
  });

  test('leaves as soon as a balancer shows a new epoch', async () => {
    let epoch = 1;
    const probe = () => new Response('', { headers: { 'Rlog-Epoch': `${epoch}` } });
    const call = connect(() => (epoch === 1 ? never() : receipt(201)), { probe }).log.append('m');
    expect(await endWithin(4_500, call)).toBe('open');
    epoch = 2;
    expect(await endWithin(400, call)).toMatchObject({ seq: 1 });
  });
});

test.each([
  ['direct', {}, true],
  ['forwarded', { 'Rlog-Master': 'http://master' }, false],
])('requests overlap only if they are not forwarded: %s', async (_, headers, overlaps) => {
  const { log, sent } = connect(() => delayed(20, receipt(201, headers)));
  const calls = Array.from({ length: 20 }, (_, at) => log.append('m', { w: 1 + (at % 2) }));
  expect(await endWithin(3_000, Promise.all(calls))).toHaveLength(20);
  expect(sent.some((request) => request.headers['Rlog-Order'].includes('after='))).toBe(overlaps);
});

describe.each([
  ['a read', (log) => log.health()],
  ['an append', (log) => log.append('m')],
])('after a 401, %s', (_, run) => {
  const denied = () => refusal('unauthorized', 401);
  const three = { urls: ['a', 'b', 'c'], token: 't', retryMs: 30_000 };

  test.each([
    ['another node', three, (_, host) => host === 'c'],
    ['another node, with a token function', { ...three, token: () => 't' }, (_, host) => host === 'c'],
    ['a new connection to a balancer', { token: 't' }, (n) => n === 3],
  ])('succeeds at %s', async (_, options, accepts) => {
    const { log } = connect((...request) => (accepts(...request) ? receipt(201) : denied()), options);
    expect(await endWithin(1_000, run(log))).toMatchObject({ seq: 1 });
  });

  test.each(['none', 'a', 'c'])('fails promptly with a wrong token; down: %s', async (dead) => {
    const { log } = connect((_, host) => (host === dead ? down() : denied()), three);
    expect(await endWithin(1_000, run(log))).toMatchObject({ name: 'RefusedError', status: 401, stored: false });
  });

  test('fails promptly with a wrong token when a proxy answers for a node that is down', async () => {
    const { log } = connect((_, host) => (host === 'c' ? new Response('', { status: 502 }) : denied()), three);
    expect(await endWithin(1_000, run(log))).toMatchObject({ name: 'RefusedError', status: 401 });
  });

  test('outlasts a rotation behind a balancer, but not a revocation', async () => {
    const { log } = connect((n) => (n === 1 || n === 12 ? receipt(201) : denied()), { ...three, urls: ['a'] });
    await endWithin(100, run(log));
    expect(await endWithin(4_000, run(log))).toMatchObject({ seq: 1 });
    expect(await endWithin(6_000, run(log))).toMatchObject({ name: 'RefusedError', status: 401 });
  });

  test('waits for a restarting node that has accepted the token', async () => {
    const { log } = connect((n, host) => {
      if (host !== 'a') return denied();
      return n === 1 || n > 20 ? receipt(201) : down();
    }, three);
    await endWithin(100, run(log));
    expect(await endWithin(10_000, run(log))).toMatchObject({ seq: 1 });
  });
});
