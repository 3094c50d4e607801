/**
 * Builds the `NodeView` of one node of a live cluster. The node's own report decides its role and positions.
 * The leading master's report supplies its health, and fills in for a node that cannot be read.
 */
import type { NodeReport, ReportedMember, SecondaryReport } from '#node/state/report';
import type { NodeState, NodeView } from '../model/view';
import { isDisconnected } from './broker-state';
import type { KnownState } from './known-state';
import type { Leader } from './leader';

export interface NodeContext extends Leader {
  readonly known: KnownState;
  /** Returns how many milliseconds ago a time of the leading master's clock was. */
  readonly ageOf: (ms: number) => number;
}

export function nodeView(id: string, context: NodeContext): NodeView {
  const { known, leading, ageOf } = context;
  const own = known.nodes[id]?.report ?? null;
  const secondary = own?.role === 'secondary' ? own : null;
  const master = leading?.report;
  const member = memberOf(id, context);
  // A new master can only guess about a member that it has never heard from.
  const heardMs = member?.heardMs ?? null;
  const heard = heardMs === null ? null : member;
  // The launcher of the node that serves the page (`known.from`) lists the nodes that it can stop and start.
  const launched = known.launched.find((each) => each.id === id);
  const foreign = master?.foreign.find((each) => each.id === id);
  return {
    id,
    role: own?.role ?? roleOfUnread(id, context),
    state: own === null ? stateOfUnread(id, context) : stateOf(id, own, context),
    holdsLock: own?.role === 'master' && own.holdsLock,
    isMember: master && (id === leading?.id || member !== null),
    // `voters` has only names. A node of such a name is still no voter if it has come back with another
    // store, which the master reports in the member's `isVoter`.
    isVoter: master?.voters.includes(id) && heard?.isVoter !== false,
    epoch: own?.epoch ?? 0,
    // Trims apply to all nodes, so the master's first entry is the first that an unread node will keep.
    first: (own ?? master)?.first ?? 1,
    applied: own?.applied ?? heard?.acked ?? 0,
    hasReported: own !== null,
    acked: heard?.acked ?? undefined,
    commit: own?.commit ?? 0,
    buffered: secondary?.buffered ?? [],
    truncated: own?.cut ?? null,
    isCatchingUp: secondary?.isCatchingUp ?? false,
    queue: member?.queue ?? null,
    lastSeenMs: heardMs === null ? null : ageOf(heardMs),
    foreignLog: (secondary?.status === 'foreign' ? secondary.log : foreign?.log) ?? null,
    differsAt: member?.differsAt ?? secondary?.differsAt ?? null,
    duplicates: secondary?.duplicates,
    faults: secondary?.faults ?? null,
    canStop: launched !== undefined && id !== known.from,
    isPaused: launched?.state === 'paused',
    isDisconnected: own !== null && isDisconnected(own),
    trouble: own?.trouble ?? null,
    httpUrl: own?.httpUrl ?? member?.httpUrl ?? null,
    setup: own?.setup,
    storage: own?.storage,
  };
}

/** Returns the leading master's data about one of its secondaries, or null if it has none. */
function memberOf(id: string, { leading }: NodeContext): ReportedMember | null {
  return leading?.report.members.find((each) => each.id === id) ?? null;
}

function roleOfUnread(id: string, { known, master }: NodeContext): NodeView['role'] {
  const serving = known.nodes[known.from]?.report;
  const fixedMasters = serving?.role === 'secondary' ? (serving.fixedMasters ?? []) : [];
  return (master === null ? fixedMasters.includes(id) : id === master) ? 'master' : 'secondary';
}

/**
 * Returns the state of a node that has no report. If other nodes still hear it, it may have just died, or may
 * merely refuse the page's token. Its state is then unknown.
 */
function stateOfUnread(id: string, context: NodeContext): NodeState {
  const { known, leading, master } = context;
  if (known.launched.some((each) => each.id === id && each.state === 'stopped')) return 'stopped';
  if (leading?.report.foreign.some((each) => each.id === id)) return 'foreign';
  const member = memberOf(id, context);
  if (member !== null) return member.status === 'Healthy' ? 'unreported' : member.status;
  return known.nodes[id] === null && id !== master ? 'unreachable' : 'unreported';
}

/**
 * Returns the state of a node that reports. A fault that the node reports itself takes precedence over the
 * master's opinion of its health. The master's `Healthy` is not shown for a node that calls itself joining,
 * disconnected or passive.
 */
function stateOf(id: string, own: NodeReport, context: NodeContext): NodeState {
  if (own.role === 'master') return own.status;
  if (own.status === 'differs' || own.status === 'foreign' || own.status === 'removed') return own.status;
  if (hasMissedRemoval(id, own, context)) return 'removed';
  const member = memberOf(id, context);
  switch (own.status) {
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

/** Returns whether the node still lists itself in a configuration that the master has replaced. */
function hasMissedRemoval(id: string, own: SecondaryReport, { leading }: NodeContext): boolean {
  return leading !== null && own.nodes.includes(id) && !leading.report.nodes.includes(id);
}
