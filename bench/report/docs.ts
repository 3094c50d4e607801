/**
 * Writes a run into docs/performance.md and its plots into docs/images. Rows, host outages and the
 * comparison with peers each have a block. Targets, per-round details and rows that say the same as another
 * appear only in the terminal report.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { putBetween } from '#tools/page';
import { type HostsRun, hostsSummary } from '../hosts/report';
import type { PeersRun } from '../peers/peer';
import { BASELINE, publishedRows, ratiosOf } from '../peers/ratios';
import {
  BATCHING_NOTE,
  followedTables,
  otherPeersOf,
  peersFacts,
  peersNotes,
  peersTable,
  ratiosTable,
  readsAndMemory,
  speedOf,
  speedsTable,
} from '../peers/report';
import type { RowResult } from '../row';
import { budgetTable } from './budget';
import { comparisonChart } from './comparison-chart';
import { type Run, shown, tableLines } from './report';
import { allPlots } from './run-plots';

const ROWS_PLACE = ['<!-- measured: written by npm run bench -- --docs -->', '<!-- /measured -->'] as const;
const HOSTS_PLACE = ['<!-- hosts: written by npm run bench -- --hosts … --docs -->', '<!-- /hosts -->'] as const;
const SCALE_PLACE = ['<!-- scale: written by npm run bench -- --rows scale,… --docs -->', '<!-- /scale -->'] as const;
/** The rows with a block of their own, and the ids of their results. */
const OWN_BLOCKS = {
  'append-cpu': /^append-cpu/,
  'one-client': /^one-(client|library)/,
  lists: /^lists-/,
  sharing: /^sharing-/,
  backup: /^(backup|restore)/,
  'bad-node': /^bad-node/,
  stall: /^stall-/,
  'client-policy': /^client-policy/,
  'failover-…': /^failover-(pause|elections|break)-/,
};
const PAUSES_PLACE = [
  '<!-- pauses: written by npm run bench -- --rows soak,turns --docs -->',
  '<!-- /pauses -->',
] as const;
const SYNC_PLACE = ['<!-- sync: written by npm run bench -- --sync-delay … --docs -->', '<!-- /sync -->'] as const;
const PEERS_PLACE = ['<!-- peers: written by npm run bench -- --peers … --docs -->', '<!-- /peers -->'] as const;

const TURNS_SHOWN = 3;

/**
 * @param saved a run to show the budget beside; null: none
 * @param root of the checkout
 */
export function writeDocs(run: Run, saved: Run | null, root: string): void {
  let rest = run.rows;
  for (const [name, ids] of Object.entries(OWN_BLOCKS)) {
    const own = rest.filter(({ id }) => ids.test(id));
    if (own.length === 0) continue;
    const place = [`<!-- ${name}: written by npm run bench -- --rows ${name} --docs -->`, `<!-- /${name} -->`] as const;
    replace(join(root, 'docs', 'performance.md'), place, [
      factsOf(run),
      name === 'lists' ? layoutsTable(own) : resultsTable(own),
    ]);
    rest = rest.filter((row) => !own.includes(row));
  }
  if (rest.length > 0 || allPlots(run, saved).length > 0) writeSharedBlock({ ...run, rows: rest }, saved, root);
}

function writeSharedBlock(run: Run, saved: Run | null, root: string): void {
  if (run.rows.some(isOfScale)) return writeScaleDocs(run, root);
  if (run.rows.some(({ id }) => id.startsWith('turns-')))
    return replace(join(root, 'docs', 'performance.md'), PAUSES_PLACE, [
      factsOf(run),
      resultsTable(withWorstTurns(run.rows)),
    ]);
  const images = join(root, 'docs', 'images');
  mkdirSync(images, { recursive: true });
  const plots = allPlots(run, saved);
  for (const [name, { svg }] of plots) writeFileSync(join(images, `bench-${name}.svg`), svg);
  const pictures = plots.map(([name, { title }]) => `![${title}](images/bench-${name}.svg)`).join('\n');
  const budget = run.budgets === undefined ? [] : [budgetTable(run.budgets, saved?.budgets)];
  replace(join(root, 'docs', 'performance.md'), ROWS_PLACE, [
    factsOf(run),
    resultsTable(run.rows.filter(isOwnFigure)),
    ...budget,
    ...(pictures === '' ? [] : [pictures]),
  ]);
}

/** A column for each layout of the streams, which ends a row's title. */
function layoutsTable(rows: readonly RowResult[]): string {
  const lines = new Map<string, string[]>();
  for (const row of rows) {
    const title = row.title.replace(/, \w+$/, '');
    const line = lines.get(title) ?? [`${title}, ${row.unit}`, row.limit?.what ?? ''];
    lines.set(title, [...line, `${shown(row.value)} (${speedOf(row)})`]);
  }
  return tableLines(['Measurement', 'Baseline', 'Adjacent (speed)', 'Interleaved (speed)'], [...lines.values()]);
}

function withWorstTurns(rows: readonly RowResult[]): RowResult[] {
  const turns = rows.filter(({ id }) => id.startsWith('turns-')).sort((a, b) => b.value - a.value);
  return [...rows.filter((row) => !turns.includes(row)), ...turns.slice(0, TURNS_SHOWN)];
}

function isOfScale({ id }: RowResult): boolean {
  return id.startsWith('scale:');
}

