import { VoterClocks } from '#master/retention/voter-clocks';

const MINUTE = 60_000;
const voters = (count: number) => ['m', 'a', 'b', 'c', 'd'].slice(0, count).map((node) => ({ node, store: node }));

/** Clocks of that many voters; each shows so much more than 1,000,000 at the monotonic time 0. */
function clocksOf(...ahead: readonly number[]): VoterClocks {
  const clocks = new VoterClocks();
  for (const [at, { node }] of voters(ahead.length).entries()) clocks.record(node, 1_000_000 + (ahead[at] ?? 0), 0);
  return clocks;
}

test.each([
  [[0], 0],
  [[0, 9], 0],
  [[0, 5, 9], 5],
  [[9e9, 5, 0], 5],
  [[-9e9, 5, 0], 0],
  [[1, 2, 3, 4], 2],
  [[9e9, 9e9, 3, 4, 5], 5],
])('of clocks that are ahead by %j the time is ahead by %i', (ahead, expected) => {
  expect(clocksOf(...ahead).time(voters(ahead.length), 500)).toBe(1_000_500 + expected);
});

test('a voter that was never heard counts as late', () => {
  const clocks = clocksOf(7, 9);
  expect(clocks.time(voters(3), 0)).toBe(1_000_007);
  expect(clocks.time(voters(4), 0)).toBeNull();
  expect(clocks.stepMs).toBeNull();
});

test.each([2 * MINUTE, -2 * MINUTE])('a majority that is set by %i ms tells no time until it is back', (step) => {
  const clocks = clocksOf(0, 0, 0);
  clocks.time(voters(3), 0);
  const set = (node: string, by: number) => clocks.record(node, 1_000_000 + MINUTE + by, MINUTE);
  set('a', step);
  expect(clocks.time(voters(3), MINUTE)).toBe(1_000_000 + MINUTE);
  set('b', step);
  expect(clocks.time(voters(3), MINUTE)).toBeNull();
  expect(clocks.time(voters(3), 2 * MINUTE)).toBeNull();
  expect(clocks.stepMs).toBe(step);
  set('b', 0);
  expect(clocks.time(voters(3), 3 * MINUTE)).toBe(1_000_000 + 3 * MINUTE);
  expect(clocks.stepMs).toBeNull();
});

test.each([
  ['a late master follows its peers', [-9e9, 0, 5], 0, 0],
  ['a peer that is ahead is outvoted', [0, 9e9, 0], 0, 0],
  ['a late peer is ignored', [0, -9e9], 0, 0],
  ['delayed messages backdate nothing', [0, -MINUTE, -MINUTE], 0, 0],
  ['a small skew is not corrected', [0, 900, 900], 0, 0],
  ['two clocks are a tie', [-9e9, 0], -9e9, 0],
  ['a lone master has its own time', [7], 7, 7],
])('timestamps: %s', (_, ahead, earlier, later) => {
  const reading = { own: 1_000_000 + (ahead[0] ?? 0), now: 0 };
  const clocks = clocksOf(...ahead);
  expect(clocks.stamp(reading, ['a', 'b'], 'earlier')).toBe(1_000_000 + earlier);
  expect(clocks.stamp(reading, ['a', 'b'], 'later')).toBe(1_000_000 + later);
});

test('readings in whole seconds do not move corrected timestamps back', () => {
  const clocks = clocksOf(0, 0);
  clocks.record('a', 1_000_000, 900);
  expect(clocks.stamp({ own: 0, now: 900 }, ['a'], 'later')).toBe(1_000_900);
});

test('a clock that is heard for the first time makes no step', () => {
  const clocks = clocksOf(0, -5 * MINUTE);
  expect(clocks.time(voters(3), 0)).toBe(1_000_000 - 5 * MINUTE);
  clocks.record('b', 1_000_000, 0);
  expect([clocks.time(voters(3), 0), clocks.stepMs]).toEqual([1_000_000, null]);
});
