/**
 * Leaves costly tests out of CI, which runs the system tier, and prints each that it leaves out.
 * `npm run test:release`, `npm run test:long` and `npx jest` run them.
 */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';

const IS_CI_TIER = process.env.RLOG_TEST_TIER === 'system';

function report(what: string): void {
  const file = basename(expect.getState().testPath ?? '');
  process.stderr.write(`${file}: left to test:release or test:long: ${what}\n`);
}

/** Returns further cases of a test, such as seeds or variants, of which CI runs a sample. */
export function beyondCiSample<Case>(...cases: readonly Case[]): readonly Case[] {
  if (!IS_CI_TIER) return cases;
  report(cases.map((each) => (typeof each === 'object' ? Object.values(each)[0] : each)).join(', '));
  return [];
}

/**
 * Returns `declare`, which is `test` or `describe`, for further tests of the product's surroundings. Its file
 * or folder must keep a sample of them in CI.
 */
export function beyondCi(declare = test) {
  return IS_CI_TIER ? Object.assign(report, { each: () => report }) : declare;
}

/**
 * Returns `declare` for a test on real processes, where another test of CI fails for the same fault.
 * @param cheaper that test's file below tests/, without its suffix, such as `scenario/borders`
 */
export function coveredBy(cheaper: string, declare = test) {
  if (cheaper.endsWith('.release') || !existsSync(join(__dirname, '..', `${cheaper}.test.ts`)))
    throw new Error(`CI runs no test file tests/${cheaper}.test.ts`);
  return beyondCi(declare);
}
