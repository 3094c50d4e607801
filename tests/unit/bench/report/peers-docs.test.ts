import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LARGE_LOG, type PeersRun, type RoundMeasured } from '#bench/peers/peer';
import { writeHostsDocs, writePeersDocs } from '#bench/report/docs';
import { ROOT } from '#tools/build';

const PAGES = ['README.md', 'docs/performance.md'];
const BLOCK = /(?<=<!-- peers:.*?-->).*(?=<!-- \/peers )/s;

const access = (name: string, round: RoundMeasured) => ({ name, durable: 'synced', rounds: [round] });
const OURS = {
  read: 500,
  readLong: 90,
  readOne: 2,
  update: 3_000,
  updateOne: 1,
  single: 8_000,
  one: 2,
  bulk: 40_000,
  at300: 4,
  'at300 p99': 20,
};
const THEIRS = {
  read: 5_000,
  readLong: 60,
  readOne: 0.5,
  update: 2_000,
  updateOne: 2,
  single: 4_000,
  one: 2,
  bulk: 50_000,
  at300: 2,
  'at300 p99': 5,
};
const ours = {
  title: 'replicated-log',
  version: '1',
  accesses: [access('client library', OURS), access('HTTP', { single: 3_000, one: 3, bulk: 60_000 })],
  peakRssMiB: { master: 150, 'secondary-1': 120 },
};
const postgres = { title: 'PostgreSQL', version: '15.18', accesses: [access('pg', THEIRS)] };
const RUN: PeersRun = {
  at: '2026-01-02T03:04Z',
  commit: 'abc1234',
  isQuick: false,
  machine: '2 cores',
  load: [0.1, 2],
  secondsEach: 2,
  syncMs: [0.2],
  systems: [ours, postgres],
};

let root = '';
const pages = (from: string) => PAGES.map((page) => readFileSync(join(from, page), 'utf8'));

function blocksOf(run: PeersRun): string[] {
  writePeersDocs(run, root);
  return pages(root).map((page) => (BLOCK.exec(page)?.[0] ?? '').trim().replace(/ +/g, ' '));
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'rlog-bench-docs-'));
  mkdirSync(join(root, 'docs'));
  for (const page of PAGES) copyFileSync(join(ROOT, page), join(root, page));
});
afterEach(() => rmSync(root, { recursive: true }));

test('both pages get their rows against PostgreSQL, the losses too, and keep the rest', () => {
  const [readme = '', performance = ''] = blocksOf(RUN);
  const tableIn = (block: string) => block.split('\n').filter((line) => /^(\| [^-]|†)/.test(line));
  const table = tableIn(performance);
  expect(table).toEqual([
    '| Measurement | replicated-log | PostgreSQL 15 | Speed |',
    '| `read({ stream })`, 64 callers † | 500 reads/s | 5,000 | 0.10, slower |',
    '| `read({ stream })`, one caller, p50 | 2 ms | 0.5 | 0.25, slower |',
    '| `read({ stream })` of 200 events, 64 callers † | 90 reads/s | 60 | 1.50, faster |',
    '| `update()`, 64 callers † | 3,000 updates/s | 2,000 | 1.50, faster |',
    '| `update()`, one caller, p50 | 1 ms | 2 | 2.00, faster |',
    '| `appendMany()` of 100, 64 callers † | 40,000 entries/s | 50,000 | 0.80, slower |',
    '| `append()`, 64 callers † | 8,000 entries/s | 4,000 | 2.00, faster |',
    '| HTTP appends, 64 clients | 3,000 entries/s | 4,000 | 0.75, slower |',
    '| `append()`, one caller, p50 | 2 ms | 2 | 1.00, level |',
    '| `append()` at 300/s †, p50 | 4 ms | 2 | 0.50, slower |',
    '| `append()` at 300/s †, p99 | 20 ms | 5 | 0.25, slower |',
    expect.stringMatching(/^† Our client library can combine/),
  ]);
  expect(tableIn(readme)).toEqual(table);
  expect(performance).toMatch(/^Commit abc1234, 2026-01-02, 2 cores/);
  expect(performance).toContain('Peak RSS: master 150 MiB, secondary-1 120 MiB.');
  expect(performance).not.toContain('| System |');
  const outside = (from: string) => pages(from).map((page) => page.replace(BLOCK, ''));
  expect(outside(root)).toEqual(outside(ROOT));
});

