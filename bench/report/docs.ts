/**
 * Writes a run into the blocks of two pages: docs/performance.md has the figures that a user decides by, and
 * bench/README.md has the method and the further figures. The rows without a block guard against regressions.
 * They appear only in the terminal report, as do targets and the details of each round.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { putBetween } from '#tools/page';
import { type HostsRun, hostsSummary } from '../hosts/report';
import type { PeersRun } from '../peers/peer';
import { BASELINE, type PeerRow, publishedRows, ratiosOf } from '../peers/ratios';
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

/** A generated part of a page. */
interface Place {
  /** Relative to the root of the checkout. */
  readonly page: string;
  /** The comments that enclose it. */
  readonly marks: readonly [string, string];
}

/** The block of one row. */
interface Block {
  /** The row's name in `--rows`. */
  readonly row: string;
  readonly page: string;
  /** Matches the ids of the row's results. */
  readonly ids: RegExp;
  readonly table: (results: readonly RowResult[]) => string;
}

const MANUAL = 'docs/performance.md';
const README = 'bench/README.md';

const BLOCKS: readonly Block[] = [
  { row: 'catch-up', page: MANUAL, ids: /^catch-up/, table: resultsTable },
  { row: 'backup', page: MANUAL, ids: /^(backup|restore)/, table: resultsTable },
  { row: 'backup-set', page: MANUAL, ids: /^set-/, table: setTable },
  { row: 'erase', page: MANUAL, ids: /^erase/, table: resultsTable },
  { row: 'failover-break', page: README, ids: /^failover-break-/, table: resultsTable },
  { row: 'scale', page: README, ids: /^scale:/, table: scaleTable },
  { row: 'soak', page: README, ids: /^soak/, table: resultsTable },
  { row: 'turns', page: README, ids: /^turns-/, table: worstTurnsTable },
];

const PEERS_PLACE = placeOf(MANUAL, 'peers', '--peers …');
const SYNC_PLACE = placeOf(MANUAL, 'sync', '--sync-delay …');
const THREE_BROKERS_PLACE = placeOf(MANUAL, 'three-brokers', '--three-brokers …');
const HOSTS_PLACE = placeOf(MANUAL, 'hosts', '--hosts …');
const SYSTEMS_PLACE = placeOf(README, 'systems', '--peers …');
const ARRIVALS_PLACE = placeOf(README, 'arrivals', '--sync-delay …');

const TURNS_SHOWN = 3;

function placeOf(page: string, name: string, options: string): Place {
  return { page, marks: [`<!-- ${name}: written by npm run bench -- ${options} --docs -->`, `<!-- /${name} -->`] };
}

/**
 * Rewrites the block of each row that the run has measured.
 *
 * @param root of the checkout
 * @returns the results that have no block
 */
export function writeDocs(run: Run, root: string): RowResult[] {
  for (const { row, page, ids, table } of BLOCKS) {
    const results = run.rows.filter(({ id }) => ids.test(id));
    if (results.length > 0)
      write(root, placeOf(page, row, `--rows ${row}`), [cited(root, factsOf(run)), table(results)]);
  }
  return run.rows.filter(({ id }) => !BLOCKS.some(({ ids }) => ids.test(id)));
}

function resultsTable(results: readonly RowResult[]): string {
  const body = results.map(({ title, value, unit }) => [title, `${shown(value)} ${unit}`]);
  return tableLines(['Measurement', 'Result'], body);
}

