/** `update` against a whole master, over a link that can answer plain reads as a lagging node would. */
import { RlogClient } from '#client/client';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let master: Awaited<ReturnType<typeof startLoneMaster>>;
/** Appends and reads beside the client under test. */
let other: RlogClient;
let streams = 0;
let stream: string;

beforeAll(async () => {
  master = await startLoneMaster();
  other = new RlogClient({ urls: [master.url] });
});
afterAll(() => master.stop());
beforeEach(() => {
  streams += 1;
  stream = `s${streams}`;
});

const add = (name = stream) => other.append('other', { stream: name, w: 'majority' });
const versionOf = async (name = stream) => (await other.streamInfo(name)).version;
const counting = (decide, more = {}) => ({
  streams: [stream],
  initial: () => 0,
  evolve: (n) => n + 1,
  decide,
  ...more,
});
const appendCount = ([count]) => [{ message: String(count) }];

/** @param answers to the next plain reads */
function connect(...answers: (Response | undefined)[]) {
  const requests: string[] = [];
  const link = async (url, init) => {
    const kind = init.method === 'POST' ? 'append' : url.includes('linearizable') ? 'linearizable' : 'plain';
    if (/\/(messages|stream-pages)/.test(url)) requests.push(kind);
    return (url.includes('stream=') && kind === 'plain' && answers.shift()) || fetch(url, init);
  };
  return { log: new RlogClient({ urls: [master.url], fetch: link }), requests };
}

/** The answer that a node gives now, to be served later. */
async function recorded(changes = {}, names = [stream]) {
  const answer = await fetch(`${master.url}/stream-pages?stream=${names.join('&stream=')}`);
  return new Response(await answer.text(), { headers: { ...Object.fromEntries(answer.headers), ...changes } });
}

describe('a plain read', () => {
  test('suffices for a decision that is appended', async () => {
    await add();
    const { log, requests } = connect();
    expect(await log.update(counting(appendCount))).toMatchObject({ conflicts: 0, receipt: { count: 1 } });
    expect(requests).toEqual(['plain', 'append']);
  });

  test('is confirmed before a decision appends nothing, or refuses, and is decided once', async () => {
    const { log, requests } = connect();
    const refuse = jest.fn(() => Promise.reject(new Error('no')));
    expect(await log.update(counting(() => []))).toEqual({
      receipt: null,
      repeated: false,
      conflicts: 0,
      states: { [stream]: 0 },
      versions: { [stream]: 0 },
      snapshots: { [stream]: { state: 0, version: 0, token: expect.any(String) } },
    });
    await expect(log.update(counting(refuse))).rejects.toThrow('no');
    expect(refuse).toHaveBeenCalledTimes(1);
    expect(requests).toEqual(['plain', 'linearizable', 'plain', 'linearizable']);
  });

  const throwing = () => {
    throw new Error('insufficient funds');
  };
  describe.each([
    ['a secondary', () => ({ 'rlog-role': 'secondary', 'rlog-head': '0' })],
    ['a deposed master', () => ({ 'rlog-epoch': '0' })],
    ['a master whose commit lags', (seq) => ({ 'rlog-head': String(seq) })],
  ])('that is stale, from %s,', (_, changes) => {
    test.each([
      ['an error', throwing],
      ['an empty decision', () => undefined],
      ['a conflict', () => [{ message: 'stale' }]],
      ['a wrong expectedVersion', () => [{ message: 'stale', expectedVersion: 1 }]],
      ['a refused line', () => [{ message: 'x'.repeat(5_000) }]],
    ])('does not reach the caller as %s', async (_outcome, whenStale) => {
      const { seq: head } = await add('elsewhere');
      const { log } = connect(await recorded(changes(head + 1)));
      await add();
      const decide = ([count]) => (count === 0 ? whenStale() : [{ message: 'current' }]);
      expect(await log.update(counting(decide, { attempts: 1 }))).toMatchObject({ conflicts: 0, repeated: false });
      expect(await other.get(head + 2)).toMatchObject({ stream, version: 2, message: 'current' });
    });
  });

  test('that lacks an earlier call with the id finds that call', async () => {
    const { log } = connect(await recorded(), await recorded());
    await other.update(counting(appendCount, { id: stream }));
    const repeated = { receipt: null, repeated: true };
    expect(await log.update(counting(throwing, { id: stream }))).toMatchObject(repeated);
    expect(await log.update(counting(() => [{ message: 'new' }], { id: stream }))).toMatchObject(repeated);
    expect(await versionOf()).toBe(1);
  });

  test('of a stream that stays unchecked is confirmed before the append', async () => {
    const limit = `${stream}-limit`;
    const { log } = connect(await recorded({}, [stream, limit]));
    await add(limit);
    const decide = ([, limits]) => [{ stream, message: `${limits} limits` }];
    const { receipt } = await log.update(counting(decide, { streams: [stream, limit], allowUnchecked: true }));
    expect(await other.get(receipt)).toMatchObject({ message: '1 limits' });
  });

  test('gets all streams with one request, and so does its confirmation', async () => {
    const { log, requests } = connect();
    await log.update(counting(() => [], { streams: [stream, 'b', 'c'] }));
    expect(requests).toEqual(['plain', 'linearizable']);
  });

  test.each([
    ['more streams than a request takes', 40, 0, true],
    ['a stream that is longer than its page', 30, 300, true],
    ['a node without the route', 2, 0, false],
  ])('shows no half of a unit with %s', async (_, count, length, hasRoute) => {
    const names = Array.from({ length: count }, (_name, at) => `${stream}-${at}`);
    const both = [names[0], names.at(-1)].map((name) => ({ stream: name, message: 'half' }));
    await other.appendMany(Array(length).fill(both[1]));
    let reads = 0;
    const link = async (url, init) => {
      if (!hasRoute && url.includes('/stream-pages')) return new Response('', { status: 404 });
      if (url.includes('stream=') && ++reads <= 2) await other.appendMany(both, { w: 'majority' });
      return fetch(url, init);
    };
    const decide = jest.fn(() => both);
    await new RlogClient({ urls: [master.url], fetch: link }).update(counting(decide, { streams: names }));
    expect(decide.mock.calls.map(([states]) => [states[0], states.at(-1) - length])).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });

  test.each([
    ['says that it is stale', () => recorded({ 'rlog-stale': 'removed' })],
    ['refuses', () => Response.json({ type: '/problems/trimmed' }, { status: 410 })],
  ])('is not used when the node %s', async (_, answer) => {
    const { log, requests } = connect(await answer());
    await add();
    const decide = jest.fn(() => []);
    await log.update(counting(decide));
    expect([decide.mock.calls, requests]).toEqual([[[[1]]], ['plain', 'linearizable']]);
  });

  test('that was current counts its conflict', async () => {
    const decide = jest.fn(async () => (await add()) && [{ message: 'late' }]);
    const update = connect().log.update(counting(decide, { attempts: 1 }));
    await expect(update).rejects.toMatchObject({ name: 'ConflictError', version: 1, stored: false });
    expect(decide).toHaveBeenCalledTimes(1);
  });
});

