/**
 * Builds the `ClusterView` of a live cluster from the reports of its nodes. A node's own report decides its
 * role and positions. The leading master's report supplies the node's health, and fills in for a node that
 * cannot be read.
 *
 * The times in a report come from its node's clock. They are converted to the browser's clock by means of the
 * report's time of arrival, so clock skew does no harm.
 */

import type { MasterReport, NodeReport, ReportedMember, ReportedSetup } from '#node/state/report';
import { topologyOf } from '#protocol/topology';
import type { BrokerObject, BrokerView, ClusterView, NodeState, NodeView } from '../model/view';
import { appendsAmong } from '../model/waiting';
import type { KnownNode, KnownState } from './known-state';

/** The latest report of a node that can currently be read. */
interface Live<Report extends NodeReport = NodeReport> {
  readonly id: string;
  readonly report: Report;
  readonly receivedMs: number;
}

/** Returns the view of the cluster at `nowMs`, in milliseconds since 1970 by the browser's clock. */
export function clusterView(known: KnownState, nowMs: number): ClusterView {
  const live = Object.entries(known.nodes).flatMap(([id, node]): Live[] =>
    node === null || node.isLost ? [] : [{ id, ...node }],
  );
  const masters = live.filter(isMaster).sort((a, b) => b.report.epoch - a.report.epoch);
  // A partitioned master still reports itself as the leader while another is elected in a later epoch. Only
  // the masters of the newest epoch therefore count.
  const newest = masters.filter(({ report }) => report.epoch === masters[0]?.report.epoch);
  const leading = newest.find(({ id, report }) => report.leader?.node === id) ?? null;
  const master = leading?.report ?? null;
  const highest = (field: 'epoch' | 'applied' | 'commit') => Math.max(0, ...live.map(({ report }) => report[field]));
  const ageOf = (ms: number) => Math.max(0, nowMs - localTime(ms, leading));
  const names = namesOf(known, live, master);
  const setup = (master ?? live[0]?.report)?.setup;
  // A client may send copies of a request, so several requests can wait for one entry.
  const waiting = appendsAmong(master?.waiting ?? []);
  return {
    atMs: nowMs,
    log: master?.log ?? live.find(({ report }) => report.log !== null)?.report.log ?? null,
    master: leading?.id ?? heardMaster(live, known),
    epoch: master?.epoch ?? highest('epoch'),
    head: master?.applied ?? highest('applied'),
    commit: master?.commit ?? highest('commit'),
    nodes: names.map((id) => nodeView(id, { known, leading, ageOf })),
    quorum: master?.quorum ?? null,
    // `closed` is the reason why appends are refused, or null if they are accepted.
    closed: (leading ?? masters[0])?.report.closed ?? (leading === null ? NO_MASTER : null),
    exposure: master === null ? null : exposureOf(master, ageOf),
    waiting: waiting.map((wait) => ({ ...wait, sinceMs: localTime(wait.sinceMs, leading) })),
    waitingCount: master?.waitingEntries ?? 0,
    answered: master?.answered ?? [],
    servedBy: known.from,
    defaultW: (master ?? lastMaster(known))?.defaultW ?? null,
    retention: master?.retention,
    broker: setup && brokerView(setup, names),
  };
}

const NO_MASTER = {
  reason: 'no-master',
  detail: 'No node leads the log. Appends are accepted again once one does.',
  missing: [],
};

function isMaster(node: Live): node is Live<MasterReport> {
  return node.report.role === 'master';
}

/** Converts a time from the clock of `node` to the browser's clock. */
function localTime(ms: number, node: Live | null): number {
  return node === null ? ms : ms - node.report.atMs + node.receivedMs;
}

/**
 * Returns the leader that the readable nodes name; if they disagree, the node with the highest epoch decides.
 * Returns null if no node names a leader, or if that leader is known to be unreadable.
 */
function heardMaster(live: readonly Live[], { nodes }: KnownState): string | null {
  const followed = live.filter(({ report }) => report.leader !== null).sort((a, b) => b.report.epoch - a.report.epoch);
  const heard = followed[0]?.report.leader?.node ?? null;
  if (heard === null || !(heard in nodes)) return heard;
  const isReadable = nodes[heard]?.isLost === false;
  return isReadable ? heard : null;
}

/**
 * Returns the sorted ids of the nodes to show: the members, the nodes that hold another log, and the nodes
 * that report. While no master leads, unreadable nodes are included even if they are not members.
 */
function namesOf(known: KnownState, live: readonly Live[], master: MasterReport | null): readonly string[] {
  const named = master === null ? live.flatMap(({ report }) => report.nodes) : master.nodes;
  const foreign = master?.foreign.map(({ id }) => id) ?? [];
  const read = master === null ? Object.keys(known.nodes) : live.map(({ id }) => id);
  const byName = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });
  return [...new Set([...named, ...foreign, ...read])].sort(byName);
}

