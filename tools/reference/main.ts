/** `npm run reference`: writes the pages of docs/ that are made from the code. */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { PAGES } from './pages';

const PROGRAM = defineProgram({
  does: `Writes ${Object.keys(PAGES).join(', ')} from the code.`,
  synopsis: ['npm run reference'],
  options: {},
  notes: 'A unit test compares the pages with the code.',
});

void runProgram(PROGRAM, () => {
  for (const [path, textOf] of Object.entries(PAGES)) writeFileSync(resolve(__dirname, '../..', path), textOf());
  return 0;
});