/** One line for each operation, whose three quantities are consecutive rows. Other rows follow in a table of their own. */
function writeScaleDocs(run: Run, root: string): void {
  const [rows, others] = [run.rows.filter(isOfScale), run.rows.filter((row) => !isOfScale(row))];
  const cellOf = ({ limit, value }: RowResult): string =>
    [limit?.value ?? 0, value].map((each) => shown(each / 1_000)).join(' → ');
  const body = rows.flatMap(({ id }, at) =>
    at % 3 === 0 ? [[id.split(':')[1] ?? '', ...rows.slice(at, at + 3).map(cellOf)]] : [],
  );
  const tables = [tableLines(['Operation', 'CPU, s', 'Read, MB', 'Written, MB'], body)];
  if (others.length > 0) tables.push(resultsTable(others));
  replace(join(root, 'docs', 'performance.md'), SCALE_PLACE, [factsOf(run), ...tables]);
}

/**
 * Writes the comparison and its chart, or the table of a run with a sync delay.
 *
 * @param root of the checkout
 * @throws Error if the run lacks a published row: a selection could hide a loss
 */
export function writePeersDocs(run: PeersRun, root: string): void {
  const isDelayed = run.syncDelayMs !== undefined;
  const [rows, measured] = [publishedRows(isDelayed), ratiosOf(run.systems)];
  const missing = rows.filter(({ id }) => !measured.some((row) => row.id === id)).map(({ id }) => id);
  if (missing.length > 0)
    throw new Error(`the docs need every row against ${BASELINE}, and this run lacks ${missing.join(', ')}`);
  const page = join(root, 'docs', 'performance.md');
  const facts = `${commitOf(run)}, ${peersFacts(run)}`;
  if (isDelayed) return replace(page, SYNC_PLACE, [facts, speedsTable(run, rows)]);
  const systems = otherPeersOf(run);
  const others = systems.length === 0 ? [] : [peersTable({ ...run, systems })];
  const rest = [BATCHING_NOTE, readsAndMemory(run), ...followedTables(run), ...others, peersNotes(run)];
  replace(page, PEERS_PLACE, [facts, ratiosTable(run, rows), ...rest]);
  mkdirSync(join(root, 'docs', 'images'), { recursive: true });
  writeFileSync(join(root, 'docs', 'images', 'comparison.svg'), comparisonChart(run));
}

/** @param root of the checkout */
export function writeHostsDocs(run: HostsRun, root: string): void {
  const parts = [factsOf(run), hostsSummary(run.rows)];
  replace(join(root, 'docs', 'performance.md'), HOSTS_PLACE, parts);
}

/** A block's facts become a comment if the comparison names the same commit and machine. */
function replace(path: string, marks: readonly [string, string], [facts = '', ...rest]: readonly string[]): void {
  const undated = (text: string): string => text.replace(/\d{4}-\d\d-\d\d/g, '');
  const setup = undated(`${PEERS_PLACE[0]}\n\n${facts.split(';')[0]};`);
  const isRepeated = marks !== PEERS_PLACE && undated(readFileSync(path, 'utf8')).includes(setup);
  const parts = [isRepeated ? `<!-- ${facts} -->` : facts, ...rest];
  putBetween(path, marks, `\n\n${parts.join('\n\n').replace(LONG_PROSE, wrapped)}\n\n`);
}

/** A line over 110 columns that is neither a table row nor a picture. */
const LONG_PROSE = /^[^|!\n].{110,}$/gm;

function wrapped(line: string): string {
  return (line.match(/\S.{0,99}(?= |$)|\S+/g) ?? []).join(line.startsWith('* ') ? '\n  ' : '\n');
}

function commitOf({ commit }: Pick<Run, 'commit'>): string {
  return commit === undefined ? 'Unknown commit' : `Commit ${commit}`;
}

function factsOf(run: Run | HostsRun): string {
  const { at, machine, broker, load, isQuick } = run;
  const setup = `${commitOf(run)}, ${at.slice(0, 10)}, ${machine}; ${broker.split(',')[0]}.`;
  return `${setup}\nSystem load was ${load[0]} before the ${isQuick ? 'quick run' : 'run'} and ${load[1]} after it.`;
}

/** The comparison with peers gives these rates, and each figure stands once. Latency and CPU time stay. */
const COMPARED_RATES = ['single', 'bulk'];
const SEE_COMPARISON = 'in the comparison';

function isCompared({ id }: RowResult): boolean {
  return COMPARED_RATES.includes(id);
}

function isOwnFigure({ id }: RowResult): boolean {
  return id !== 'batched';
}

const COLUMNS: readonly (readonly [title: string, cell: (row: RowResult) => string])[] = [
  ['Measurement', ({ title }) => title],
  ['Result', (row) => (isCompared(row) ? SEE_COMPARISON : `${shown(row.value)} ${row.unit}`)],
  [
    'Baseline',
    (row) =>
      row.limit === undefined || isCompared(row)
        ? (row.limit?.what ?? '')
        : `${row.limit.what}: ${shown(row.limit.value)}`,
  ],
  ['Speed', (row) => (row.limit === undefined || row.ratio === undefined ? '' : speedOf(row))],
  ['p50 / p99 / p99.9 ms', ({ latencyMs: ms }) => (ms === undefined ? '' : `${ms.p50} / ${ms.p99} / ${ms.p999}`)],
  ['CPU per entry, all nodes', ({ cpuMicros }) => (cpuMicros === undefined ? '' : `${shown(cpuMicros)} µs`)],
];

/** Omits columns that no row fills. */
function resultsTable(rows: readonly RowResult[]): string {
  const columns = COLUMNS.filter(([, cell]) => rows.some((row) => cell(row) !== ''));
  const body = rows.map((row) => columns.map(([, cell]) => cell(row)));
  return tableLines(
    columns.map(([title]) => title),
    body,
  );
}
