/**
 * The comparison as a person reads it: the ratios, the numbers behind them, and how each system was
 * configured. Of several rounds the medians.
 */

import { notesOf, shown, tableLines, tableOf } from '../report/report';
import type { RowResult } from '../row';
import {
  type AccessResult,
  APPEND_LOADS,
  LARGE_LOG,
  LOADS,
  type LoadName,
  ON_THREE_BROKERS,
  ORDERED,
  type PeersRun,
  type SystemResult,
  VARIANTS,
} from './peer';
import {
  BASELINE,
  BATCHED,
  buildRatiosOf,
  figureOf,
  medianOf,
  orderedRatiosOf,
  PEER_ROWS,
  type PeerRow,
  pairedRounds,
  ratiosOf,
  unitOf,
} from './ratios';
import { EVENTS_PER_STREAM } from './workload';

const RSS_MIB_MAX = 200;

export const BATCHING_NOTE = `${BATCHED} Our client library can combine concurrent calls into one request; the other clients do not.`;

/** All of it: the facts, the ratios with their targets, the appends of all systems, the notes. */
export function peersParts(run: PeersRun): string[] {
  const ratios = [ratiosOf, orderedRatiosOf, buildRatiosOf].flatMap((each) => each(run.systems));
  const rows = [...ratios, ...memoryRows(run)];
  const compared = rows.length === 0 ? [] : [tableOf(rows), BATCHING_NOTE, notesOf(ratios)];
  return [
    peersFacts(run),
    ...compared,
    ...threeBrokersTables(run),
    ...followedTables(run),
    peersTable(run),
    peersNotes(run),
  ];
}

function memoryRows({ systems }: PeersRun): RowResult[] {
  return systems.flatMap(({ title: system, peakRssMiB = {} }) =>
    Object.entries(peakRssMiB).map(([node, value]) => {
      const title = `peak RSS of ${node}${VARIANTS.includes(system) ? `, ${system}` : ''}`;
      return { id: title, title, value, unit: 'MiB', lessIsBetter: true, floor: RSS_MIB_MAX, goal: RSS_MIB_MAX };
    }),
  );
}

/** Shows these rows against both accesses of PostgreSQL, with each side's median and the speed. */
export function ratiosTable(run: PeersRun, rows: readonly PeerRow[]): string {
  const body = rows.map((row) => {
    const { own, baselines } = comparisonOf(run, row);
    return [row.title, own, ...baselines.flatMap(({ figure, speed }) => [figure, speed])];
  });
  const plain = `${BASELINE} ${run.systems.find(({ title }) => title === BASELINE)?.version?.split('.')[0]}`;
  return tableLines(['Measurement', 'replicated-log', plain, 'Speed', 'With ordered commits', 'Speed'], body);
}

/**
 * Shows the runs on slower disks side by side. It has only the speeds, because figures would invite a
 * comparison between the runs.
 */
export function speedsTable(runs: readonly PeersRun[], rows: readonly PeerRow[]): string {
  const speedsOf = (row: PeerRow, baseline: number): string[] =>
    runs.map((run) => comparisonOf(run, row).baselines[baseline]?.speed ?? '');
  const head = ['Plain table', 'Ordered commits'].flatMap((name) =>
    runs.map(({ syncDelayMs }) => `${name}, ${syncDelayMs} ms`),
  );
  const body = rows.map((row) => [row.title, ...speedsOf(row, 0), ...speedsOf(row, 1)]);
  return tableLines(['Speed against', ...head], body);
}

/** The cells of one row. Those of a baseline are empty if it was not measured. */
interface Comparison {
  readonly own: string;
  /** The plain table comes first, and then ordered commits. */
  readonly baselines: readonly { readonly figure: string; readonly speed: string }[];
}

function comparisonOf({ systems }: PeersRun, row: PeerRow): Comparison {
  const figure = figureOf(row);
  const ours = accessFor(row, systems[0]);
  const accesses = systems.find(({ title }) => title === BASELINE)?.accesses ?? [];
  const baselines = [accesses[0], accesses.find(({ name }) => name === ORDERED)].map((theirs) => {
    const speed = speedCell(row, ours, theirs);
    return { figure: speed === '' ? '' : shown(medianOf(theirs, figure)), speed };
  });
  return { own: `${shown(medianOf(ours, figure))} ${unitOf(row).unit}`, baselines };
}

function accessFor({ access }: PeerRow, system: SystemResult | undefined): AccessResult | undefined {
  return system?.accesses.find(({ name }) => name === access);
}

/**
 * A speed is the ratio of the medians, followed by its range over the rounds. Above 1 is better than the
 * baseline, for times as for rates. The cell is empty unless both sides were measured.
 */
