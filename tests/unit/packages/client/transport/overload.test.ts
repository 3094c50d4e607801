/** What many clients add to an overload, in simulated time. */
import { RlogClient } from '#client/client';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const URLS = ['a', 'b', 'c', 'd', 'e', 'f'];
const CLIENTS = 12;
const SERVICE_MS = 25;

/** All nodes share one queue, as behind a busy proxy. An abandoned request takes its turn too. */
function congested(stallMs) {
  let freeAt = performance.now() + stallMs;
  return (url, { signal }) =>
    new Promise((resolve, reject) => {
      const { host, pathname } = new URL(url);
      const headers = { 'Rlog-Role': host === 'a' ? 'master' : 'secondary', 'Rlog-Epoch': '1' };
      const answer = () => {
        if (pathname === '/livez') return new Response(null, { headers });
        if (host !== 'a') return Response.redirect(url.replace(`//${host}`, '//a'), 307);
        return Response.json({ seq: 1, status: 201 }, { headers });
      };
      freeAt = Math.max(freeAt, performance.now()) + SERVICE_MS;
      setTimeout(() => resolve(answer()), freeAt - performance.now());
      signal.addEventListener('abort', () => reject(new Error('aborted')));
    });
}

test.each([500, 5_000])('clients recover from a stall of %i ms to their full rate', async (stallMs) => {
  const fetch = congested(stallMs);
  let stored = 0;
  const stopping = new AbortController();
  const ends = Array.from({ length: CLIENTS }, async () => {
    const log = new RlogClient({ urls: URLS, fetch });
    for (; ; stored += 1) await log.append('m', { signal: stopping.signal });
  }).map((loop) => loop.catch(({ name }) => name));
  await jest.advanceTimersByTimeAsync(25_000);
  const before = stored;
  await jest.advanceTimersByTimeAsync(5_000);
  stopping.abort();
  expect(stored - before).toBeGreaterThan((0.8 * 5_000) / SERVICE_MS);
  expect(new Set(await Promise.all(ends))).toEqual(new Set(['AbortedError']));
});

/** Counts the probes of the other nodes, which answer at once. `b` leads once the master is frozen. */
function withSlowMaster() {
  const state = { isFrozen: false, probes: 0 };
  const fetch = (url, { signal }) =>
    new Promise((resolve, reject) => {
      const { host, pathname } = new URL(url);
      const [master, epoch] = state.isFrozen ? ['b', '2'] : ['a', '1'];
      const headers = { 'Rlog-Role': host === master ? 'master' : 'secondary', 'Rlog-Epoch': epoch };
      const answer = Response.json({ seq: 1, status: 201 }, { headers });
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      if (host !== 'a' && pathname === '/livez') state.probes += 1;
      if (host !== 'a') resolve(answer);
      else if (!state.isFrozen) setTimeout(resolve, 800, answer);
    });
  const log = new RlogClient({ urls: ['a', 'b'], fetch });
  const appendWithin = async (ms) => {
    const receipt = log.append('m');
    await jest.advanceTimersByTimeAsync(ms);
    return Promise.race([receipt, Promise.resolve('open')]);
  };
  return { state, appendWithin };
}

test('a master that stays slow causes few probes of the other nodes', async () => {
  const { state, appendWithin } = withSlowMaster();
  await appendWithin(810);
  state.probes = 0;
  await appendWithin(810);
  expect(state.probes).toBeLessThanOrEqual(2);
});

test('a master that was slow is left promptly when it freezes', async () => {
  const { state, appendWithin } = withSlowMaster();
  await appendWithin(810);
  state.isFrozen = true;
  expect(await appendWithin(450)).toMatchObject({ seq: 1 });
});
