/** The rows of the comparison: our cluster against PostgreSQL, in the round with the median ratio. */

import { median } from '../load/histogram';
import { medianRound } from '../load/pairs';
import type { RowResult } from '../row';
import {
  type AccessResult,
  HTTP,
  LARGE_LOG,
  LIBRARY,
  LOADS,
  type LoadName,
  ORDERED,
  OTHER_BUILD,
  type RoundMeasured,
  type SystemResult,
} from './peer';

export const BASELINE = 'PostgreSQL';

/** Follows the title of a row in which our client batches. */
export const BATCHED = '†';

export interface PeerRow extends Pick<RowResult, 'id' | 'title' | 'floor' | 'goal'> {
  readonly load: LoadName;
  /** Of ours. */
  readonly access: string;
  /** Compares the large log with the usual one. */
  readonly isLarge?: true;
  readonly isP99?: true;
}

const library = (id: string, load: LoadName, title: string): PeerRow => ({ id, load, title, access: LIBRARY });
const http = (id: string, load: LoadName, title: string): PeerRow => ({ id, load, title, access: HTTP });

const percentiles = (row: PeerRow): PeerRow[] => [
  { ...row, title: `${row.title}, p50` },
  { ...row, id: `${row.id}-p99`, title: `${row.title}, p99`, isP99: true },
];

/** Independent requests, as a service sends them. */
export const PACED_ROWS: readonly PeerRow[] = [
  library('append-300', 'at300', `\`append()\` at 300/s ${BATCHED}`),
  http('http-300', 'at300', 'HTTP appends at 300/s'),
  library('append-1200', 'at1200', `\`append()\` at 1,200/s ${BATCHED}`),
  http('http-1200', 'at1200', 'HTTP appends at 1,200/s'),
].flatMap(percentiles);

export const PEER_ROWS: readonly PeerRow[] = [
  { ...library('read', 'read', `\`read({ stream })\`, 64 callers ${BATCHED}`), floor: 0.85, goal: 1.2 },
  library('read-unconfirmed', 'readUnconfirmed', `The same with \`linearizable: false\` ${BATCHED}`),
  library('read-one', 'readOne', '`read({ stream })`, one caller, p50'),
  library('read-one-unconfirmed', 'readOneUnconfirmed', 'The same with `linearizable: false`, p50'),
  library('read-long', 'readLong', `\`read({ stream })\` of 200 events, 64 callers ${BATCHED}`),
  library('read-many-long', 'readManyLong', `The same from ten times the streams ${BATCHED}`),
  { ...library('update', 'update', `\`update()\`, 64 callers ${BATCHED}`), floor: 0.85, goal: 1.5 },
  library('update-one', 'updateOne', '`update()`, one caller, p50'),
  library('emmett', 'command', `Emmett's command handler, 64 callers ${BATCHED}`),
  library('emmett-one', 'commandOne', "Emmett's command handler, one caller, p50"),
  { ...library('bulk', 'bulk', `\`appendMany()\` of 100, 64 callers ${BATCHED}`), floor: 0.7, goal: 1.2 },
  http('bulk-http', 'bulk', 'HTTP appends of 100, 64 clients'),
  { ...library('append', 'single', `\`append()\`, 64 callers ${BATCHED}`), floor: 1.7, goal: 4 },
  { ...http('append-http', 'single', 'HTTP appends, 64 clients'), floor: 0.75, goal: 1 },
  library('append-one', 'one', '`append()`, one caller, p50'),
  http('append-one-http', 'one', 'HTTP appends, one client, p50'),
  ...PACED_ROWS,
];

const LARGE_ROW: PeerRow = {
  ...library('read-large', 'read', '`read({ stream })`, 64 callers, in a log ten times as large'),
  isLarge: true,
};

/** HTTP and the client library do about the same in the first two. The docs give the third in their text. */
const NOT_IN_DOCS = ['bulk-http', 'append-one-http', 'read-one-unconfirmed'];
/** Of the rows with independent arrivals, these are also shown without a slower disk. */
const EVERYDAY_ROWS = ['append-300', 'append-300-p99'];

/** The rows that the docs show for a run with or without a sync delay. */
export function publishedRows(isDelayed: boolean): PeerRow[] {
  return PEER_ROWS.filter((row) => {
    if (NOT_IN_DOCS.includes(row.id)) return false;
    if (isDelayed) return ['update', 'append'].includes(LOADS[row.load].operation);
    return !PACED_ROWS.includes(row) || EVERYDAY_ROWS.includes(row.id);
  });
}

