/** Builds the summary's headline, which says whether appends are accepted and gives a short explanation. */

import { capitalLabel, nodeLabel } from '#console/model/node-label';
import type { Closed, ClusterView, NodeState } from '#console/model/view';
import { count, list } from '../format';
import { membersOf, type Tone } from './node-states';

interface Headline {
  readonly tone: Tone;
  readonly text: string;
  readonly reason: string;
}

/**
 * The words that follow a node's name in the reason. Null means that the headline does not mention the state.
 */
const STATE_PHRASES: Readonly<Record<NodeState, string | null>> = {
  ok: null,
  Healthy: null,
  standby: null,
  removed: null,
  degraded: null,
  'read-only': null,
  recovering: 'is recovering',
  Suspected: 'is silent',
  Unhealthy: 'is down',
  Unknown: 'is out of contact',
  foreign: 'holds another log',
  differs: 'has a divergent log',
  unreachable: 'is unreachable',
  unreported: null,
  stopped: 'is stopped',
};

/** Nodes in these states acknowledge nothing. */
const ABSENT: readonly NodeState[] = ['Suspected', 'Unhealthy', 'unreachable', 'stopped'];

export function headline(view: ClusterView): Headline {
  const { closed, master } = view;
  if (closed === undefined) return { tone: 'idle', text: 'State unknown', reason: whyUnknown(view) };
  if (closed !== null) return { tone: 'bad', text: 'No appends accepted', reason: whyRefused(closed, view) };
  if (master === null) return { tone: 'busy', text: 'No master', reason: 'No node leads the log at the moment.' };
  const trouble = whyDegraded(view);
  const reason = [trouble ?? whoIsUp(view), ...remarksOn(view)].join(' ');
  return trouble === null
    ? { tone: 'good', text: 'Accepts appends', reason }
    : { tone: 'warning', text: 'Accepts appends, degraded', reason };
}

function whyUnknown({ master }: ClusterView): string {
  return master === null
    ? 'The nodes that this page can read have no connection to the broker, or hold another log.'
    : `${capitalLabel(master)} was heard as the master lately, but this page cannot read its state.`;
}

function whyRefused({ reason, missing, detail }: Closed, { quorum }: ClusterView): string {
  // The quorum also fails if enough nodes are up, but too few of them have a vote.
  const lacksVoters = quorum?.ok === false && quorum.alive >= quorum.required;
  const lacksNodes = reason === 'no-quorum' && missing.length > 0 && !lacksVoters;
  return lacksNodes ? `Too few nodes are up without ${list(missing.map(nodeLabel))}. Stale reads work.` : detail;
}

/** Returns what is wrong with a log that accepts appends, or null if nothing is. */
function whyDegraded({ nodes, master }: ClusterView): string | null {
  const troubled = nodes.filter(({ state }) => STATE_PHRASES[state] !== null);
  if (troubled.length === 0) {
    // The master's own status decides, so that the headline agrees with its `/health`.
    const leader = nodes.find(({ id }) => id === master);
    return leader?.state === 'degraded' ? (leader.trouble ?? 'The master reports that the log is degraded.') : null;
  }
  const troubles = list(
    troubled.map(({ id, state }, at) => `${at === 0 ? capitalLabel(id) : nodeLabel(id)} ${STATE_PHRASES[state]}`),
  );
  const isMemberAbsent = troubled.some(({ state, isMember }) => ABSENT.includes(state) && isMember !== false);
  return `${troubles}.${isMemberAbsent ? ' Appends that need every node wait.' : ''}`;
}

function whoIsUp(view: ClusterView): string {
  const up = membersOf(view).length;
  if (view.nodes.some(({ state }) => state === 'unreported')) return `The master counts ${count(up)} nodes as up.`;
  return up === 1 ? 'One node.' : `All ${count(up)} nodes are up.`;
}

/** Returns a sentence for each node that does not degrade the log, but is not simply up either. */
function remarksOn({ nodes }: ClusterView): readonly string[] {
  return nodes.flatMap(({ id, state }) => {
    if (state === 'removed') return `${capitalLabel(id)} was removed.`;
    return state === 'unreported' ? `This page cannot read ${nodeLabel(id)}.` : [];
  });
}
