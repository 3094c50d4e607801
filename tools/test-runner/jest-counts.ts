/** What a run of jest came to, from the file that its --json option writes. */
import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { ROOT } from '../build';

const REASON_LINES_MAX = 6;
const REASON_COLUMNS_MAX = 160;

export interface Timing {
  readonly name: string;
  readonly ms: number;
}

export interface Counts {
  readonly passed: number;
  readonly failures: readonly string[];
  readonly skips: readonly string[];
  readonly files: readonly Timing[];
}

interface Test {
  readonly status: string;
  readonly fullName: string;
  readonly failureMessages?: readonly string[];
}

interface Suite {
  readonly name: string;
  readonly status: string;
  readonly startTime: number;
  readonly endTime: number;
  readonly assertionResults: readonly Test[];
}

interface Results {
  readonly testResults: readonly Suite[];
  readonly numPassedTests: number;
}

/**
 * A suite that did not even load has no failed test, and a run that died has no file: each counts
 * as one failure.
 *
 * @param ending null when jest exited with 0
 */
export function readCounts(file: string, ending: string | null): Counts {
  if (!existsSync(file)) return { passed: 0, failures: [ending ?? 'it wrote no results'], skips: [], files: [] };
  const results = JSON.parse(readFileSync(file, 'utf8')) as Results;
  const failures = results.testResults.flatMap((suite) => failuresOf(suite));
  const skips = results.testResults.flatMap((suite) => namesOf(suite, ['pending', 'todo', 'disabled', 'skipped']));
  if (ending !== null && failures.length === 0) failures.push(ending);
  return { passed: results.numPassedTests, failures, skips, files: results.testResults.map(timingOf) };
}

function failuresOf(suite: Suite): string[] {
  const failed = namesOf(suite, ['failed']);
  return suite.status === 'failed' && failed.length === 0 ? [`${relative(ROOT, suite.name)} did not run`] : failed;
}

function namesOf(suite: Suite, statuses: readonly string[]): string[] {
  const file = relative(ROOT, suite.name);
  return suite.assertionResults
    .filter(({ status }) => statuses.includes(status))
    .map(({ fullName, failureMessages }) => [`${file}: ${fullName}`, ...reasonOf(failureMessages?.[0])].join('\n'));
}

/**
 * The start of the error, and its position in the tests. A CI service may keep only the end of a long log.
 */
function reasonOf(message = ''): string[] {
  const lines = stripVTControlCharacters(message).replaceAll(ROOT, '.').match(/\S.*/g) ?? [];
  const text = lines.filter((line) => !line.startsWith('at ')).slice(0, REASON_LINES_MAX);
  const frames = lines.filter((line) => /^at .*\.[/\\]tests[/\\]/.test(line)).slice(0, 2);
  return [...text, ...frames].map((line) => `    ${line.slice(0, REASON_COLUMNS_MAX)}`);
}

function timingOf({ name, startTime, endTime }: Suite): Timing {
  return { name: relative(ROOT, name), ms: endTime - startTime };
}