interface RowSelection {
  /** Ids; empty: all. */
  readonly rows: readonly string[];
  readonly hasLargeLog: boolean;
}

/** The rows to measure. @throws Error for the name of a row that does not exist */
export function peerRowsOf({ rows, hasLargeLog }: RowSelection): PeerRow[] {
  const ids = PEER_ROWS.map(({ id }) => id);
  const unknown = rows.filter((name) => !ids.includes(name));
  if (unknown.length > 0)
    throw new Error(`no row of --peers is named ${unknown.join(', ')}; there are ${ids.join(', ')}`);
  const wanted = PEER_ROWS.filter(({ id }) => rows.length === 0 || rows.includes(id) || (hasLargeLog && id === 'read'));
  return hasLargeLog ? [...wanted, LARGE_ROW] : wanted;
}

/** 0: not measured, or no answer in time. */
export function medianOf(access: AccessResult | undefined, figure: keyof RoundMeasured): number {
  return median((access?.rounds ?? []).flatMap((round) => round[figure] ?? []));
}

/** Omits a row if either side was not measured, or the baseline never answered in time. */
export function ratiosOf(systems: readonly SystemResult[]): RowResult[] {
  const titled = (wanted: string): SystemResult | undefined => systems.find(({ title }) => title === wanted);
  return [...PEER_ROWS, LARGE_ROW].flatMap((row) => {
    const accessOf = (system?: SystemResult) => system?.accesses.find(({ name }) => name === row.access);
    if (row.isLarge) return compared(row, accessOf(titled(LARGE_LOG)), 'the usual log', accessOf(systems[0]));
    return compared(row, accessOf(systems[0]), BASELINE, titled(BASELINE)?.accesses[0]);
  });
}

/** Our appends and updates against PostgreSQL's with ordered commits. */
export function orderedRatiosOf(systems: readonly SystemResult[]): RowResult[] {
  const ordered = systems.find(({ title }) => title === BASELINE)?.accesses.find(({ name }) => name === ORDERED);
  return PEER_ROWS.flatMap(({ floor: _, goal: __, ...row }) => {
    const own = systems[0]?.accesses.find(({ name }) => name === row.access);
    return compared(row, own, 'ordered commits', ordered);
  });
}

/** Our rows against those of `--other-dist`, and their CPU time, which is less noisy; none without it. */
export function buildRatiosOf(systems: readonly SystemResult[]): RowResult[] {
  const builds = [systems[0], systems.find(({ title }) => title === OTHER_BUILD)];
  return PEER_ROWS.flatMap(({ floor: _, goal: __, ...row }) => {
    const [own, other] = builds.map((system) => system?.accesses.find(({ name }) => name === row.access));
    const cpu = pairedRounds(`${row.load} cpu`, own, other);
    const names = { id: `${row.id}-cpu`, title: `${row.title}: CPU per call`, unit: 'µs', lessIsBetter: true };
    const cpuRows = cpu.length === 0 ? [] : [{ ...names, ...medianRound(cpu, OTHER_BUILD) }];
    return [...compared(row, own, OTHER_BUILD, other), ...cpuRows];
  });
}

export function figureOf({ load, isP99 }: PeerRow): keyof RoundMeasured {
  return isP99 ? `${load} p99` : load;
}

export function unitOf({ load }: PeerRow): Pick<RowResult, 'unit' | 'lessIsBetter'> {
  const { clients, operation } = LOADS[load];
  if (clients === 1 || 'perSecond' in LOADS[load]) return { unit: 'ms', lessIsBetter: true };
  return { unit: operation === 'append' ? 'entries/s' : `${operation}s/s` };
}

/** The rounds in which both sides were measured, and the other side answered. */
export function pairedRounds(
  figure: keyof RoundMeasured,
  ours?: AccessResult,
  theirs?: AccessResult,
): (readonly [own: number, other: number])[] {
  return (ours?.rounds ?? []).flatMap((round, at) => {
    const [own, other] = [round[figure], theirs?.rounds[at]?.[figure]];
    return own === undefined || other === undefined || other === 0 ? [] : [[own, other] as const];
  });
}

function compared(row: PeerRow, ours: AccessResult | undefined, what: string, theirs?: AccessResult): RowResult[] {
  const { id, title, floor, goal } = row;
  const described = { id, title, ...(floor !== undefined && goal !== undefined && { floor, goal }) };
  const rounds = pairedRounds(figureOf(row), ours, theirs);
  return rounds.length === 0 ? [] : [{ ...described, ...unitOf(row), ...medianRound(rounds, what) }];
}