function speedCell(row: PeerRow, ours: AccessResult | undefined, theirs: AccessResult | undefined): string {
  const [figure, { lessIsBetter }] = [figureOf(row), unitOf(row)];
  const speedOf = ([own, other]: readonly [number, number]): number => (lessIsBetter ? other / own : own / other);
  const speeds = pairedRounds(figure, ours, theirs).map(speedOf);
  if (speeds.length === 0) return '';
  const range = [Math.min(...speeds), Math.max(...speeds)].map((each) => each.toFixed(2)).join('–');
  return `${speedOf([medianOf(ours, figure), medianOf(theirs, figure)]).toFixed(2)} (${range})`;
}

/** The speed of our clusters on three brokers against the one on a single broker; nothing without them. */
export function threeBrokersTables({ systems }: PeersRun): string[] {
  const clusters = Object.values(ON_THREE_BROKERS).map((wanted) => systems.find(({ title }) => title === wanted));
  const body = PEER_ROWS.flatMap((row) => {
    const speeds = clusters.map((cluster) => speedCell(row, accessFor(row, cluster), accessFor(row, systems[0])));
    return speeds.includes('') ? [] : [[row.title, ...speeds]];
  });
  return body.length === 0 ? [] : [tableLines(['Speed against one broker', 'Quorum queues', 'Classic queues'], body)];
}

/** What a reader missed that followed each log by its seqs; nothing if none was followed. */
export function followedTables({ systems }: PeersRun): string[] {
  const body = systems.flatMap(({ title, accesses }) =>
    accesses.flatMap(({ name, followed }) => {
      if (followed === undefined) return [];
      const log = name === ORDERED ? `${title}, with ordered commits` : title;
      return [[log, shown(followed.appended), shown(followed.skipped)]];
    }),
  );
  return body.length === 0 ? [] : [tableLines(['A reader follows', 'Events appended', 'Events that it skipped'], body)];
}

/** The nodes' peak memory, and the reads in the large log if they were measured. */
export function readsAndMemory({ systems }: PeersRun): string {
  const peaksOf = (system: SystemResult | undefined): string =>
    Object.entries(system?.peakRssMiB ?? {})
      .map(([node, mib]) => `${node} ${mib} MiB`)
      .join(', ');
  const usual = `Peak RSS: ${peaksOf(systems[0])}.`;
  const large = ratiosOf(systems).find(({ limit }) => limit?.what !== BASELINE);
  if (large === undefined) return usual;
  const peaks = peaksOf(systems.find(({ title }) => title === LARGE_LOG));
  return `${usual}\nIn a log with ten times the streams, 64 callers read at ${large.ratio?.toFixed(2)} times the rate. Peak RSS there: ${peaks}.`;
}

/** The systems whose figures `ratiosTable` does not give. */
export function otherPeersOf({ systems: [, ...others] }: PeersRun): SystemResult[] {
  return others.filter(({ title, accesses }) => ![BASELINE, ...VARIANTS].includes(title) && accesses.length > 0);
}

/** A row for each way to append to each system. */
export function peersTable({ systems }: PeersRun): string {
  const titleOf = (load: LoadName): string => LOADS[load].title + (load === 'one' ? '' : ', entries/s');
  const head = ['System', 'Through', ...APPEND_LOADS.map(titleOf), 'Before the response'];
  const rows = systems.flatMap(({ title, version, accesses }) =>
    accesses.flatMap((access) => {
      const numbers = APPEND_LOADS.map((load) => medianOf(access, load));
      if (numbers.every((value) => value === 0)) return [];
      return [[`${title} ${version}`, access.name, ...numbers.map(cellOf), access.durable]];
    }),
  );
  return tableLines(head, rows);
}

/** How the systems were configured, and what was skipped: Markdown list items. */
export function peersNotes({ systems }: PeersRun): string {
  const described = systems.filter(({ title, missing }) => !VARIANTS.includes(title) || missing !== undefined);
  const notes = described.map(({ title, configuration, accesses, missing }) => {
    const skipped = `${accesses.length === 0 ? 'Not measured' : 'Rounds are missing'}: ${missing}.`;
    return [`* **${title}.**`, configuration ?? [], missing === undefined ? [] : skipped].flat().join(' ');
  });
  return notes.join('\n');
}

/** When, where, how long, and what the disk asks for. */
export function peersFacts({
  at,
  machine,
  load,
  secondsEach,
  syncMs,
  streams,
  syncDelayMs,
  systems,
}: PeersRun): string {
  const rounds = Math.max(0, ...systems.map(({ accesses }) => accesses[0]?.rounds.length ?? 0));
  return [
    `${at.slice(0, 10)}, ${machine}; system load ${load[0]} at the start, ${load[1]} at the end (the benchmark's own processes included).`,
    `${rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`}, ${secondsEach} s for each number; one short write with its fdatasync took ${syncMs.join(', ')} ms (median).`,
    ...(streams === undefined ? [] : [`Each log began with ${shown(streams)} streams of ${EVENTS_PER_STREAM} events.`]),
    ...(syncDelayMs === undefined ? [] : [`Every sync of every system was delayed by ${syncDelayMs} ms more.`]),
  ].join(' ');
}

function cellOf(value: number): string {
  return value === 0 ? '–' : shown(value);
}
