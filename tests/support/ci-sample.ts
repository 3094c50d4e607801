/**
 * Of cases that take minutes together, CI runs a sample. `npm run test:release`, `npm run test:long` and
 * `npx jest` run the others too.
 */
export function beyondCiSample<Case>(...cases: readonly Case[]): readonly Case[] {
  return process.env.RLOG_TEST_TIER === 'system' ? [] : cases;
}