/** Returns the master's exposure, with the time of the oldest uncommitted entry converted to an age. */
function exposureOf({ exposure }: MasterReport, ageOf: (ms: number) => number): ClusterView['exposure'] {
  const { masterOnly, belowMajority, oldestMs } = exposure;
  // Without a time, either all entries are committed (age 0), or the age is unknown (null).
  if (oldestMs === null) return { masterOnly, belowMajority, oldestMs: belowMajority === 0 ? 0 : null };
  return { masterOnly, belowMajority, oldestMs: ageOf(oldestMs) };
}

interface NodeContext {
  readonly known: KnownState;
  readonly leading: Live<MasterReport> | null;
  /** Returns how many milliseconds ago a time of the leading master's clock was. */
  readonly ageOf: (ms: number) => number;
}

function nodeView(id: string, { known, leading, ageOf }: NodeContext): NodeView {
  const node = known.nodes[id] ?? null;
  const master = leading?.report ?? null;
  const member = leading?.id === id ? null : (master?.members.find((each) => each.id === id) ?? null);
  // A new master can only guess about a member that it has never heard from, so `heard` is null for such a
  // member.
  const heard = member?.heardMs === null ? null : member;
  const lastReport = node?.report ?? null;
  const liveReport = node?.isLost === false ? lastReport : null;
  // The launcher of the node that serves the page (`known.from`) lists the nodes that it can stop and start.
  const launched = known.launched.find((each) => each.id === id);
  const secondary = liveReport?.role === 'secondary' ? liveReport : null;
  const isPaused = launched?.state === 'paused';
  // A paused process cannot report, but it keeps its faults.
  const keptFaults = isPaused && lastReport?.role === 'secondary' ? lastReport.faults : null;
  return {
    id,
    // While a master leads, an unreadable node is shown as a secondary, even if it last reported as a master.
    role: (master === null ? lastReport : liveReport)?.role ?? 'secondary',
    state: liveReport === null && launched?.state === 'stopped' ? 'stopped' : stateOf(liveReport, member),
    holdsLock: liveReport?.role === 'master' && liveReport.holdsLock,
    // `voters` has only names. A node of such a name is still no voter if it has come back with another
    // store, which the master reports in the member's `isVoter`.
    isVoter: (master ?? lastMaster(known))?.voters.includes(id) === true && heard?.isVoter !== false,
    epoch: lastReport?.epoch ?? 0,
    first: lastReport?.first ?? 1,
    applied: liveReport?.applied ?? heard?.acked ?? lastReport?.applied ?? 0,
    hasReported: lastReport !== null,
    acked: heard?.acked ?? undefined,
    commit: lastReport?.commit ?? 0,
    buffered: secondary?.buffered ?? [],
    truncated: lastReport?.cut ?? null,
    isCatchingUp: secondary?.isCatchingUp ?? false,
    queue: member?.queue ?? null,
    lastSeenMs: heard === null || heard.heardMs === null ? null : ageOf(heard.heardMs),
    foreignLog: foreignLogOf(id, liveReport, master),
    differsAt: member?.differsAt ?? secondary?.differsAt ?? null,
    duplicates: secondary?.duplicates,
    faults: secondary?.faults ?? keptFaults,
    canStop: launched !== undefined && id !== known.from,
    isPaused,
    trouble: liveReport?.trouble ?? null,
    httpUrl: lastReport?.httpUrl ?? member?.httpUrl ?? null,
    setup: lastReport?.setup,
    storage: liveReport?.storage,
  };
}

/**
 * Returns the report of the master with the highest epoch, even if that node can no longer be read. The
 * report supplies the voters and the default write concern while no master leads.
 */
function lastMaster({ nodes }: KnownState): MasterReport | undefined {
  const reports = Object.values(nodes).flatMap((node: KnownNode | null) =>
    node?.report.role === 'master' ? [node.report] : [],
  );
  return reports.sort((a, b) => b.epoch - a.epoch)[0];
}

function foreignLogOf(id: string, own: NodeReport | null, master: MasterReport | null): string | null {
  const held = master?.foreign.find((each) => each.id === id)?.log ?? null;
  return own?.role === 'secondary' && own.status === 'foreign' ? own.log : held;
}

/**
 * Returns the state to show for a node. A fault that the node reports itself takes precedence over the
 * master's opinion of its health. The master's `Healthy` is not shown for a node that cannot be read, or that
 * calls itself joining, disconnected or passive.
 *
 * @param own the node's own report, or null if the node cannot be read
 * @param member the leading master's data about the node, or null if there is none
 */
function stateOf(own: NodeReport | null, member: ReportedMember | null): NodeState {
  if (own === null) return member === null || member.status === 'Healthy' ? 'unreachable' : member.status;
  if (own.role === 'master') return own.status;
  switch (own.status) {
    case 'differs':
    case 'foreign':
    case 'removed':
      return own.status;
    case 'ok':
      return member?.status ?? 'Healthy';
    case 'catching-up':
      return member?.status ?? 'recovering';
    case 'joining':
    case 'disconnected':
    case 'passive':
      return member === null || member.status === 'Healthy' ? 'recovering' : member.status;
  }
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
