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
  OTHER_BUILD,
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
  library('read-one', 'readOne', '`read({ stream })`, one caller, p50'),
  library('read-long', 'readLong', `\`read({ stream })\` of 200 events, 64 callers ${BATCHED}`),
  { ...library('update', 'update', `\`update()\`, 64 callers ${BATCHED}`), floor: 0.85, goal: 1.5 },
  library('update-one', 'updateOne', '`update()`, one caller, p50'),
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
export function medianOf(access: AccessResult | undefined, load: LoadName): number {
  return median((access?.rounds ?? []).flatMap((round) => round[load] ?? []));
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

/** Our rows against those of `--other-dist`; none without it. */
export function buildRatiosOf(systems: readonly SystemResult[]): RowResult[] {
  const builds = [systems[0], systems.find(({ title }) => title === OTHER_BUILD)];
  return PEER_ROWS.flatMap(({ floor: _, goal: __, ...row }) => {
    const [own, other] = builds.map((system) => system?.accesses.find(({ name }) => name === row.access));
    return compared(row, own, OTHER_BUILD, other);
  });
}

function compared(row: PeerRow, ours: AccessResult | undefined, what: string, theirs?: AccessResult): RowResult[] {
  const { load, access: _, isLarge: __, isP99, ...described } = row;
  const figure = isP99 ? (`${load} p99` as const) : load;
  const rounds = (ours?.rounds ?? []).flatMap((round, at) => {
    const [own, other] = [round[figure], theirs?.rounds[at]?.[figure]];
    return own === undefined || other === undefined || other === 0 ? [] : [[own, other] as const];
  });
  if (rounds.length === 0) return [];
  const { clients, operation } = LOADS[load];
  const rate = operation === 'append' ? 'entries/s' : `${operation}s/s`;
  return [
    {
      ...described,
      ...(clients === 1 || 'perSecond' in LOADS[load] ? { unit: 'ms', lessIsBetter: true } : { unit: rate }),
      ...medianRound(rounds, what),
    },
  ];
}
