/**
 * Which path a call takes after another one has failed, and which node its error names, in simulated time.
 */
import { connect, delayed, down, endWithin, never, receipt, refusal } from './scripted-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const pass = (ms) => jest.advanceTimersByTimeAsync(ms);
const as = (role) => new Response(null, { headers: { 'Rlog-Role': role, 'Rlog-Epoch': '1' } });
const forwarded = () => receipt(201, { 'Rlog-Master': 'http://a' });

/** Resolves with the duration of a call, or with its error. */
async function timed(call) {
  const since = performance.now();
  const ended = call.then(() => performance.now() - since);
  for (;;) {
    const end = await endWithin(50, ended);
    if (end !== 'open') return end;
  }
}

describe('if only the path to the master is broken, and the secondaries forward', () => {
  function connectPast(fault) {
    const path = { fault };
    const direct = () => receipt(201, { 'Rlog-Role': 'master', 'Rlog-Epoch': '1' });
    const answer = (_, host) => (host === 'a' ? (path.fault?.() ?? direct()) : delayed(5, forwarded()));
    const probe = (host) => (host === 'a' ? (path.fault?.() ?? delayed(20, as('master'))) : as('secondary'));
    return { path, ...connect(answer, { urls: ['a', 'b', 'c'], probe, retryMs: 30_000 }) };
  }

  test.each([
    ['drops packets', never, {}],
    ['drops packets, and calls have a deadline', never, { timeoutMs: 2_000 }],
    ['refuses connections', down, {}],
  ])('only the first append takes that path, which %s', async (_, fault, options) => {
    const { log, sent, path } = connectPast(null);
    await timed(log.append('before'));
    path.fault = fault;
    await timed(log.append('first', options));
    const before = sent.length;
    const durations = [];
    for (let count = 0; count < 5; count += 1) {
      durations.push(await timed(log.append('later', options)));
      await pass(count * 5_000);
    }
    expect(durations).toEqual([5, 5, 5, 5, 5]);
    expect(sent.slice(before).map(({ host }) => host)).not.toContain('a');
  });

  test('appends return to the master once it answers again, even if a probe takes longer than an append', async () => {
    const { log, sent, path } = connectPast(never);
    await timed(log.append('first'));
    await timed(log.append('forwarded'));
    path.fault = null;
    await pass(1_000);
    await timed(log.append('probes the master'));
    await timed(log.append('direct'));
    expect(sent.slice(-3).map(({ host }) => host === 'a')).toEqual([false, false, true]);
  });
});

describe('if a NAT has forgotten the connection of an append to a forwarding secondary', () => {
  const WAITS = {
    waitFor: (log, seq) => log.waitFor(seq, { w: 'all' }),
    'waitFor with a number': (log, seq) => log.waitFor(seq, { w: 3 }),
    'waitFor with a majority': (log, seq) => log.waitFor(seq),
    'reads of a future entry': (log, seq) => log.streamInfo('s', { linearizable: true, minSeq: seq }),
    'appends of writers': (log) => log.writer().append('waits', { w: 'all' }),
  };
  const OFFSETS = Array.from({ length: 30 }, (_, at) => -3_000 + 1_450 * at);

  /** The waits begin `offsetMs` before the append. Only a copy of the append is answered. */
  async function appendBeside(wait, offsetMs, options) {
    const isLost = ({ body }) => body?.includes('"lost"');
    const answer = () => (isLost(sent.at(-1)) && sent.filter(isLost).length > 1 ? forwarded() : never());
    const { log, sent } = connect(answer, { urls: ['b'], probe: () => as('secondary'), retryMs: 30_000 });
    setTimeout(() => [1, 2, 3, 4].map((seq) => wait(log, seq).catch(String)), -offsetMs);
    await pass(Math.max(0, offsetMs));
    const ms = await timed(log.append('lost', options));
    jest.clearAllTimers();
    return ms;
  }

  test.each(Object.entries(WAITS))('the append takes at most 20 s beside %s', async (_, wait) => {
    const durations = [];
    for (const [at, offsetMs] of OFFSETS.entries())
      durations.push(await appendBeside(wait, offsetMs, [{}, { w: 1 }, { w: 'majority' }][at % 3]));
    expect(Math.max(...durations)).toBeLessThanOrEqual(20_000);
  });

  test.each([{}, { w: 'majority' }])(
    'an append with %j that waits leaves the next copy to another call',
    async (options) => {
      const { log, sent } = connect(never, { probe: () => as('secondary'), retryMs: 30_000 });
      await endWithin(25_000, Promise.all([log.waitFor(1, { w: 'all' }), log.append('waits', options)]));
      expect(sent.slice(2).map(({ method }) => method)).toEqual(['POST', 'GET']);
    },
  );
});

