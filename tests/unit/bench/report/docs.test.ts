import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeDocs } from '#bench/report/docs';

const PAGE = readFileSync(join(__dirname, '../../../../docs/performance.md'), 'utf8');

test('the page gets the commit and the results, without targets or notes', () => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  const path = join(root, 'docs/performance.md');
  const row = { id: 'a', title: 'appends', value: 1234, unit: '/s', floor: 7, goal: 9, notes: ['rounds: 1, 2'] };
  const facts = { at: '2026-01-02T03:04Z', commit: 'abc1234', isQuick: true, machine: '2 cores', broker: 'RabbitMQ 4' };
  try {
    mkdirSync(join(root, 'docs'));
    writeFileSync(path, PAGE);
    writeDocs({ ...facts, load: [0.1, 2], rows: [row], series: [] }, null, root);
    const written = /<!-- measured:.*?-->(.*)<!-- \/measured /s.exec(readFileSync(path, 'utf8'));
    expect(written?.[1]?.trim().split('\n')).toEqual([
      'Commit abc1234, 2026-01-02, 2 cores; RabbitMQ 4.',
      'System load was 0.1 before the quick run and 2 after it.',
      '',
      '| Measurement | Result   |',
      '| ----------- | -------- |',
      '| appends     | 1,234 /s |',
    ]);
  } finally {
    rmSync(root, { recursive: true });
  }
});

test('rates that the comparison with peers gives are not written a second time', () => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  const path = join(root, 'docs/performance.md');
  const rows = ['single', 'batched'].map((id) => ({ id, title: id, value: 1234, unit: '/s', cpuMicros: 56 }));
  const facts = { at: '2026-01-02T03:04Z', isQuick: true, machine: '2 cores', broker: 'RabbitMQ 4' };
  try {
    mkdirSync(join(root, 'docs'));
    writeFileSync(path, PAGE);
    writeDocs({ ...facts, load: [0.1, 2], rows, series: [] }, null, root);
    const written = /<!-- measured:.*<!-- \/measured /s.exec(readFileSync(path, 'utf8'))?.[0];
    expect(written).toMatch(/\| single +\| in the comparison \| 56 µs/);
    expect(written).not.toMatch(/batched|1,234/);
  } finally {
    rmSync(root, { recursive: true });
  }
});

test('the two layouts of a list share a line', () => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  const path = join(root, 'docs/performance.md');
  const common = { id: 'lists-all', unit: 'ms', lessIsBetter: true, limit: { what: 'a scan', value: 4 } };
  const rows = [
    { ...common, title: 'all streams, adjacent', value: 2, ratio: 0.5 },
    { ...common, title: 'all streams, interleaved', value: 8, ratio: 2 },
  ];
  const facts = { at: '2026-01-02T03:04Z', isQuick: true, machine: '2 cores', broker: 'RabbitMQ 4' };
  try {
    mkdirSync(join(root, 'docs'));
    writeFileSync(path, PAGE);
    writeDocs({ ...facts, load: [0.1, 2], rows, series: [] }, null, root);
    expect(readFileSync(path, 'utf8').replace(/ +/g, ' ')).toContain(
      '| all streams, ms | a scan | 2 (2.00) | 8 (0.50) |',
    );
  } finally {
    rmSync(root, { recursive: true });
  }
});

test.each([
  ['backup', 'restore', 'relay', 'lists-all'],
  ['relay', 'lists-all', 'backup', 'restore'],
])('a mixed run that starts with %s writes each row into its own block', (...ids) => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  const path = join(root, 'docs/performance.md');
  const rows = ids.map((id) => ({ id, title: `row:${id}`, value: 1, unit: '/s' }));
  const facts = { at: '2026-01-02T03:04Z', isQuick: true, machine: '2 cores', broker: 'RabbitMQ 4' };
  const rowsIn = (block) =>
    new RegExp(`<!-- ${block}:.*<!-- /${block} `, 's').exec(readFileSync(path, 'utf8'))?.[0].match(/(?<=row:)[\w-]+/g);
  try {
    mkdirSync(join(root, 'docs'));
    writeFileSync(path, PAGE);
    writeDocs({ ...facts, load: [0.1, 2], rows, series: [] }, null, root);
    expect(['backup', 'lists', 'measured'].map(rowsIn)).toEqual([['backup', 'restore'], ['lists-all'], ['relay']]);
    writeDocs({ ...facts, load: [0.1, 2], rows: rows.filter(({ id }) => id === 'backup'), series: [] }, null, root);
    expect(['backup', 'lists', 'measured'].map(rowsIn)).toEqual([['backup'], ['lists-all'], ['relay']]);
  } finally {
    rmSync(root, { recursive: true });
  }
});
