/** What a run of jest came to, from the file that its --json option writes. */
import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { ROOT } from '../build';

export interface Counts {
  readonly passed: number;
  readonly failures: readonly string[];
  readonly skips: readonly string[];
  /** Tests that took long, the longest first, for those who want to shorten the run. */
  readonly longest: readonly string[];
}

interface Test {
  readonly status: string;
  readonly fullName: string;
  /** In milliseconds; null: it did not run. */
  readonly duration?: number | null;
}

interface Suite {
  readonly name: string;
  readonly status: string;
  readonly assertionResults: readonly Test[];
}

interface Results {
  readonly testResults: readonly Suite[];
  readonly numPassedTests: number;
}

const LONG_MS = 10_000;
const LONGEST_SHOWN = 10;

/**
 * A suite that did not even load has no failed test, and a run that died has no file: each counts
 * as one failure.
 *
 * @param ending null when jest exited with 0
 */
export function readCounts(file: string, ending: string | null): Counts {
  if (!existsSync(file)) return { passed: 0, failures: [ending ?? 'it wrote no results'], skips: [], longest: [] };
  const results = JSON.parse(readFileSync(file, 'utf8')) as Results;
  const failures = results.testResults.flatMap((suite) => failuresOf(suite));
  const skips = results.testResults.flatMap((suite) => namesOf(suite, ['pending', 'todo', 'disabled', 'skipped']));
  if (ending !== null && failures.length === 0) failures.push(ending);
  return { passed: results.numPassedTests, failures, skips, longest: longestOf(results.testResults) };
}

function failuresOf(suite: Suite): string[] {
  const failed = namesOf(suite, ['failed']);
  return suite.status === 'failed' && failed.length === 0 ? [`${relative(ROOT, suite.name)} did not run`] : failed;
}

function namesOf(suite: Suite, statuses: readonly string[]): string[] {
  const file = relative(ROOT, suite.name);
  return suite.assertionResults
    .filter(({ status }) => statuses.includes(status))
    .map(({ fullName }) => `${file}: ${fullName}`);
}

function longestOf(suites: readonly Suite[]): string[] {
  const tests = suites.flatMap(({ name, assertionResults }) => {
    return assertionResults.map(({ fullName, duration }) => ({ name, fullName, ms: duration ?? 0 }));
  });
  const long = tests.filter(({ ms }) => ms >= LONG_MS).sort((a, b) => b.ms - a.ms);
  return long.slice(0, LONGEST_SHOWN).map(({ name, fullName, ms }) => {
    return `${seconds(ms)} ${relative(ROOT, name)}: ${fullName}`;
  });
}

/** For a column of durations. */
export function seconds(ms: number): string {
  return `${Math.round(ms / 1000)} s`.padStart(6);
}