describe('the error after the master has been silent for retryMs', () => {
  const SILENCE = 'http://a does not answer: neither a request nor a probe was answered in 10 s';
  const redirect = (url) => new Response(null, { status: 307, headers: { Location: url.replace('//b', '//a') } });

  function connectBeside(secondary) {
    const answer = (_, host) => (host === 'a' ? never() : secondary(sent.at(-1).url));
    const probe = (host) => (host === 'a' ? never() : down());
    const { log, sent } = connect(answer, { urls: ['a', 'b'], probe, retryMs: 10_000 });
    return log;
  }

  describe.each([
    ['an append', (log) => log.append('m')],
    ['a wait', (log) => log.waitFor(1)],
  ])('of %s', (_, run) => {
    test.each([
      ['is stopped', down],
      ['is silent too', never],
      ['redirects to the master', redirect],
    ])('names the master and the wait if the secondary %s', async (_, secondary) => {
      const error = await endWithin(14_000, run(connectBeside(secondary)));
      expect(error).toMatchObject({ name: 'UnreachableError', message: SILENCE });
    });

    test('is the refusal of a secondary, and names the wait too', async () => {
      const error = await endWithin(14_000, run(connectBeside(() => refusal('no-master', 503))));
      expect(error).toMatchObject({ kind: 'no-master', message: expect.stringContaining(SILENCE) });
    });
  });

  test('is also that of gathered reads', async () => {
    const log = connectBeside(down);
    const reads = ['x', 'y'].map((stream) => log.read({ stream }).next());
    expect(await endWithin(14_000, Promise.all(reads))).toMatchObject({
      message: expect.stringContaining(`${SILENCE}. To read without a master`),
    });
  });

  test('is also that of the appends that are queued behind the silent one', async () => {
    const log = connectBeside(down);
    const ends = await endWithin(25_000, Promise.allSettled(Array.from({ length: 6_000 }, () => log.append('m'))));
    expect(ends.filter(({ reason }) => !reason.message.includes(SILENCE))).toEqual([]);
  });
});

test.each([
  ['a read', (log) => log.health({ timeoutMs: 2_500 }), '2.5 s'],
  ['an append', (log) => log.append('m', { timeoutMs: 2_000 }), '3 s'],
])('the timeout of %s names the node and the wait', async (_, run, wait) => {
  const { log } = connect(never, { probe: never, retryMs: 30_000 });
  expect(await endWithin(3_000, run(log))).toMatchObject({
    name: 'TimeoutError',
    message: `no answer came in time; the request has waited at http://a for ${wait}`,
  });
});

test('the timeout of a read that has left a stale node names the node at which it waited', async () => {
  const positions = { 'Rlog-Epoch': '1', 'Rlog-Head': '1', 'Rlog-Commit': '1' };
  const stale = () => Response.json({}, { headers: { ...positions, 'Rlog-Stale': 'lagging' } });
  const current = (url) => (url.includes('/streams/') ? never() : Response.json([], { headers: positions }));
  const answer = (_, host) => (host === 'a' ? delayed(200, stale()) : current(sent.at(-1).url));
  const { log, sent } = connect(answer, { urls: ['a', 'b'], probe: never, retryMs: 30_000 });
  expect(await endWithin(2_100, log.streamInfo('s', { linearizable: false, timeoutMs: 1_000 }))).toMatchObject({
    message: 'no answer came in time; the request has waited at http://b for 1.8 s',
  });
});
