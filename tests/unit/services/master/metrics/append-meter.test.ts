import type { AppendAnswer } from '#master/core/events';
import { AppendMeter } from '#master/metrics/append-meter';
import type { WriteConcern } from '#protocol/write-concern';

const ACKNOWLEDGED: AppendAnswer = {
  outcome: 'acknowledged',
  repeated: false,
  first: 1,
  seq: 1,
  w: 1,
  acks: ['master'],
};
const LATE: AppendAnswer = {
  ...ACKNOWLEDGED,
  outcome: 'unresolved',
  problem: 'write-concern-timeout',
  id: 'a',
  stored: true,
};
const TOO_LARGE: AppendAnswer = { outcome: 'too-large', lines: [1], bytesMax: 1 };

const appends = (writeConcern: WriteConcern, count = 1) => ({ writeConcern, count, startedAt: performance.now() });
const totalsOf = (meter: AppendMeter) =>
  meter.totals.map(({ labels: { w, outcome }, value }) => `${w} ${outcome} ${value}`);

test('an append that names no concern has a series before the first one comes', () => {
  expect(totalsOf(new AppendMeter('majority'))).toEqual(['majority acknowledged 0']);
});

test('outcomes are counted by their names, lines that end together at once', () => {
  const meter = new AppendMeter('all');
  meter.ended(appends('all', 3), ACKNOWLEDGED);
  meter.ended(appends('all'), { ...ACKNOWLEDGED, repeated: true });
  meter.ended(appends('all'), LATE);
  meter.ended(appends('all'), TOO_LARGE);
  meter.left(appends('all'));
  const counts = ['acknowledged 3', 'repeated 1', 'write-concern-timeout 1', 'too-large 1', 'client-left 1'];
  expect(totalsOf(meter)).toEqual(counts.map((count) => `all ${count}`));
});

test('lines that are asked for again one by one are not counted twice', () => {
  const meter = new AppendMeter('all');
  expect(totalsOf(meter)).toEqual(['all acknowledged 0']);
});

test('only appends that got a seq are timed', () => {
  const meter = new AppendMeter('all');
  for (const answer of [ACKNOWLEDGED, LATE, TOO_LARGE]) meter.ended(appends('all'), answer);
  expect(meter.durations.map(({ value }) => value.count)).toEqual([2]);
});

test('appends that were refused are counted, and make no histogram without a value', () => {
  const meter = new AppendMeter('all');
  for (const w of [4, 9, 99_999]) meter.ended(appends(w), { outcome: 'unsatisfiable', w, nodes: 3 });
  meter.left(appends('majority'));
  expect(totalsOf(meter).slice(1)).toEqual([
    '4 unsatisfiable 1',
    '9 unsatisfiable 1',
    '10+ unsatisfiable 1',
    'majority client-left 1',
  ]);
  expect(meter.durations.map(({ labels: { w } }) => w)).toEqual(['all']);
});

test('clients cannot make series without a bound', () => {
  const meter = new AppendMeter('all');
  for (let w = 1; w <= 1000; w += 1) meter.ended(appends(w), ACKNOWLEDGED);
  expect(meter.durations.map(({ labels: { w } }) => w)).toEqual(['all', ...'123456789', '10+']);
  expect(totalsOf(meter).at(-1)).toBe('10+ acknowledged 991');
});
