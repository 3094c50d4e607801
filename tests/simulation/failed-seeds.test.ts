import { FAILED_SEEDS } from './failed-seeds';
import { failureOf } from './run-seeds';

test('the seeds that failed once do not fail any more', () => {
  expect(failureOf('--seeds', FAILED_SEEDS.join(','))).toBeNull();
});
