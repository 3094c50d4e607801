/** When a request that waits at node `a` moves to another one, in simulated time. */
import { RlogClient } from '#client/client';

const SECONDARY = { 'Rlog-Role': 'secondary', 'Rlog-Epoch': 1, 'Rlog-First': 1, 'Rlog-Head': 0, 'Rlog-Commit': 0 };
const MASTER = { ...SECONDARY, 'Rlog-Role': 'master' };
const CUT_OFF = { ...MASTER, 'Rlog-Stale': 'no-quorum' };
const LAGGING = { ...SECONDARY, 'Rlog-Stale': 'lagging' };

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const append = (log, signal) => log.append('a', { signal });
const read = (log, signal) => log.read({ minSeq: 5, signal }).next();

/**
 * Only probes are answered, and only by nodes with headers. `sent` has the nodes that got the request
 * itself, without the copies that are sent beside it.
 */
function waiting(nodes, { call = append, delayMs = 1, urls = ['a', 'b', 'c'] } = {}) {
  const [probed, sent, signalsAtA] = [[], [], []];
  let original = AbortSignal.abort();
  const fetch = (url, { signal }) => {
    const { host } = new URL(url);
    const isProbe = url.endsWith('/livez') || url.endsWith(`from=${Number.MAX_SAFE_INTEGER}`);
    if (!isProbe && host === 'a') signalsAtA.push(signal);
    if (isProbe) probed.push(host);
    else if (original.aborted) {
      sent.push(host);
      original = signal;
    }
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      if (isProbe && nodes[host]) setTimeout(() => resolve(Response.json([], { headers: nodes[host] })), delayMs);
    });
  };
  const stopper = new AbortController();
  call(new RlogClient({ urls, fetch }), stopper.signal).catch(() => undefined);
  const openAtA = () => signalsAtA.filter(({ aborted }) => !aborted).length;
  return { probed, sent, openAtA, stop: () => stopper.abort() };
}

test('a request that ends within 300 ms costs no probe, and leaves no timer', async () => {
  const { probed, stop } = waiting({});
  await jest.advanceTimersByTimeAsync(299);
  stop();
  await jest.advanceTimersByTimeAsync(5_000);
  expect([probed, jest.getTimerCount()]).toEqual([[], 0]);
});

test.each([
  ['is silent', undefined],
  ['is cut off', CUT_OFF],
])('while the node %s, the next master is found within 100 ms of its election', async (_, a) => {
  const nodes = { a, b: SECONDARY, c: SECONDARY };
  const { sent, stop } = waiting(nodes);
  await jest.advanceTimersByTimeAsync(1_200);
  expect(sent).toEqual(['a']);
  nodes.c = MASTER;
  await jest.advanceTimersByTimeAsync(100);
  expect(sent).toEqual(['a', 'c']);
  stop();
  await jest.advanceTimersByTimeAsync(10);
  expect(jest.getTimerCount()).toBe(0);
});

test.each([600, 625, 650, 675])('later appends move with the first one, after an election at %d ms', async (ms) => {
  const nodes = { b: SECONDARY, c: SECONDARY };
  const steadily = (log, signal) => {
    setInterval(() => append(log, signal).catch(() => undefined), 50);
    return append(log, signal);
  };
  const { openAtA } = waiting(nodes, { call: steadily });
  await jest.advanceTimersByTimeAsync(ms);
  expect(openAtA()).toBeGreaterThan(4);
  nodes.c = MASTER;
  await jest.advanceTimersByTimeAsync(100);
  expect(openAtA()).toBe(0);
});

test('a silent node among the others does not delay it', async () => {
  const { sent } = waiting({ c: MASTER });
  await jest.advanceTimersByTimeAsync(450);
  expect(sent).toEqual(['a', 'c']);
});

test('an append that waits at the master stays, and the others are not asked', async () => {
  const { probed, sent } = waiting({ a: MASTER, b: MASTER });
  await jest.advanceTimersByTimeAsync(10_000);
  expect([new Set(probed), sent]).toEqual([new Set('a'), ['a']]);
});

test('a busy master is not left for another address of itself', async () => {
  const { sent } = waiting({ a: MASTER, b: MASTER }, { delayMs: 200 });
  await jest.advanceTimersByTimeAsync(10_000);
  expect(sent).toEqual(['a']);
});

test('a master without a quorum is left once a secondary follows another epoch', async () => {
  const nodes = { a: CUT_OFF, b: SECONDARY };
  const { sent } = waiting(nodes);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(sent).toEqual(['a']);
  nodes.b = { ...SECONDARY, 'Rlog-Epoch': 2 };
  await jest.advanceTimersByTimeAsync(600);
  expect(sent).toEqual(['a', 'b']);
});

test('a read that waits moves once its node lags, to one that does not', async () => {
  const nodes = { a: SECONDARY, b: LAGGING, c: SECONDARY };
  const { sent } = waiting(nodes, { call: read });
  await jest.advanceTimersByTimeAsync(5_000);
  expect(sent).toEqual(['a']);
  nodes.a = LAGGING;
  await jest.advanceTimersByTimeAsync(1_200);
  expect(sent).toEqual(['a', 'c']);
});

test('a read keeps waiting where all listed nodes lag', async () => {
  const { sent } = waiting({ a: LAGGING, b: LAGGING, c: SECONDARY }, { call: read, urls: ['a', 'b'] });
  await jest.advanceTimersByTimeAsync(20_000);
  expect(sent).toEqual(['a']);
});

test('a node that hangs holds up only the first read at a lagging one', async () => {
  const fetch = async (url, { signal }) => {
    if (url.startsWith('http://a')) return Response.json({}, { headers: LAGGING });
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));
  };
  const log = new RlogClient({ urls: ['a', 'b'], fetch });
  const times = [];
  for (const _ of 'abc') {
    const since = performance.now();
    void log.streamInfo('s', { linearizable: false }).then(() => times.push(performance.now() - since));
    await jest.advanceTimersByTimeAsync(3_000);
  }
  expect(times).toEqual([2_000, 50, 50]);
});

test.each([1, 64])('%i reads that have left a silent node do not wait for it again at a stale one', async (count) => {
  const headers = { ...SECONDARY, 'Rlog-Stale': 'no-master', 'Rlog-Count': 0, 'Content-Type': 'application/x-ndjson' };
  const fetch = (url, { signal }) =>
    new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      if (new URL(url).host !== 'a') resolve(new Response('', { headers }));
    });
  const log = new RlogClient({ urls: ['a', 'b', 'c'], fetch });
  const ended = [];
  for (let at = 0; at < count; at += 1) {
    const entries = log.read({ stream: `order-${at}`, linearizable: false });
    void entries.next().then(({ done }) => ended.push(done));
  }
  await jest.advanceTimersByTimeAsync(3_500);
  expect(ended).toEqual(Array(count).fill(true));
});
