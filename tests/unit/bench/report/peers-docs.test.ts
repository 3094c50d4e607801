import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LARGE_LOG, ORDERED, type PeersRun, type RoundMeasured, withSlowerDisk } from '#bench/peers/peer';
import { writeHostsDocs, writePeersDocs } from '#bench/report/docs';
import { ROOT } from '#tools/build';

const PAGES = ['docs/performance.md', 'bench/README.md'];
const BLOCK = /(?<=<!-- (?:peers|systems):[^>]*>).*(?=<!-- \/(?:peers|systems) )/s;

const access = (name: string, round: RoundMeasured) => ({ name, durable: 'synced', rounds: [round] });
const OURS = {
  read: 500,
  readLong: 90,
  readManyLong: 45,
  command: 900,
  commandOne: 8,
  readUnconfirmed: 25_000,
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
  readManyLong: 60,
  command: 300,
  commandOne: 4,
  readUnconfirmed: 12_000,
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
const ORDERED_ACCESS = { ...access(ORDERED, { single: 1_000, one: 3 }), followed: { appended: 1_200, skipped: 0 } };
const postgres = { title: 'PostgreSQL', version: '15.18', accesses: [access('pg', THEIRS), ORDERED_ACCESS] };
const etcd = { title: 'etcd', version: '3', accesses: [access('etcd3', { one: 1, single: 900, bulk: 9_000 })] };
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
  for (const folder of ['docs', 'bench']) mkdirSync(join(root, folder));
  for (const page of PAGES) copyFileSync(join(ROOT, page), join(root, page));
});
afterEach(() => rmSync(root, { recursive: true }));

test('the page gets every row against both accesses of PostgreSQL, the losses too, and keeps the rest', () => {
  const [performance = ''] = blocksOf(RUN);
  const rows = performance.split('\n').filter((line) => /^(\| [^-]|†)/.test(line));
  expect(rows.map((row) => row.replace(/ \([\d.–]+\)/g, ''))).toEqual([
    '| Measurement | replicated-log | PostgreSQL 15 | Speed | With ordered commits | Speed |',
    '| `read({ stream })`, 64 callers † | 500 reads/s | 5,000 | 0.10 | | |',
    '| The same with `linearizable: false` † | 25,000 reads/s | 12,000 | 2.08 | | |',
    '| `read({ stream })`, one caller, p50 | 2 ms | 0.5 | 0.25 | | |',
    '| `read({ stream })` of 200 events, 64 callers † | 90 reads/s | 60 | 1.50 | | |',
    '| The same from ten times the streams † | 45 reads/s | 60 | 0.75 | | |',
    '| `update()`, 64 callers † | 3,000 updates/s | 2,000 | 1.50 | | |',
    '| `update()`, one caller, p50 | 1 ms | 2 | 2.00 | | |',
    "| Emmett's command handler, 64 callers † | 900 commands/s | 300 | 3.00 | | |",
    "| Emmett's command handler, one caller, p50 | 8 ms | 4 | 0.50 | | |",
    '| `appendMany()` of 100, 64 callers † | 40,000 entries/s | 50,000 | 0.80 | | |',
    '| `append()`, 64 callers † | 8,000 entries/s | 4,000 | 2.00 | 1,000 | 8.00 |',
    '| HTTP appends, 64 clients | 3,000 entries/s | 4,000 | 0.75 | 1,000 | 3.00 |',
    '| `append()`, one caller, p50 | 2 ms | 2 | 1.00 | 3 | 1.50 |',
    '| `append()` at 300/s †, p50 | 4 ms | 2 | 0.50 | | |',
    '| `append()` at 300/s †, p99 | 20 ms | 5 | 0.25 | | |',
    expect.stringMatching(/^† Our client library can combine/),
    '| A reader follows | Events appended | Events that it skipped |',
    '| PostgreSQL, with ordered commits | 1,200 | 0 |',
  ]);
  expect(performance).toMatch(/^Commit abc1234, 2026-01-02, 2 cores/);
  expect(performance).toContain('Peak RSS: master 150 MiB, secondary-1 120 MiB.');
  const outside = (from: string) => pages(from).map((page) => page.replace(BLOCK, ''));
  expect(outside(root)).toEqual(outside(ROOT));
});

test('the large log and the other peers get their own figures', () => {
  const large = { title: LARGE_LOG, accesses: [access('client library', { read: 400 })], peakRssMiB: { master: 170 } };
  const [performance] = blocksOf({ ...RUN, systems: [ours, large, postgres, etcd] });
  expect(performance).toContain('at 0.80 times the rate. Peak RSS there: master 170 MiB.');
  expect(performance).toContain('| etcd 3 | etcd3 | 1 | 900 | 9,000 | synced |');
});

