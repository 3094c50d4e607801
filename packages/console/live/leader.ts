/** Works out from the nodes' reports which node leads the log, and whether it accepts appends. */
import type { MasterReport, NodeReport } from '#node/state/report';
import type { Closed, ClusterView } from '../model/view';
import type { KnownNode, KnownState } from './known-state';

/** The report of a node that can be read. */
export interface Live<Report extends NodeReport = NodeReport> extends KnownNode {
  readonly id: string;
  readonly report: Report;
}

export interface Leader extends Pick<ClusterView, 'master' | 'closed'> {
  /** The report of `master`. It is null if no node leads, or if the master is heard but cannot be read. */
  readonly leading: Live<MasterReport> | null;
}

/** @param live the reports of the nodes that hold this log */
export function leaderOf(known: KnownState, live: readonly Live[]): Leader {
  const newestFirst = live.toSorted((a, b) => b.report.epoch - a.report.epoch);
  // A partitioned master still reports itself as the leader while another is elected in a later epoch. Only
  // the newest epoch in which a node campaigns or hears a leader therefore counts.
  const witnesses = newestFirst.filter((node) => isMaster(node) || node.report.leader !== null);
  const newest = witnesses.filter(({ report }) => report.epoch === witnesses[0]?.report.epoch);
  const leading = newest.filter(isMaster).find(({ id, report }) => report.leader?.node === id);
  if (leading !== undefined) return { leading, master: leading.id, closed: leading.report.closed };

  const heard = newest.flatMap(({ report }) => report.leader?.node ?? []).find((id) => mayRunUnread(id, known));
  if (heard !== undefined) return { leading: null, master: heard, closed: undefined };

  // A node without a broker connection follows no master, whether or not there is one. Neither does a foreign
  // node, which leaves `live` empty.
  const mayHaveMaster = live.every(
    ({ report }) => report.status === 'disconnected' && report.nodes.some((id) => mayRunUnread(id, known)),
  );
  const closed = newestFirst.find(isMaster)?.report.closed ?? (mayHaveMaster ? undefined : noMaster(live));
  return { leading: null, master: null, closed };
}

function noMaster(live: readonly Live[]): Closed {
  const hasFixedRoles = live.some(({ report }) => report.role === 'secondary' && report.fixedMasters !== undefined);
  const remedy = hasFixedRoles ? 'the master is back, or a standby takes over' : 'one does';
  return {
    reason: 'no-master',
    detail: `No node leads the log. Appends are accepted again once ${remedy}.`,
    missing: [],
  };
}

function isMaster(node: Live): node is Live<MasterReport> {
  return node.report.role === 'master';
}

/** Returns whether the node has no report, although it is not known to be stopped. */
function mayRunUnread(id: string, { nodes, launched }: KnownState): boolean {
  return !nodes[id] && !launched.some((each) => each.id === id && each.state === 'stopped');
}
