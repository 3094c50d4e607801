/**
 * Writes a run into the blocks of docs/performance.md. The comparison with peers, the host outages and the
 * rows that answer a user's question each have a block. The other rows guard against regressions. They appear
 * only in the terminal report, as do targets and the details of each round.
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
  speedsTable,
  threeBrokersTables,
} from '../peers/report';
import type { RowResult } from '../row';
import { comparisonChart } from './comparison-chart';
import { type Run, shown, tableLines } from './report';

/** The block of one row. */
interface Block {
  /** The row's name in `--rows`. */
  readonly row: string;
  /** Matches the ids of the row's results. */
  readonly ids: RegExp;
  readonly table: (results: readonly RowResult[]) => string;
}

const BLOCKS: readonly Block[] = [
  { row: 'failover-break', ids: /^failover-break-/, table: resultsTable },
  { row: 'scale', ids: /^scale:/, table: scaleTable },
  { row: 'catch-up', ids: /^catch-up/, table: resultsTable },
  { row: 'backup', ids: /^(backup|restore)/, table: resultsTable },
  { row: 'soak', ids: /^soak/, table: resultsTable },
  { row: 'turns', ids: /^turns-/, table: worstTurnsTable },
];

const HOSTS_PLACE = placeOf('hosts', '--hosts …');
const SYNC_PLACE = placeOf('sync', '--sync-delay …');
const THREE_BROKERS_PLACE = placeOf('three-brokers', '--three-brokers …');
const PEERS_PLACE = placeOf('peers', '--peers …');

const TURNS_SHOWN = 3;

/** Returns the comments that enclose a block of the page. */
function placeOf(name: string, options: string): readonly [string, string] {
  return [`<!-- ${name}: written by npm run bench -- ${options} --docs -->`, `<!-- /${name} -->`];
}

/**
 * Rewrites the block of each row that the run has measured.
 *
 * @param root of the checkout
 * @returns the results that the page has no block for
 */
export function writeDocs(run: Run, root: string): RowResult[] {
  for (const { row, ids, table } of BLOCKS) {
    const results = run.rows.filter(({ id }) => ids.test(id));
    if (results.length > 0)
      replace(join(root, 'docs', 'performance.md'), placeOf(row, `--rows ${row}`), [factsOf(run), table(results)]);
  }
  return run.rows.filter(({ id }) => !BLOCKS.some(({ ids }) => ids.test(id)));
}

function resultsTable(results: readonly RowResult[]): string {
  const body = results.map(({ title, value, unit }) => [title, `${shown(value)} ${unit}`]);
  return tableLines(['Measurement', 'Result'], body);
}

function worstTurnsTable(turns: readonly RowResult[]): string {
  return resultsTable(turns.toSorted((a, b) => b.value - a.value).slice(0, TURNS_SHOWN));
}

/** The table has one line for each operation, whose three quantities are consecutive results. */
function scaleTable(results: readonly RowResult[]): string {
  const cellOf = ({ limit, value }: RowResult): string =>
    [limit?.value ?? 0, value].map((each) => shown(each / 1_000)).join(' → ');
  const body = results.flatMap(({ id }, at) =>
    at % 3 === 0 ? [[id.split(':')[1] ?? '', ...results.slice(at, at + 3).map(cellOf)]] : [],
  );
  return tableLines(['Operation', 'CPU, s', 'Read, MB', 'Written, MB'], body);
}

/**
 * Writes the comparison and its chart, or the table of a run with a sync delay or with three brokers.
 *
 * @param root of the checkout
 * @throws Error if the run lacks a published row: a selection could hide a loss
 */
export function writePeersDocs(run: PeersRun, root: string): void {
  const page = join(root, 'docs', 'performance.md');
  const facts = `${commitOf(run)}, ${peersFacts(run)}`;
  const slowDiskPage = join(root, 'docs', 'slow-disk.md');
  const threeBrokers = threeBrokersTables(run);
  if (threeBrokers.length > 0) return replace(slowDiskPage, THREE_BROKERS_PLACE, [facts, ...threeBrokers]);
  const isDelayed = run.syncDelayMs !== undefined;
  const [rows, measured] = [publishedRows(isDelayed), ratiosOf(run.systems)];
  const missing = rows.filter(({ id }) => !measured.some((row) => row.id === id)).map(({ id }) => id);
  if (missing.length > 0)
    throw new Error(`the docs need every row against ${BASELINE}, and this run lacks ${missing.join(', ')}`);
  if (isDelayed) return replace(slowDiskPage, SYNC_PLACE, [facts, speedsTable(run, rows)]);
  const systems = otherPeersOf(run);
  const others = systems.length === 0 ? [] : [peersTable({ ...run, systems })];
  const rest = [BATCHING_NOTE, readsAndMemory(run), ...followedTables(run), ...others, peersNotes(run)];
  replace(page, PEERS_PLACE, [facts, ratiosTable(run, rows), ...rest]);
  mkdirSync(join(root, 'docs', 'images'), { recursive: true });
  writeFileSync(join(root, 'docs', 'images', 'comparison.svg'), comparisonChart(run));
}

/** @param root of the checkout */
export function writeHostsDocs(run: HostsRun, root: string): void {
  const parts = [factsOf(run), ...hostsSummary(run.rows)];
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