test('the chart draws a bar for each system, in proportion to its figure', () => {
  writePeersDocs({ ...RUN, systems: [ours, postgres, etcd] }, root);
  const chart = readFileSync(join(root, 'docs/images/comparison.svg'), 'utf8');
  const bars = [...chart.matchAll(/>([^<>]+)<\/text><rect class="(\w+)".*? width="([\d.]+)".*?>([\d.,]+)</g)];
  const [longest] = bars.map(([, , , width]) => Number(width));
  expect(bars.slice(0, 4).map(([, name, kind, width, label]) => [name, kind, Number(width) / longest, label])).toEqual([
    ['replicated-log', 'ours', 1, '8,000'],
    ['PostgreSQL', 'peer', 0.5, '4,000'],
    ['PostgreSQL, ordered', 'peer', expect.closeTo(0.125), '1,000'],
    ['etcd', 'peer', expect.closeTo(0.1125), '900'],
  ]);
});

test('long prose is wrapped, and loses no word', () => {
  const configuration = 'Several words. '.repeat(20).trim();
  const [, systems = ''] = blocksOf({ ...RUN, systems: [ours, { ...postgres, configuration }] });
  expect(systems.split('\n').filter((line) => line.length > 110)).toEqual([]);
  expect(systems.replace(/\s+/g, ' ')).toContain(configuration);
});

test('a speed is the ratio of the medians, followed by its range over the rounds', () => {
  const inRounds = (system, reads) => {
    const [first, ...others] = system.accesses;
    return {
      ...system,
      accesses: [{ ...first, rounds: reads.map((read) => ({ ...first.rounds[0], read })) }, ...others],
    };
  };
  const systems = [inRounds(ours, [300, 900, 600]), inRounds(postgres, [400, 300, 500])];
  expect(blocksOf({ ...RUN, systems })[0]).toContain('| 600 reads/s | 400 | 1.50 (0.75–3.00) |');
});

describe('slower disks', () => {
  const withFigures = (system, figures) => ({
    ...system,
    accesses: system.accesses.map(({ name, rounds }) => access(name, { ...rounds[0], ...figures })),
  });
  const paced = (p50, p99) => ({ at300: p50, 'at300 p99': p99, at1200: p50, 'at1200 p99': p99 });
  const delayed = (syncDelayMs, single) => ({
    ...RUN,
    syncDelayMs,
    systems: [withFigures(ours, { ...paced(8, 20), single }), withFigures(postgres, paced(4, 5))],
  });
  const blockOf = (name, page) =>
    new RegExp(`<!-- ${name}:.*<!-- /${name} `, 's').exec(pages(root)[page])[0].replace(/ +/g, ' ');

  test('share one table, in which a repeated delay replaces its earlier run', () => {
    writePeersDocs([delayed(3, 9_000), delayed(1, 6_000), delayed(3, 2_000)].reduce(withSlowerDisk, RUN), root);
    const block = blockOf('sync', 0).replace(/ \([\d.–]+\)/g, '');
    expect(block).toContain('\n\n<!-- Commit abc1234, 2026-01-02, 2 cores. -->\n\n');
    expect(block).toContain(
      '| Plain table, 1 ms | Plain table, 3 ms | Ordered commits, 1 ms | Ordered commits, 3 ms |',
    );
    expect(block).toContain('| `append()`, 64 callers † | 1.50 | 0.50 | 6.00 | 2.00 |');
    expect(block).not.toMatch(/read\(|1,200/);
    expect(blockOf('arrivals', 1)).toContain('| HTTP appends at 1,200/s, p99 | 0.25 (0.25–0.25) |');
  });

  test('the chart shows the least delay beside the fast disk', () => {
    writePeersDocs([delayed(3, 2_345), delayed(1, 6_789)].reduce(withSlowerDisk, RUN), root);
    const chart = readFileSync(join(root, 'docs/images/comparison.svg'), 'utf8');
    const heightOf = (label) => new RegExp(` y="([\\d.]+)"[^>]*>${label}<`).exec(chart)?.[1];
    expect(chart).toContain('each sync takes 1 ms more');
    expect([heightOf('6,789'), heightOf('2,345')]).toEqual([heightOf('8,000') ?? 'missing', undefined]);
  });

  test('are refused without a comparison, or if they lack a row, and no page changes', () => {
    expect(() => writePeersDocs(delayed(1, 1), root)).toThrow('--into');
    expect(() => withSlowerDisk(RUN, RUN)).toThrow('with a sync delay');
    expect(() => writePeersDocs(withSlowerDisk(RUN, { ...RUN, syncDelayMs: 1 }), root)).toThrow('lacks http-300');
    expect(pages(root)).toEqual(pages(ROOT));
  });
});

test.each([
  ['another day', { at: '2026-01-03T00:10:00Z' }, '<!-- Commit abc1234, 2026-01-03'],
  ['another commit', { commit: 'def5678' }, 'Commit def5678'],
  ['another machine', { machine: '4 cores' }, 'Commit abc1234'],
])('a table of %s shows its setup only if commit or machine differ', (_, difference, start) => {
  writePeersDocs(RUN, root);
  writeHostsDocs({ ...RUN, broker: 'RabbitMQ', rows: [], ...difference }, root);
  expect(pages(root)[0]).toContain(`--hosts … --docs -->\n\n${start}`);
});

test('a run that lacks a row is refused, and no page changes', () => {
  const systems = [{ ...ours, accesses: ours.accesses.slice(0, 1) }, postgres];
  expect(() => writePeersDocs({ ...RUN, systems }, root)).toThrow('lacks append-http');
  expect(pages(root)).toEqual(pages(ROOT));
});
