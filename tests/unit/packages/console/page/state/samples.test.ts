/** The curves of the last minutes. */
import { LATENCY_BOUNDS_MS } from '#console/model/view';
import {
  addSample,
  concerns,
  lag,
  latency,
  percentile,
  rateOf,
  SAMPLES_MAX,
  type Sample,
  throughput,
  times,
} from '#console/page/state/samples';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';

/** A view a second, whose head and whose one secondary are as given. */
function sampled(...positions: readonly (readonly [head: number, applied: number])[]): readonly Sample[] {
  return positions.reduce<readonly Sample[]>((samples, [head, applied], at) => {
    const nodes = [masterView({ applied: head }), nodeView('secondary-1', { applied })];
    return addSample(samples, clusterView({ atMs: at * 1000, head, nodes }));
  }, []);
}

test('there is one sample a second, and the oldest ones go', () => {
  const all = Array.from({ length: 10 * (SAMPLES_MAX + 5) }, (_, at) => clusterView({ atMs: at * 100 }));
  const samples = all.reduce(addSample, []);
  expect(samples).toHaveLength(SAMPLES_MAX);
  expect(times(samples).slice(-2)).toEqual([303, 304]);
});

test('a clock that goes back, as in a replay, begins anew', () => {
  const samples = addSample(sampled([1, 1], [2, 2]), clusterView({ atMs: 500 }));
  expect(times(samples)).toEqual([0.5]);
});

test('rates are taken over two seconds, and a truncation is no negative rate', () => {
  const samples = sampled([0, 0], [10, 4], [30, 8], [20, 8]);
  expect(throughput(samples)).toEqual([null, 10, 15, 5]);
  expect(throughput(sampled([30, 0], [20, 0]))).toEqual([null, 0]);
  expect(rateOf(samples, 'secondary-1')).toBe(2);
});

test.each([
  ['stopped', { state: 'stopped', applied: 35 }, 30_001],
  ['unreachable', { state: 'unreachable', applied: 35 }, 30_001],
  ['ahead of its own report', { state: 'Healthy', applied: 29_500, acked: 30_030 }, 6],
  ['never seen', { state: 'Unknown', applied: 0, epoch: 0, lastSeenMs: null }, null],
  ['of another log', { state: 'foreign', applied: 35, foreignLog: 'other' }, null],
] as const)('the lag of a node that is %s', (_, node, expected) => {
  const samples = addSample([], clusterView({ head: 30_036, nodes: [nodeView('secondary-1', node)] }));
  expect(lag(samples, 'secondary-1')).toEqual([expected]);
});

/** A histogram of appends that took so many ms each. */
function within(...ms: readonly number[]): readonly number[] {
  return [...LATENCY_BOUNDS_MS.map((bound) => ms.filter((each) => each <= bound).length), ms.length];
}

test('a percentile is interpolated in its bucket', () => {
  const answered = within(3, 3, 3, 3, 30);
  expect(percentile([], answered, 0.4)).toBe(3.75);
  expect(percentile([], answered, 1)).toBe(50);
  expect(percentile([], within(90_000), 0.5)).toBe(60_000);
});

test('a percentile is that of the appends since the former reading, also after another process began to count', () => {
  expect(percentile(within(400, 400), within(400, 400, 2), 1)).toBe(2.5);
  expect(percentile(within(400, 400), within(2), 1)).toBe(2.5);
  expect(percentile(within(2), within(2), 0.5)).toBeNull();
});

test('latencies are told by write concern', () => {
  const view = (atMs: number, ...ms: readonly number[]) =>
    clusterView({ atMs, answered: [{ w: 'all', within: within(...ms) }] });
  const samples = [view(0), view(1000, 2), view(2000, 2, 20)].reduce(addSample, []);
  expect(concerns(samples)).toEqual(['all']);
  expect(latency(samples, 'all', 1)).toEqual([null, 2.5, 25]);
});

test('without a master no lag is known', () => {
  const samples = addSample(
    [],
    clusterView({ master: null, head: 5, nodes: [nodeView('secondary-1', { applied: 5 })] }),
  );
  expect(lag(samples, 'secondary-1')).toEqual([null]);
});
