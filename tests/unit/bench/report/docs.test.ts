import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeDocs } from '#bench/report/docs';

const PAGES = ['docs/performance.md', 'bench/README.md'];
const ROOT = join(__dirname, '../../../..');
const FACTS = { at: '2026-01-02T03:04Z', commit: 'abc1234', isQuick: true, machine: '2 cores', broker: 'RabbitMQ 4' };

let root = '';
const page = (from = root) => PAGES.map((path) => readFileSync(join(from, path), 'utf8')).join('');
const write = (rows) => writeDocs({ ...FACTS, load: [0.1, 2], rows, series: [] }, root);
const resultsOf = (ids) => ids.map((id) => ({ id, title: `row:${id}`, value: 1, unit: '/s' }));
const blockOf = (name) => new RegExp(`<!-- ${name}:.*?-->(.*)<!-- /${name} `, 's').exec(page())[1].trim();
const idsIn = (name) => blockOf(name).match(/(?<=row:)[\w-]+/g);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  for (const path of PAGES) cpSync(join(ROOT, path), join(root, path));
});
afterEach(() => rmSync(root, { recursive: true }));

test('the page gets the commit and the results, without targets or notes', () => {
  write([{ id: 'backup', title: 'backups', value: 1234, unit: '/s', floor: 7, goal: 9, notes: ['rounds: 1, 2'] }]);
  expect(blockOf('backup').split('\n')).toEqual([
    'Commit abc1234, 2026-01-02, 2 cores; RabbitMQ 4.',
    'System load was 0.1 before the quick run and 2 after it.',
    '',
    '| Measurement | Result   |',
    '| ----------- | -------- |',
    '| backups     | 1,234 /s |',
  ]);
});

test('the rows that only guard against regressions are skipped and named, and leave the page as it is', () => {
  const ids = ['single', 'append-cpu-100', 'one-client', 'relay', 'lists-all', 'stall-appends', 'failover-pause-hung'];
  expect(write(resultsOf(ids)).map(({ id }) => id)).toEqual(ids);
  expect(page()).toBe(page(ROOT));
});

test('a mixed run writes each row into its own block, and a later run keeps the other blocks', () => {
  const blocks = ['backup', 'soak', 'catch-up', 'failover-break'];
  const skipped = write(resultsOf(['soak', 'backup', 'relay', 'restore', 'catch-up-kept', 'failover-break-reset']));
  expect(skipped).toEqual(resultsOf(['relay']));
  expect(blocks.map(idsIn)).toEqual([['backup', 'restore'], ['soak'], ['catch-up-kept'], ['failover-break-reset']]);
  write(resultsOf(['backup']));
  expect(blocks.map(idsIn)).toEqual([['backup'], ['soak'], ['catch-up-kept'], ['failover-break-reset']]);
});

test('the page shows the three longest turns', () => {
  write([5, 9, 1, 7].map((value) => ({ id: `turns-${value}`, title: `row:${value}`, value, unit: 'ms' })));
  expect(idsIn('turns')).toEqual(['9', '7', '5']);
});

test('the costs of one operation in the smaller and the larger log share a line', () => {
  write(
    ['cpu', 'read', 'written'].map((quantity, at) => ({
      id: `scale:start:${quantity}`,
      title: quantity,
      unit: '',
      value: (at + 4) * 1_000,
      limit: { what: 'the smaller log', value: (at + 1) * 1_000 },
    })),
  );
  expect(blockOf('scale').replace(/ +/g, ' ')).toContain('| start | 1 → 4 | 2 → 5 | 3 → 6 |');
});
