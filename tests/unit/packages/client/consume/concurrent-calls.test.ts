import { ConcurrentCalls } from '#client/consume/concurrent-calls';

afterEach(() => jest.useRealTimers());

test('no call starts after half of stopTimeoutMs, so that the finished ones can commit', async () => {
  jest.useFakeTimers();
  const steps = [...'aaaaab'].map((stream, at) => ({ seq: at + 1, entries: [{ stream }] }));
  const stop = new AbortController();
  const call = ({ seq }) => new Promise((resolve) => setTimeout(resolve, 200, [seq]));
  const calls = new ConcurrentCalls({ concurrency: 2, stopTimeoutMs: 1_000 }, stop.signal, call);
  const outputFor = (from, to) => calls.outputFor({ steps: steps.slice(from, to), isDivisible: to - from > 1 }, false);
  const whole = outputFor(0, 6);
  stop.abort();
  await jest.runAllTimersAsync();
  expect([await whole, await outputFor(0, 3), await outputFor(3, 4)]).toEqual(['halve', [1, 2, 3], 'abandoned']);
});
