/** Shows a card for each node, with its role, its state and its positions in the log. */
import type { ClusterView, NodeView } from '#console/model/view';
import { count, dayAndTime, rate } from '../format';
import { NodeName } from '../parts/node-name';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { appearanceOf, contactNoteOf, inOrder, isShownActive, lagOf, positionsOf } from '../state/node-states';
import { rateOf } from '../state/samples';

export function Nodes({ view }: { readonly view: ClusterView }) {
  return (
    <section class="nodes" aria-labelledby="nodes">
      <h2 id="nodes" class="hidden">
        Nodes
      </h2>
      {inOrder(view.nodes).map((node) => (
        <NodeCard key={node.id} node={node} view={view} />
      ))}
    </section>
  );
}

function NodeCard({ node, view }: { readonly node: NodeView; readonly view: ClusterView }) {
  const { samples, isOutdated } = useConsole();
  const perSecond = rateOf(samples.value, node.id);
  const { word, tone } = appearanceOf(node);
  const { applied, commit, epoch } = positionsOf(node);
  const figures: readonly (readonly [name: string, value: string])[] = [
    [node.role === 'master' ? 'Head' : 'Applied', count(applied)],
    ['Lag', count(lagOf(node, view))],
    ['Entries/s', isShownActive(node) && perSecond !== null ? rate(perSecond) : '–'],
    ['Commit', count(commit)],
    ['Epoch', count(epoch)],
    [
      'Queue',
      node.queue === null ? '–' : `${count(node.queue.messages)} ${node.queue.messages === 1 ? 'batch' : 'batches'}`,
    ],
  ];
  return (
    <article class={`node tone-${tone}${isShownActive(node) ? '' : ' node-silent'}`} aria-label={node.id}>
      <header class="node-head">
        <StateMark tone={tone} />
        <h3>
          <NodeName node={node} />
        </h3>
        {view.master === node.id && <span class="tag tag-strong">Master</span>}
      </header>
      <p class="node-state">
        {word}
        <Tags node={node} isMaster={view.master === node.id} />
      </p>
      <dl class="figures">
        {figures.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <p class="node-note" title={node.trouble ?? undefined}>
        {isOutdated ? `On ${dayAndTime(view.atMs)}.` : noteOf(node, view)}
      </p>
    </article>
  );
}

function Tags({ node, isMaster }: { readonly node: NodeView; readonly isMaster: boolean }) {
  return (
    <span class="tags">
      {node.holdsLock && !isMaster && <span class="tag">Lock</span>}
      {node.isVoter === false && <span class="tag">No vote</span>}
      {node.isPaused === true && <span class="tag tag-warning">Paused</span>}
      {hasFaults(node) && <span class="tag tag-warning">Faults</span>}
    </span>
  );
}

function hasFaults({ faults }: NodeView): boolean {
  return faults !== null && Object.values(faults).some((value) => value === true || value > 0);
}

/**
 * Returns the most important sentence about the node. Every node gets one, so that cards keep their height.
 */
function noteOf(node: NodeView, view: ClusterView): string {
  const { head, master } = view;
  if (node.trouble !== null) return node.trouble;
  if (node.foreignLog !== null) return `It holds the log ${node.foreignLog}.`;
  // `differsAt` is 0 while the first differing entry is still being located.
  if (node.differsAt !== null && node.differsAt > 0) return `Its log differs from seq ${count(node.differsAt)} on.`;
  if (node.isCatchingUp) return `Catching up: ${count(Math.max(0, head - node.applied))} entries to fetch.`;
  if (node.state === 'removed') return 'It is no longer a member of the log.';
  if (node.state === 'unreported') return 'This page cannot read its state.';
  if (node.id === master) return node.holdsLock ? 'Leads the log and holds its lock.' : 'Leads the log.';
  return contactNoteOf(node, view);
}
