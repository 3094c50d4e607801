import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { ROOT } from '#tools/build';
import { readCounts } from '#tools/test-runner/jest-counts';

let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'jest-counts-'));
  file = join(folder, 'results.json');
});
afterEach(() => rmSync(folder, { recursive: true }));

/** As jest's --json option writes it. */
function write(testResults: readonly object[], numPassedTests = 0): void {
  writeFileSync(file, JSON.stringify({ numPassedTests, testResults }));
}

const ran = (fullName: string, duration: number, status = 'passed') => ({ fullName, duration, status });

test('counts what passed, names what failed or was skipped, and times each file', () => {
  const tests = [ran('short', 9_000), ran('long', 10_400), ran('longer', 61_000, 'failed')];
  const skipped = { fullName: 'left out', duration: null, status: 'pending' };
  write(
    [
      {
        name: join(ROOT, 'a.test.ts'),
        status: 'failed',
        startTime: 1_000,
        endTime: 82_000,
        assertionResults: [...tests, skipped],
      },
    ],
    2,
  );
  expect(readCounts(file, 'exit code 1')).toEqual({
    passed: 2,
    failures: ['a.test.ts: longer'],
    skips: ['a.test.ts: left out'],
    files: [{ name: 'a.test.ts', ms: 81_000 }],
  });
});

test('a failure has the start of its error and its position in the tests', () => {
  const place = join('tests', 'a.test.ts:3:1');
  const error = `\u001b[31mError: wrong\u001b[39m\n\n${'more\n'.repeat(50)}`;
  const failureMessages = [`${error}    at ${join(ROOT, 'node_modules', 'b.js')}\n    at ${join(ROOT, place)}`];
  const assertionResults = [{ ...ran('sum', 1, 'failed'), failureMessages }];
  write([{ name: join(ROOT, 'a.test.ts'), status: 'failed', assertionResults }]);
  expect(readCounts(file, 'exit code 1').failures).toEqual([
    `a.test.ts: sum\n    Error: wrong\n${'    more\n'.repeat(5)}    at .${sep}${place}`,
  ]);
});

test('a file that did not load is one failure, and so is a run without results', () => {
  write([{ name: join(ROOT, 'a.test.ts'), status: 'failed', assertionResults: [] }]);
  expect(readCounts(file, 'exit code 1').failures).toEqual(['a.test.ts did not run']);
  rmSync(file);
  expect(readCounts(file, null).failures).toEqual(['it wrote no results']);
  expect(readCounts(file, 'took longer than 60 s').failures).toEqual(['took longer than 60 s']);
});

test('a run that ended badly though no test failed is a failure', () => {
  write([{ name: join(ROOT, 'a.test.ts'), status: 'passed', assertionResults: [ran('short', 1)] }], 1);
  expect(readCounts(file, 'killed by SIGKILL')).toMatchObject({ passed: 1, failures: ['killed by SIGKILL'] });
});
