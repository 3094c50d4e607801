import { FAILED_SEEDS } from './failed-seeds';
import { failureOf } from './run-seeds';

test('the seeds that failed once do not fail any more', () => {
  expect(failureOf('--seeds', FAILED_SEEDS.join(','))).toBeNull();
});

test('full disks recover after a standby that cannot be elected has kept the lock for 20 s', () => {
  expect(failureOf('--seeds', '3074', '--schedule', 'unsynced', '--wild')).toBeNull();
});
