/** The performance page measures one commit. The README's headline figures are that page's, and may be rounded. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const pageAt = (path) => readFileSync(join(__dirname, '../../..', path), 'utf8');
const COMPARISON = pageAt('docs/performance.md').split('<!-- peers:')[1].split('<!-- /peers')[0];
const HEADLINES = pageAt('README.md').split('## Performance')[1].split('\n## ')[0].replace(/\s+/g, ' ');

/** Returns the first number in a cell of the comparison. The row's title is column 0. */
function figureAt(title, column) {
  const row = COMPARISON.split('\n').find((line) => line.startsWith(`| ${title}`));
  return Number.parseFloat(row.split('|')[column + 1]);
}

const SOURCES = [
  [/([\d.]+) times as fast as a plain/, '`append()`, 64 callers', 3],
  [/an append takes ([\d.]+) ms/, '`append()`, one caller', 1],
  [/([\d.]+) ms in PostgreSQL/, '`append()`, one caller', 2],
  [/confirms, takes ([\d.]+) ms/, '`read({ stream })`, one caller', 1],
  [/against ([\d.]+) ms\./, '`read({ stream })`, one caller', 2],
];

test.each(SOURCES)('the figure in %s comes from the row %s', (pattern, title, column) => {
  const [, figure] = pattern.exec(HEADLINES);
  const [, decimals = ''] = figure.split('.');
  expect(figure).toBe(figureAt(title, column).toFixed(decimals.length));
});

test('the README has no other figure than these and the number of callers', () => {
  expect(HEADLINES.replaceAll('64 callers', '').match(/\d+(?:[.,]\d+)*/g)).toHaveLength(SOURCES.length);
});

test('every table of the performance and benchmark pages comes from one commit, except those of the erasure and the set', () => {
  const withoutLater = (path) => pageAt(path).replace(/<!-- (erase|backup-set):.*<!-- \/\1 -->/gs, '');
  const commits = ['docs/performance.md', 'bench/README.md'].flatMap((path) =>
    withoutLater(path).match(/\bCommit [^,]+/g),
  );
  expect([...new Set(commits)]).toEqual([expect.stringMatching(/^Commit [0-9a-f]{8}$/)]);
});

test('the chart has a slow disk, which a comparison without the later runs would leave out', () => {
  expect(pageAt('docs/images/comparison.svg')).toContain('each sync takes 1 ms more');
});
