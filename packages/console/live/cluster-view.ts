/**
 * Builds the `ClusterView` of a live cluster from the reports of its nodes. The view depends on nothing else,
 * and what no report says is unknown.
 *
 * The times in a report come from its node's clock. They are converted to the browser's clock by means of the
 * report's time of arrival, so clock skew does no harm.
 */

import type { MasterReport, NodeReport, ReportedSetup } from '#node/state/report';
import { topologyOf } from '#protocol/topology';
import type { BrokerObject, BrokerView, ClusterView } from '../model/view';
import { appendsAmong } from '../model/waiting';
import { brokerFaultOf } from './broker-state';
import type { KnownState } from './known-state';
import { type Live, leaderOf } from './leader';
import { nodeView } from './node-view';

/** Returns the view of the cluster at `nowMs`, in milliseconds since 1970 by the browser's clock. */
export function clusterView(known: KnownState, nowMs: number): ClusterView {
  const readable = Object.entries(known.nodes).flatMap(([id, node]): Live[] =>
    node === null ? [] : [{ id, ...node }],
  );
  // The positions and the configuration of a foreign node say nothing about this log.
  const live = readable.filter(({ report }) => report.status !== 'foreign');
  const leader = leaderOf(known, live);
  const { leading } = leader;
  const master = leading?.report ?? null;
  const highest = (field: 'epoch' | 'applied' | 'commit') => Math.max(0, ...live.map(({ report }) => report[field]));
  const ageOf = (ms: number) => Math.max(0, nowMs - localTime(ms, leading));
  const names = namesOf(readable, master ?? mostAdvanced(live), leader.master);
  const setup = (master ?? readable[0]?.report)?.setup;
  // A client may send copies of a request, so several requests can wait for one entry.
  const waiting = appendsAmong(master?.waiting ?? []);
  return {
    atMs: nowMs,
    clockAheadMs: nowMs - localTime(nowMs, leading),
    log: master?.log ?? live.find(({ report }) => report.log !== null)?.report.log ?? null,
    master: leader.master,
    epoch: master?.epoch ?? highest('epoch'),
    head: master?.applied ?? highest('applied'),
    commit: master?.commit ?? highest('commit'),
    nodes: names.map((id) => nodeView(id, { known, ...leader, ageOf })),
    quorum: master?.quorum ?? null,
    closed: leader.closed,
    exposure: master === null ? null : exposureOf(master, ageOf),
    waiting: waiting.map((wait) => ({ ...wait, sinceMs: localTime(wait.sinceMs, leading) })),
    waitingCount: master?.waitingEntries ?? 0,
    answered: master?.answered ?? [],
    servedBy: known.from,
    defaultW: master?.defaultW ?? null,
    retention: master?.retention,
    broker: setup && brokerView(setup, names),
    brokerFault: brokerFaultOf(readable.map(({ report }) => report)),
  };
}

/** Converts a time from the clock of `node` to the browser's clock. */
function localTime(ms: number, node: Live | null): number {
  return node === null ? ms : ms - node.report.atMs + node.receivedMs;
}

/** Returns the report with the longest log of the newest epoch, which has the newest configuration. */
function mostAdvanced(live: readonly Live[]): NodeReport | undefined {
  return live.map(({ report }) => report).sort((a, b) => b.epoch - a.epoch || b.applied - a.applied)[0];
}

/**
 * Returns the sorted ids of the nodes to show: those that report, the master, the members, and the nodes that
 * hold another log.
 * @param authority the report whose configuration counts
 */
function namesOf(readable: readonly Live[], authority: NodeReport | undefined, master: string | null): string[] {
  const foreign = authority?.role === 'master' ? authority.foreign : [];
  const names = new Set([...readable, ...foreign].map(({ id }) => id).concat(master ?? [], authority?.nodes ?? []));
  return [...names].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/** Returns the master's exposure, with the time of the oldest uncommitted entry converted to an age. */
function exposureOf({ exposure }: MasterReport, ageOf: (ms: number) => number): ClusterView['exposure'] {
  const { masterOnly, belowMajority, oldestMs } = exposure;
  // Without a time, either all entries are committed (age 0), or the age is unknown (null).
  if (oldestMs === null) return { masterOnly, belowMajority, oldestMs: belowMajority === 0 ? 0 : null };
  return { masterOnly, belowMajority, oldestMs: ageOf(oldestMs) };
}

/** Names the log's exchange and queues, and links them to RabbitMQ's management UI. */
export function brokerView(
  { logName, management }: Pick<ReportedSetup, 'logName' | 'management'>,
  nodes: readonly string[],
): BrokerView {
  const topology = topologyOf(logName);
  const ui = management !== null && /^https?:\/\//.test(management.url) ? management : null;
  const object = (kind: 'exchanges' | 'queues', name: string): BrokerObject => ({
    name,
    url: ui && `${ui.url}/#/${kind}/${encodeURIComponent(ui.vhost)}/${encodeURIComponent(name)}`,
  });
  return {
    logName,
    url: ui && `${ui.url}/`,
    exchange: object('exchanges', topology.entriesExchange),
    replies: object('queues', topology.repliesQueue),
    queues: Object.fromEntries(nodes.map((node) => [node, object('queues', topology.entriesQueue(node))])),
  };
}
