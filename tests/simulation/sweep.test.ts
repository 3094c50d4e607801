/** With simulation.test.ts: a thousand seeds, a tenth of them twice. */
import { FIRST_SEED, failureOf } from './run-seeds';

test(`50 seeds from ${FIRST_SEED + 50} keep every guarantee, and the same seed is the same run`, () => {
  expect(failureOf('--seed', FIRST_SEED + 50, '--runs', 50, '--twice')).toBeNull();
});

test(`900 seeds from ${FIRST_SEED + 100} keep every guarantee`, () => {
  expect(failureOf('--seed', FIRST_SEED + 100, '--runs', 900)).toBeNull();
});
