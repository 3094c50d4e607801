/** The seeds of `npm test`. sweep.test.ts continues where these end. */
import { FIRST_SEED, failureOf } from './run-seeds';

test(`20 seeds from ${FIRST_SEED} keep every guarantee, and the same seed is the same run`, () => {
  expect(failureOf('--seed', FIRST_SEED, '--runs', 20, '--twice')).toBeNull();
});
