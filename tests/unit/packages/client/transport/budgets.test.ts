/** Success renews a call's retry budget, and only success does. In simulated time. */
import { RlogClient } from '#client/client';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const after = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const problem = (kind, status) => ({ type: `/problems/${kind}`, status, stored: 'unknown' });
const refuse = (kind, status) => Response.json(problem(kind, status), { status });

/** A tail that the node ends after `ms`, with an error event or without. */
function tailFor(ms, withEvent = true) {
  const start = async (controller) => {
    await after(ms);
    const event = `event: error\ndata: ${JSON.stringify(problem('shutting-down', 503))}\n\n`;
    if (withEvent) controller.enqueue(new TextEncoder().encode(event));
    controller.close();
  };
  return new Response(new ReadableStream({ start }), { headers: { 'Rlog-First': '1' } });
}

/** Runs a call for two minutes against a node that gives its n-th answer by `answer`. */
async function outcomeOf(call, answer, retryMs = 30_000) {
  let attempts = 0;
  const fetch = async (url) => (url.endsWith('/livez') ? new Response('') : answer(attempts++));
  const ended = call(new RlogClient({ urls: ['a'], fetch, retryMs })).catch((error) => error.name);
  await jest.advanceTimersByTimeAsync(120_000);
  return { outcome: await Promise.race([ended, Promise.resolve('open')]), attempts };
}

const tail = (log) => log.tail().next();
const waitFor = (log) => log.waitFor({ seq: 1 });
const append = (log) => log.append('a', { w: 'all', timeoutMs: 600_000 });
const slowly = (ms, kind, status) => after(ms).then(() => refuse(kind, status));

test.each([
  ['an idle tail, through restarts', tail, () => tailFor(17_000)],
  ['an idle tail, through a proxy that cuts it every 3 s', tail, () => tailFor(3_000, false)],
  ['a wait, through restarts', waitFor, () => slowly(17_000, 'shutting-down', 503)],
  ['a wait, through failovers', waitFor, () => slowly(17_000, 'deposed', 503)],
  ['an append that waits, through failovers', append, () => slowly(17_000, 'deposed', 503)],
  ['an append that waits longer than a node does', append, () => slowly(10_000, 'write-concern-timeout', 504)],
  [
    'a wait with single failures between the limits of the node',
    waitFor,
    (n) => (n % 2 === 0 ? refuse('no-master', 503) : slowly(10_000, 'write-concern-timeout', 504)),
  ],
])('%s continues', async (_, call, answer) => {
  expect((await outcomeOf(call, answer)).outcome).toBe('open');
});

test.each([
  ['a tail that is dropped at once', tail, () => tailFor(5, false), 'UnreachableError'],
  ['a tail that brings only an error', tail, () => tailFor(5), 'RefusedError'],
  ['a wait that is refused at once', waitFor, () => refuse('shutting-down', 503), 'RefusedError'],
  ['a wait that is refused slowly', waitFor, () => slowly(3_000, 'no-quorum', 503), 'RefusedError'],
  ['a read whose body never comes', (log) => log.health(), () => tailFor(3_000, false), 'UnreachableError'],
])('%s spends its budget, with pauses', async (_, call, answer, name) => {
  const { outcome, attempts } = await outcomeOf(call, answer);
  expect(outcome).toBe(name);
  expect(attempts).toBeLessThan(100);
});

test('during a failover, appends of different ages pause once per round of the nodes', async () => {
  const sentAt = [];
  const fetch = async (url) => {
    if (url.endsWith('/livez')) return new Response('');
    sentAt.push(performance.now());
    await after(1);
    return refuse('no-master', 503);
  };
  const log = new RlogClient({ urls: ['a', 'b', 'c'], fetch });
  for (let call = 0; call < 200; call += 1) {
    log.append('m').catch(() => undefined);
    await jest.advanceTimersByTimeAsync(2);
  }
  sentAt.length = 0;
  await jest.advanceTimersByTimeAsync(1_000);
  const pauses = sentAt.filter((at, index) => at - sentAt[index - 1] >= 30).length;
  expect(sentAt.length / pauses).toBeCloseTo(3, 0);
});
