import { basename } from 'node:path';

/**
 * Of cases that take minutes together, CI runs a sample. `npm run test:release`, `npm run test:long` and
 * `npx jest` run the others too.
 */
export function beyondCiSample<Case>(...cases: readonly Case[]): readonly Case[] {
  if (process.env.RLOG_TEST_TIER !== 'system') return cases;
  const file = basename(expect.getState().testPath ?? '');
  process.stderr.write(`${file}: left to test:release or test:long, for time: ${cases.join(', ')}\n`);
  return [];
}