describe('updates of one stream', () => {
  test('take turns in call order, also across streams and after a failure', async () => {
    const { log } = connect();
    const second = `${stream}-b`;
    const seen: number[] = [];
    const updates = Array.from({ length: 12 }, (_, at) => {
      const names = [[stream], [stream, second], [second, stream]][at % 3];
      const decide = (counts) => {
        if (at === 4) throw new Error('refused');
        seen[at] = counts[names.indexOf(stream)];
        return names.map((name) => ({ stream: name, message: 'm' }));
      };
      return log.update(counting(decide, { streams: names, attempts: 1 })).catch(({ message }) => message);
    });
    expect((await Promise.all(updates)).filter((result) => typeof result === 'string')).toEqual(['refused']);
    expect(seen).toEqual([0, 1, 2, 3, undefined, 4, 5, 6, 7, 8, 9, 10]);
  });

  test('stop waiting at their signal or deadline, without letting later ones overtake', async () => {
    let release: (value: unknown) => void;
    const held = new Promise((resolve) => {
      release = resolve;
    });
    const link = async (url, init) => (init.method !== 'POST' || (await held)) && fetch(url, init);
    const log = new RlogClient({ urls: [master.url], fetch: link });
    const leave = new AbortController();
    const [first, aborted, late, last] = [{}, { signal: leave.signal }, { timeoutMs: 30 }, {}].map((more) =>
      log.update(counting(appendCount, { attempts: 1, ...more })),
    );
    leave.abort();
    await expect(aborted).rejects.toMatchObject({ name: 'AbortedError', stored: false });
    await expect(late).rejects.toMatchObject({ name: 'TimeoutError', stored: false });
    release(true);
    await first;
    expect(await other.get((await last).receipt)).toMatchObject({ version: 2, message: '1' });
  });

  test('do not deadlock when a decision waits for another update', async () => {
    const { log } = connect();
    const decide = async (states) => {
      if (states[0] === 0) await log.update(counting(appendCount));
      return appendCount(states);
    };
    expect(await log.update(counting(decide))).toMatchObject({ conflicts: 1 });
    expect(await versionOf()).toBe(2);
  });

  test('share an outage: the waiting ones begin together when the first gives up', async () => {
    let [waiting, fail] = [0, () => undefined];
    const allAsked = new Promise((_, reject) => {
      fail = () => reject(new Error('down'));
    });
    const link = (url) => {
      if (url.includes('/stream-pages')) return Promise.reject(new Error('down'));
      if (url.includes('stream=')) waiting += 1;
      if (waiting === 4) fail();
      return waiting === 1 ? Promise.reject(new Error('down')) : allAsked;
    };
    const log = new RlogClient({ urls: [master.url], fetch: link, retryMs: 0 });
    const results = await Promise.allSettled([1, 2, 3, 4].map(() => log.update(counting(appendCount))));
    expect(results.map(({ reason }) => reason.message)).toEqual(Array(4).fill(expect.stringContaining('down')));
  });
});

it('copies only the bytes that the views in a snapshot show, and not the pool around them', async () => {
  const block = new Uint8Array(64 * 1024).fill(7).buffer;
  const state = [Buffer.from(block, 8, 4), new Uint16Array(block, 16, 2), new DataView(block, 24, 4)];
  const start = { [stream]: { state, version: 0 } };
  const { states } = await other.update(counting(() => [], { start }));
  const copies = states[stream] as unknown as typeof state;
  expect(copies.map(({ buffer }) => [...new Uint8Array(buffer)].join(''))).toEqual(['7777', '7777', '7777']);
  expect(copies.map(({ constructor: kind }) => kind)).toEqual([Buffer, Uint16Array, DataView]);
});
