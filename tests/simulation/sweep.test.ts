/** Continues where simulation.quick.test.ts ends. `npm run test:long` runs thousands of seeds. */
import { beyondCiSample } from '#tests/support/ci-sample';
import { FIRST_SEED, failureOf } from './run-seeds';

test.each([20, ...beyondCiSample(60)].map((offset) => FIRST_SEED + offset))(
  '40 seeds from %i keep every guarantee, and the same seed is the same run',
  (seed) => {
    expect(failureOf('--seed', seed, '--runs', 40, '--twice')).toBeNull();
  },
);

test.each([100, ...beyondCiSample(150, 200, 250, 300, 350)].map((offset) => FIRST_SEED + offset))(
  '50 seeds from %i keep every guarantee',
  (seed) => {
    expect(failureOf('--seed', seed, '--runs', 50)).toBeNull();
  },
);

test('30 seeds of promotable nodes keep every guarantee on slow disks and links', () => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 30, '--promotable', '--slow')).toBeNull();
});

test.each([
  ['any schedule', []],
  ['damaged records', ['--schedule', 'bit rot']],
  ...beyondCiSample<[string, string[]]>(['forces', ['--wild']], ['late messages', ['--stragglers']]),
])('15 seeds with erasures and %s keep every guarantee', (_, wishes) => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 15, '--erasures', ...wishes)).toBeNull();
});

test.each(['fast', 'mixed'])('20 seeds of promotable nodes keep every guarantee with %s timers', (timers) => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 20, '--promotable', '--timers', timers)).toBeNull();
});

test('a master stays, on slow and full disks, among members with other timers', () => {
  expect(
    failureOf('--seeds', '1000004,1000021,1000077,1000082', '--promotable', '--slow', '--timers', 'mixed'),
  ).toBeNull();
});

test('a busy master stays when probes are refused after a partition has healed', () => {
  expect(failureOf('--seeds', 772_000_054, '--promotable', '--timers', 'mixed')).toBeNull();
});

test('read rounds to members that cannot receive do not block a master with short timers', () => {
  expect(failureOf('--seeds', 780_100_070, '--promotable', '--timers', 'fast')).toBeNull();
});

test('the lock keeps one holder in 6 seeds of the schedule "fallback lock"', () => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 6, '--schedule', 'fallback lock')).toBeNull();
});

describe.each([0, ...beyondCiSample(20)].map((offset) => FIRST_SEED + offset))('20 seeds from %i', (seed) => {
  test.each(['restarts', 'restarts after failover', 'bit rot', 'unsynced'])(
    'keep every guarantee in the schedule "%s"',
    (schedule) => {
      expect(failureOf('--seed', seed, '--runs', 20, '--schedule', schedule)).toBeNull();
    },
  );
});
