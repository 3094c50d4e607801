/** The simulator detects every planted bug at its saved seed, and the real cores pass that seed. */
import { simulate } from '#simulator/simulation';
import { findBug, wishOf } from './alarm';
import { PLANTED_BUGS } from './bugs';
import { SAVED_SEEDS } from './saved-seeds';

test.each(PLANTED_BUGS)('$name is found at its saved seed', (bug) => {
  const seed = SAVED_SEEDS[bug.name];
  if (seed === undefined || findBug(bug, [seed]) === null)
    throw new Error('No saved seed shows this bug. Run `npm run sim:seeds` and commit seeds.json.');
  expect(simulate({ seed, ...wishOf(bug) }).failure).toBeNull();
});
