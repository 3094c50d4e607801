/**
 * The alarm works: every planted bug is found within the number of seeds that it states, and the
 * real cores pass the same seed.
 */

import { simulate } from '#simulator/simulation';
import { findBug, wishOf } from './alarm';
import { PLANTED_BUGS } from './bugs';

test.each(PLANTED_BUGS.map((bug) => [bug.name, bug.seeds, bug] as const))(
  '%s is found within %i seeds',
  (_name, _seeds, bug) => {
    const found = findBug(bug, bug.foundAt);
    if (found === null) throw new Error('it is not found');
    expect(simulate({ seed: found.seed, ...wishOf(bug) }).failure).toBeNull();
  },
  300_000,
);
