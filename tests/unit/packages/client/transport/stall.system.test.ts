/** A stall ends when its cause ends: what clients send to a node with a finite capacity, in simulated time. */
import { RlogClient } from '#client/client';
import { randomOf } from '#tests/unit/shared/storage/disk/disk-harness';
import { FiniteNodes, NODES, REQUEST_MS } from './finite-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const WARM_UP_MS = 1_000;
const WATCHED_MS = 10_000;

const read = (log, stream) => log.read({ stream }).next();
/** `requests`: what one call needs. `plain` sends them without a client. */
const CALLS = {
  read: { run: read, plain: ['GET /messages'] },
  'two gathered reads': {
    run: (log, stream) => Promise.all([read(log, `${stream}a`), read(log, `${stream}b`)]),
    plain: ['GET /stream-pages'],
  },
  append: { run: (log) => log.append('m'), plain: ['POST /messages'] },
  update: {
    run: (log, stream) =>
      log.update({ streams: [stream], initial: () => 0, evolve: () => 0, decide: () => [{ stream, message: 'm' }] }),
    plain: ['GET /stream-pages', 'POST /messages'],
  },
};
const WAYS = {
  'its address': ['master'],
  'three URLs': NODES,
  'a balancer': ['balancer'],
  'a forwarding secondary': ['secondary-1'],
};

/** Calls arrive independently. The master stalls after the warm-up. */
async function play({ call, way, clients, stallMs, load }, isPlain: boolean) {
  const [nodes, random, start] = [new FiniteNodes(), randomOf(clients), performance.now()];
  const [urls, { run, plain }] = [WAYS[way], CALLS[call]];
  const logs = Array.from({ length: clients }, () => new RlogClient({ urls, fetch: nodes.fetch }));
  const sendPlain = async () => {
    for (const [method, path] of plain.map((line) => line.split(' ')))
      await nodes.fetch(`http://${urls[0]}${path}`, { method, body: '', signal: new AbortController().signal });
  };
  const resumedAt = start + WARM_UP_MS + stallMs;
  const calls = [];
  setTimeout(() => nodes.stall('master', stallMs), WARM_UP_MS);
  while (performance.now() < resumedAt + Math.max(WATCHED_MS, 4 * stallMs)) {
    await jest.advanceTimersByTimeAsync(Math.round((-Math.log(1 - random()) * REQUEST_MS * plain.length) / load));
    const [made, log] = [{ at: performance.now(), ms: Infinity }, logs[Math.floor(random() * clients)]];
    const running = isPlain ? sendPlain() : run(log, `s${calls.length}`);
    calls.push(made);
    void running.then(() => Object.assign(made, { ms: performance.now() - made.at }), String);
  }
  await jest.advanceTimersByTimeAsync(1_000);
  const isCounted = ({ at }) => at >= resumedAt - stallMs && at < resumedAt + 5_000;
  const requests = nodes.arrivals.filter((each) => isCounted(each) && each.node === 'master' && !each.isProbe);
  return {
    open: calls.filter(({ ms }) => ms === Infinity).length,
    recoveryMs: Math.max(0, (calls.findLast(({ ms }) => ms >= 1_000)?.at ?? 0) - resumedAt),
    requestsPerCall: requests.length / calls.filter(isCounted).length / plain.length,
  };
}

const casesOf = (calls, ways, clientCounts) =>
  calls.flatMap((call) => ways.flatMap((way) => clientCounts.map((clients) => ({ call, way, clients }))));

describe.each([
  { stallMs: 3_000, load: 0.4, lateMs: 2_000, cases: casesOf(Object.keys(CALLS), Object.keys(WAYS), [1, 5, 40]) },
  { stallMs: 10_000, load: 0.5, lateMs: 11_000, cases: casesOf(['append', 'update'], Object.keys(WAYS), [1, 40]) },
])('after a stall of $stallMs ms at $load of the capacity', ({ stallMs, load, lateMs, cases }) => {
  test.each(cases)('$call recovers as plain HTTP does; clients: $clients, at $way', async (params) => {
    const plain = await play({ ...params, stallMs, load }, true);
    const own = await play({ ...params, stallMs, load }, false);
    expect(own.open).toBe(0);
    expect(own.requestsPerCall).toBeLessThanOrEqual(1.2);
    expect(own.recoveryMs).toBeLessThanOrEqual(plain.recoveryMs + lateMs);
  });
});