test('the large log and the other peers appear in the performance page alone', () => {
  const large = { title: LARGE_LOG, accesses: [access('client library', { read: 400 })], peakRssMiB: { master: 170 } };
  const etcd = { title: 'etcd', version: '3', accesses: [access('etcd3', { one: 1, single: 900, bulk: 9_000 })] };
  const [readme, performance] = blocksOf({ ...RUN, systems: [ours, large, postgres, etcd] });
  expect(performance).toContain('at 0.80 times the rate. Peak RSS there: master 170 MiB.');
  expect(performance).toContain('| etcd 3 | etcd3 | 1 | 900 | 9,000 | synced |');
  expect(readme).toBe(blocksOf(RUN)[0]);
});

test('long prose is wrapped, and loses no word', () => {
  const configuration = 'Several words. '.repeat(20).trim();
  const [, performance = ''] = blocksOf({ ...RUN, systems: [ours, { ...postgres, configuration }] });
  expect(performance.split('\n').filter((line) => line.length > 110)).toEqual([]);
  expect(performance.replace(/\s+/g, ' ')).toContain(configuration);
});

test('a lead within the spread of the rounds is called level', () => {
  const close = { ...postgres, accesses: [access('pg', { ...THEIRS, read: 400, readOne: 2.5 })] };
  expect(blocksOf({ ...RUN, systems: [ours, close] })[0]).toMatch(/1\.25, level.*1\.25, level/s);
});

test('a slower disk gets times for independent arrivals, and otherwise only speeds', () => {
  const withPaced = (system, p50, p99) => {
    const paced = { at300: p50, 'at300 p99': p99, at1200: p50, 'at1200 p99': p99 };
    return { ...system, accesses: system.accesses.map(({ name, rounds }) => access(name, { ...rounds[0], ...paced })) };
  };
  writePeersDocs(RUN, root);
  writePeersDocs({ ...RUN, syncDelayMs: 1, systems: [withPaced(ours, 8, 20), withPaced(postgres, 4, 5)] }, root);
  const block = /<!-- sync:.*<!-- \/sync /s.exec(pages(root)[1] ?? '')?.[0].replace(/ +/g, ' ');
  expect(block).toContain('<!-- Commit abc1234');
  expect(block).toContain('| HTTP appends at 300/s, p99 | 20 ms | 5 | 0.25, slower |');
  expect(block).toContain('| HTTP appends, 64 clients | 0.75, slower |');
});

test.each([
  ['another day', { at: '2026-01-03T00:10:00Z' }, '<!-- Commit abc1234, 2026-01-03'],
  ['another commit', { commit: 'def5678' }, 'Commit def5678'],
  ['another machine', { machine: '4 cores' }, 'Commit abc1234'],
])('a table of %s shows its setup only if commit or machine differ', (_, difference, start) => {
  writePeersDocs(RUN, root);
  writeHostsDocs({ ...RUN, broker: 'RabbitMQ', rows: [], ...difference }, root);
  expect(pages(root)[1]).toContain(`--hosts … --docs -->\n\n${start}`);
});

test('a quick run is named as one', () => {
  expect(blocksOf({ ...RUN, isQuick: true })[0]).toMatch(/^A quick run/);
});

test('a run that lacks a row is refused, and no page changes', () => {
  const systems = [{ ...ours, accesses: ours.accesses.slice(0, 1) }, postgres];
  expect(() => writePeersDocs({ ...RUN, systems }, root)).toThrow('lacks bulk-http, append-http, append-one-http');
  expect(pages(root)).toEqual(pages(ROOT));
});
