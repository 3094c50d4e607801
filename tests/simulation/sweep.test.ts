/** Continues where simulation.test.ts ends. `npm run test:long` runs thousands of seeds. */
import { beyondCiSample } from '#tests/support/ci-sample';
import { FIRST_SEED, failureOf } from './run-seeds';

test(`80 seeds from ${FIRST_SEED + 20} keep every guarantee, and the same seed is the same run`, () => {
  expect(failureOf('--seed', FIRST_SEED + 20, '--runs', 80, '--twice')).toBeNull();
});

test.each([100, ...beyondCiSample(200, 300)].map((offset) => FIRST_SEED + offset))(
  '100 seeds from %i keep every guarantee',
  (seed) => {
    expect(failureOf('--seed', seed, '--runs', 100)).toBeNull();
  },
);

test('30 seeds of promotable nodes keep every guarantee on slow disks and links', () => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 30, '--promotable', '--slow')).toBeNull();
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

test.each(['restarts', 'restarts after failover', 'bit rot'])(
  '40 seeds of the schedule "%s" keep every guarantee',
  (schedule) => {
    expect(failureOf('--seed', FIRST_SEED, '--runs', 40, '--schedule', schedule)).toBeNull();
  },
);
