/** Which path a call takes after another one has failed, and which node its error names, in simulated time. */
import { connect, delayed, down, endWithin, never, receipt } from './scripted-nodes';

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
    const probe = (host) => (host === 'a' ? (path.fault?.() ?? as('master')) : as('secondary'));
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

  test('appends return to the master once it answers again', async () => {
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
