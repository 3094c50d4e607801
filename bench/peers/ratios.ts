/** The rows of the comparison: our cluster against PostgreSQL, in the round with the median ratio. */

import { median } from '../load/histogram';
import { medianRound } from '../load/pairs';
import type { Options } from '../options';
import type { RowResult } from '../row';
import { type AccessResult, HTTP, LARGE_LOG, LIBRARY, LOADS, type LoadName, type SystemResult } from './peer';

export const BASELINE = 'PostgreSQL';

/** Follows the title of a row in which our client batches. */
export const BATCHED = '†';

export interface PeerRow extends Pick<RowResult, 'id' | 'title' | 'floor' | 'goal'> {
  readonly load: LoadName;
  /** Of ours. */
  readonly access: string;
  /** Compares the large log with the usual one. */
  readonly isLarge?: true;
}

const library = (id: string, load: LoadName, title: string): PeerRow => ({ id, load, title, access: LIBRARY });
const http = (id: string, load: LoadName, title: string): PeerRow => ({ id, load, title, access: HTTP });

export const PEER_ROWS: readonly PeerRow[] = [
  { ...library('read', 'read', `\`read({ stream })\`, 64 callers ${BATCHED}`), floor: 0.85, goal: 1.2 },
  library('read-one', 'readOne', '`read({ stream })`, one caller, p50'),
  { ...library('update', 'update', `\`update()\`, 64 callers ${BATCHED}`), floor: 0.85, goal: 1.5 },
  library('update-one', 'updateOne', '`update()`, one caller, p50'),
  { ...library('bulk', 'bulk', `\`appendMany()\` of 100, 64 callers ${BATCHED}`), floor: 0.7, goal: 1.2 },
  http('bulk-http', 'bulk', 'HTTP appends of 100, 64 clients'),
  { ...library('append', 'single', `\`append()\`, 64 callers ${BATCHED}`), floor: 1.7, goal: 4 },
  { ...http('append-http', 'single', 'HTTP appends, 64 clients'), floor: 0.75, goal: 1 },
  library('append-one', 'one', '`append()`, one caller, p50'),
  http('append-one-http', 'one', 'HTTP appends, one client, p50'),
];

const LARGE_ROW: PeerRow = {
  ...library('read-large', 'read', '`read({ stream })`, 64 callers, in a log ten times as large'),
  isLarge: true,
};

/** The rows to measure. @throws Error for the name of a row that does not exist */
export function peerRowsOf({ rows, hasLargeLog }: Pick<Options, 'rows' | 'hasLargeLog'>): PeerRow[] {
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

function compared(row: PeerRow, ours: AccessResult | undefined, what: string, theirs?: AccessResult): RowResult[] {
  const { load, access: _, isLarge: __, ...described } = row;
  const rounds = (ours?.rounds ?? []).flatMap((round, at) => {
    const [own, other] = [round[load], theirs?.rounds[at]?.[load]];
    return own === undefined || other === undefined || other === 0 ? [] : [[own, other] as const];
  });
  if (rounds.length === 0) return [];
  const { clients, operation } = LOADS[load];
  const rate = operation === 'append' ? 'entries/s' : `${operation}s/s`;
  return [
    {
      ...described,
      ...(clients === 1 ? { unit: 'ms', lessIsBetter: true } : { unit: rate }),
      ...medianRound(rounds, what),
    },
  ];
}
