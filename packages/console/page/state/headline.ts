/** Builds the summary's headline, which says whether appends are accepted and gives a short explanation. */

import { capitalLabel, nodeLabel } from '#console/model/node-label';
import type { ClusterView, NodeState } from '#console/model/view';
import { count, list } from '../format';
import type { Tone } from './node-states';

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
  stopped: 'is stopped',
};

/** Nodes in these states acknowledge nothing. */
const ABSENT: readonly NodeState[] = ['Suspected', 'Unhealthy', 'unreachable', 'stopped'];

export function headline({ closed, nodes, master, quorum }: ClusterView): Headline {
  if (closed !== null) {
    // The log refuses appends, and `closed` says why.
    const { reason, missing, detail } = closed;
    // The quorum also fails if enough nodes are up, but too few of them have a vote.
    const lacksVoters = quorum?.ok === false && quorum.alive >= quorum.required;
    const lacksNodes = reason === 'no-quorum' && missing.length > 0 && !lacksVoters;
    const trouble = nodes.find(({ id }) => id === master)?.trouble ?? null;
    // A master without a broker connection hears from no node, although all nodes may be up. The master's own
    // trouble is then the better explanation.
    if (lacksNodes && trouble !== null) return { tone: 'bad', text: 'No appends accepted', reason: trouble };
    const why = lacksNodes ? `Too few nodes are up without ${list(missing.map(nodeLabel))}. Reads still work.` : detail;
    return { tone: 'bad', text: 'No appends accepted', reason: why };
  }
  if (master === null) return { tone: 'busy', text: 'No master', reason: 'No node leads the log at the moment.' };
  const troubled = nodes.filter(({ state }) => STATE_PHRASES[state] !== null);
  if (troubled.length === 0) {
    const up = nodes.filter(({ state }) => state !== 'removed').length;
    return { tone: 'good', text: 'Accepts appends', reason: up === 1 ? 'One node.' : `All ${count(up)} nodes are up.` };
  }
  const troubles = list(
    troubled.map(({ id, state }, at) => `${at === 0 ? capitalLabel(id) : nodeLabel(id)} ${STATE_PHRASES[state]}`),
  );
  const effect = troubled.some(({ state }) => ABSENT.includes(state)) ? ' Appends that need every node wait.' : '';
  return { tone: 'warning', text: 'Accepts appends, degraded', reason: `${troubles}.${effect}` };
}
