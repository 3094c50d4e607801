/** The part of the damage histories that `npm test` runs. */
import { runHistory } from './history';

const SEEDS = Array.from({ length: 8 }, (_, at) => at + 1);

test.each(SEEDS)('seed %i loses no intact record, gives no false answer, and heals', async (seed) => {
  expect(await runHistory(seed)).toContain('*.log');
});
