/** With simulation.test.ts: 400 seeds, 100 of them twice. `npm run test:long` runs thousands. */
import { FIRST_SEED, failureOf } from './run-seeds';

test(`50 seeds from ${FIRST_SEED + 50} keep every guarantee, and the same seed is the same run`, () => {
  expect(failureOf('--seed', FIRST_SEED + 50, '--runs', 50, '--twice')).toBeNull();
});

test(`300 seeds from ${FIRST_SEED + 100} keep every guarantee`, () => {
  expect(failureOf('--seed', FIRST_SEED + 100, '--runs', 300)).toBeNull();
});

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

test('the lock keeps one holder in 6 seeds of the schedule "fallback lock"', () => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 6, '--schedule', 'fallback lock')).toBeNull();
});

test.each(['restarts', 'restarts after failover', 'bit rot'])(
  '40 seeds of the schedule "%s" keep every guarantee',
  (schedule) => {
    expect(failureOf('--seed', FIRST_SEED, '--runs', 40, '--schedule', schedule)).toBeNull();
  },
);
