/** What the nodes of a cluster of three say: all is well, and they hold four entries. */

import type { KnownState } from '#console/live/known-state';
import type { MasterReport, ReportedMember, SecondaryReport } from '#node/state/report';

const urlOf = (id: string) => `http://${id}`;
const NODES = ['master', 'secondary-1', 'secondary-2'];
const COMMON = {
  /** The clocks of the nodes are behind that of the browser. */
  atMs: 1_000,
  log: 'aaaa',
  epoch: 2,
  first: 1,
  applied: 4,
  commit: 4,
  leader: { node: 'master', httpUrl: urlOf('master') },
  nodes: NODES,
  cut: null,
  trouble: null,
  setup: { version: '0.0.0', format: 3, logName: 'rlog', promotable: false, management: null },
  storage: { logBytes: 0, disk: null },
};

export function memberReport(id: string, said: Partial<ReportedMember> = {}): ReportedMember {
  const heard = { status: 'Healthy', acked: 4, heardMs: 900, httpUrl: urlOf(id) } as const;
  return { id, ...heard, isVoter: true, queue: null, differsAt: null, ...said };
}

export function masterReport(said: Partial<MasterReport> = {}): MasterReport {
  return {
    ...COMMON,
    role: 'master',
    httpUrl: urlOf('master'),
    status: 'ok',
    holdsLock: true,
    voters: NODES,
    quorum: { required: 2, alive: 3, ok: true },
    closed: null,
    exposure: { masterOnly: 0, belowMajority: 0, oldestMs: null },
    members: [memberReport('secondary-1'), memberReport('secondary-2')],
    foreign: [],
    waiting: [],
    waitingCount: 0,
    waitingEntries: 0,
    defaultW: 'all',
    retention: null,
    answered: [],
    ...said,
  };
}

export function secondaryReport(id: string, said: Partial<SecondaryReport> = {}): SecondaryReport {
  return {
    ...COMMON,
    role: 'secondary',
    httpUrl: urlOf(id),
    status: 'ok',
    buffered: [],
    isCatchingUp: false,
    duplicates: 0,
    differsAt: null,
    faults: null,
    ...said,
  };
}

/** When the reports came, by the browser's clock. */
export const RECEIVED_MS = 50_000;

/** All three as a page on `secondary-1` knows them. */
export function knownState(said: Partial<KnownState['nodes']> = {}): KnownState {
  const live = { receivedMs: RECEIVED_MS };
  const nodes = {
    master: { report: masterReport(), ...live },
    'secondary-1': { report: secondaryReport('secondary-1'), ...live },
    'secondary-2': { report: secondaryReport('secondary-2'), ...live },
    ...said,
  };
  return { from: 'secondary-1', launched: [], nodes };
}