function setTable(results: readonly RowResult[]): string {
  const body = results.map(({ title, value, limit }) => [title, `${shown(limit?.value ?? 0)} s`, `${shown(value)} s`]);
  return tableLines(['Log and command', 'One file', '10,000 files'], body);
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
 * Writes the comparison, with its slower disks and its chart, or else the table of a run with three brokers.
 *
 * @param root of the checkout
 * @throws Error if a run lacks a published row: a selection could hide a loss
 */
export function writePeersDocs(run: PeersRun, root: string): void {
  const threeBrokers = threeBrokersTables(run);
  if (threeBrokers.length > 0)
    return write(root, THREE_BROKERS_PLACE, [cited(root, peersFactsOf(run)), ...threeBrokers]);
  const { slowerDisks = [] } = run;
  if (run.syncDelayMs !== undefined) throw new Error('the docs need a run with a sync delay --into the comparison');
  for (const each of [run, ...slowerDisks]) requirePublishedRows(each);
  const systems = otherPeersOf(run);
  const others = systems.length === 0 ? [] : [peersTable({ ...run, systems })];
  const rest = [BATCHING_NOTE, readsAndMemory(run), ...followedTables(run), ...others];
  write(root, PEERS_PLACE, [peersFactsOf(run), ratiosTable(run, publishedRows(false)), ...rest]);
  write(root, SYSTEMS_PLACE, [peersNotes(run)]);
  if (slowerDisks.length > 0) writeSlowerDisks(slowerDisks, root);
  mkdirSync(join(root, 'docs', 'images'), { recursive: true });
  writeFileSync(join(root, 'docs', 'images', 'comparison.svg'), comparisonChart(run));
}

function requirePublishedRows({ syncDelayMs, systems }: PeersRun): void {
  const measured = ratiosOf(systems).map(({ id }) => id);
  const missing = publishedRows(syncDelayMs !== undefined).flatMap(({ id }) => (measured.includes(id) ? [] : id));
  if (missing.length > 0)
    throw new Error(`the docs need every row against ${BASELINE}, and this run lacks ${missing.join(', ')}`);
}

/** The manual gets the rows of its comparison, and the README gets the others and each run's facts. */
function writeSlowerDisks(runs: readonly PeersRun[], root: string): void {
  const isCompared = (row: PeerRow): boolean => publishedRows(false).includes(row);
  const { manual = [], readme = [] } = Object.groupBy(publishedRows(true), (row) =>
    isCompared(row) ? 'manual' : 'readme',
  );
  const setups = new Set(runs.map((run) => cited(root, `${setupOf(run)}.`)));
  write(root, SYNC_PLACE, [...setups, speedsTable(runs, manual)]);
  write(root, ARRIVALS_PLACE, [...runs.map(peersFactsOf), speedsTable(runs, readme)]);
}

/** @param root of the checkout */
export function writeHostsDocs(run: HostsRun, root: string): void {
  write(root, HOSTS_PLACE, [cited(root, factsOf(run)), ...hostsSummary(run.rows)]);
}

/** Returns a run's facts, as a comment if the comparison names the same commit and machine. */
function cited(root: string, facts: string): string {
  const undated = (text: string): string => text.replace(/\d{4}-\d\d-\d\d/g, '');
  const setup = undated(`${PEERS_PLACE.marks[0]}\n\n${facts.replace(/;.*|\.$/s, '')};`);
  return undated(readFileSync(join(root, MANUAL), 'utf8')).includes(setup) ? `<!-- ${facts} -->` : facts;
}

function write(root: string, { page, marks }: Place, parts: readonly string[]): void {
  putBetween(join(root, page), marks, `\n\n${parts.join('\n\n').replace(LONG_PROSE, wrapped)}\n\n`);
}

/** A line over 110 columns that is neither a table row nor a picture. */
const LONG_PROSE = /^[^|!\n].{110,}$/gm;

function wrapped(line: string): string {
  return (line.match(/\S.{0,99}(?= |$)|\S+/g) ?? []).join(line.startsWith('* ') ? '\n  ' : '\n');
}

function setupOf({ commit, at, machine }: Pick<Run, 'commit' | 'at' | 'machine'>): string {
  return `${commitOf(commit)}, ${at.slice(0, 10)}, ${machine}`;
}

function commitOf(commit: string | undefined): string {
  return commit === undefined ? 'Unknown commit' : `Commit ${commit}`;
}

function peersFactsOf(run: PeersRun): string {
  return `${commitOf(run.commit)}, ${peersFacts(run)}`;
}

function factsOf(run: Run | HostsRun): string {
  const { broker, load, isQuick } = run;
  const loads = `System load was ${load[0]} before the ${isQuick ? 'quick run' : 'run'} and ${load[1]} after it.`;
  return `${setupOf(run)}; ${broker.split(',')[0]}.\n${loads}`;
}
