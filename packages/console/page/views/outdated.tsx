/**
 * Shows the banner that replaces the summary while the page has no connection to the node that serves it.
 *
 * The banner gives the time of the last state, and links to the consoles of the other nodes. The page cannot
 * query those nodes itself, because they are other origins.
 */

import { nodeLabel } from '#console/model/node-label';
import { Refusal } from '#console/model/source';
import type { ClusterView, NodeState } from '#console/model/view';
import { dayAndTime } from '../format';
import { NodeName, pageOf } from '../parts/node-name';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { inOrder } from '../state/node-states';

/**
 * The states of nodes that get no link. `unreachable` is not among them, because the browser may reach a node
 * that the serving node could not.
 */
const DOWN: readonly NodeState[] = ['Unhealthy', 'stopped', 'removed'];

export function Outdated({ view }: { readonly view: ClusterView }) {
  const { link } = useConsole();
  const { servedBy = 'the node' } = view;
  const isRefused = link.value instanceof Refusal;
  const others = inOrder(view.nodes).filter(
    (node) => node.id !== servedBy && !DOWN.includes(node.state) && pageOf(node) !== null,
  );
  const tone = isRefused ? 'bad' : 'busy';
  return (
    <section class="summary outdated" aria-label="Summary" role="alert">
      <p class={`headline tone-${tone}`}>
        <StateMark tone={tone} />
        <span>
          {isRefused ? 'No connection to' : 'Connecting to'} <bdi>{nodeLabel(servedBy)}</bdi>
        </span>
      </p>
      <p>
        Its last answer came on {dayAndTime(view.atMs)}, and this page shows the state of that time.
        {others.length > 0 && ' Open the page of another node: '}
        {others.map((node, at) => (
          <span key={node.id}>
            {at > 0 && ', '}
            <NodeName node={node} />
          </span>
        ))}
      </p>
    </section>
  );
}
