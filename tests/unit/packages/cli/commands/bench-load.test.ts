import { Load } from '#cli/commands/bench-load';
import { AbortedError, UnreachableError } from '#client/errors';

/** Longer than any test takes: the test ends the load. */
const LONG_MS = 3_600_000;

it('in a closed loop there are never more appends than callers', async () => {
  const end = new AbortController();
  let [running, most] = [0, 0];
  const load = new Load({
    append: async () => {
      running += 1;
      most = Math.max(most, running);
      await new Promise(setImmediate);
      running -= 1;
      if (load.latencies.count > 20) end.abort();
    },
    shape: { clients: 3 },
    durationMs: LONG_MS,
    signal: end.signal,
  });
  await load.run();
  expect(most).toBe(3);
});

it('in an open loop a stall is counted for all appends that were due in it', async () => {
  let stall: Promise<void> | null = null;
  const load = new Load({
    append: () => {
      stall ??= new Promise((resolve) => setTimeout(resolve, 150));
      return stall;
    },
    shape: { rate: 1_000 },
    durationMs: 100,
    signal: new AbortController().signal,
  });
  await load.run();
  const [least = 0, median = 0, most = 0] = [1, 50, 100].map((each) => load.latencies.percentile(each) / 1_000);
  expect(load.latencies.count).toBe(100);
  // The first was due at once, the last after 99 ms.
  expect(most).toBeGreaterThan(148);
  expect(most - least).toBeGreaterThan(50);
  expect(median).toBeLessThan(most);
});

it('failures are counted, unless no append is possible at all', async () => {
  const failure = new UnreachableError('gone', false);
  const end = new AbortController();
  let calls = 0;
  const load = new Load({
    append: async () => {
      calls += 1;
      if (calls === 3) end.abort();
      if (calls > 1) throw failure;
    },
    shape: { clients: 1 },
    durationMs: LONG_MS,
    signal: end.signal,
  });
  await load.run();
  expect(load).toMatchObject({ failures: 2, lastFailure: 'gone', latencies: { count: 1 } });
  const { signal } = new AbortController();
  const broken = new Load({
    append: () => Promise.reject(failure),
    shape: { clients: 2 },
    durationMs: LONG_MS,
    signal,
  });
  await expect(broken.run()).rejects.toBe(failure);
});

it('appends that wait when the load is ended are no failures', async () => {
  const end = new AbortController();
  let waiting = 0;
  const load = new Load({
    append: (signal) =>
      new Promise((_, reject) => {
        signal.addEventListener('abort', () => reject(new AbortedError('the call was aborted', 'unknown')));
        waiting += 1;
        if (waiting === 2) end.abort();
      }),
    shape: { clients: 2 },
    durationMs: LONG_MS,
    signal: end.signal,
  });
  await load.run();
  expect(load).toMatchObject({ failures: 0, unanswered: 2, latencies: { count: 0 } });
});
