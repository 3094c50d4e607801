/** `npm run sim:seeds`. A change to a core or the simulator can turn a seed into a different run. */
import { writeFileSync } from 'node:fs';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { simulate } from '#simulator/simulation';
import { findBug, wishOf } from './alarm';
import { PLANTED_BUGS } from './bugs';
import { SAVED_SEEDS, SEEDS_FILE } from './saved-seeds';

const PROGRAM = defineProgram({
  does: 'Searches a new seed for each planted bug that its saved seed no longer shows, and saves it.',
  synopsis: ['npm run sim:seeds'],
  options: {},
  notes: 'Exit codes: 0 every bug has a seed; 1 one was not found, or the real cores fail too; 2 wrong use.',
});

void runProgram(PROGRAM, () => {
  const seeds = Object.fromEntries(PLANTED_BUGS.map(({ name }) => [name, SAVED_SEEDS[name]]));
  let failed = 0;
  for (const bug of PLANTED_BUGS) {
    process.stdout.write(`${bug.name}: `);
    const saved = seeds[bug.name];
    const seed = (findBug(bug, saved === undefined ? [] : [saved]) ?? findBug(bug))?.seed;
    const real = seed === undefined ? null : simulate({ seed, ...wishOf(bug) }).failure;
    if (seed === undefined || real !== null) {
      failed += 1;
      const why =
        real === null ? `not found within ${bug.seeds} seeds` : `the real cores fail at ${seed}: ${real.what}`;
      process.stdout.write(`FAILED, ${why}\n`);
      continue;
    }
    seeds[bug.name] = seed;
    writeFileSync(SEEDS_FILE, `${JSON.stringify(seeds, null, 2)}\n`);
    process.stdout.write(`${seed}${seed === saved ? '' : ' (new)'}\n`);
  }
  return failed === 0 ? 0 : 1;
});
