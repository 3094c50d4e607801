/** Draws the path of an append through RabbitMQ, with each secondary's backlog. */
import type { ComponentChildren } from 'preact';
import type { BrokerObject, ClusterView, NodeView } from '#console/model/view';
import { count } from '../format';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { appearanceOf, leadershipOf, positionsOf } from '../state/node-states';
import { FlowLayout, type Point } from './layout';
import './flow.css';

export function Flow({ view }: { readonly view: ClusterView }) {
  const url = webUrl(view.broker?.url);
  const link = url !== null && (
    <a class="flow-management" href={url}>
      RabbitMQ management
    </a>
  );
  return (
    <Panel title="Replication" area="area-flow" aside={link}>
      <FlowDiagram view={view} />
    </Panel>
  );
}

interface DiagramProps {
  readonly view: ClusterView;
  /** Elements that are drawn on top of the diagram, such as the lab's moving messages. */
  readonly children?: ComponentChildren;
}

export function FlowDiagram({ view, children }: DiagramProps) {
  const layout = new FlowLayout(view);
  const { master, others } = layout;
  const { broker, brokerFault } = view;
  const isBrokerOut = brokerFault === 'down' || brokerFault === 'unreachable';
  const box = (node: NodeView) => <NodeBox key={node.id} node={node} at={layout.nodePoint(node.id)} />;
  return (
    <figure
      class={`flow ${isBrokerOut ? 'flow-out' : ''} ${brokerFault === 'blocked' ? 'flow-blocked' : ''}`}
      aria-label="The path of an append"
      style={{ '--rows': `${layout.rows}` }}
    >
      <span class="flow-broker">RabbitMQ {brokerFault}</span>
      <Wires layout={layout} isBrokerOut={isBrokerOut} />
      {master === null ? (
        <div class="flow-box flow-node flow-master" style={placed(layout.masterPoint)}>
          {view.closed === undefined ? 'Master unknown' : 'No master'}
        </div>
      ) : (
        box(master)
      )}
      <BrokerBox kind="exchange" object={broker?.exchange} at={layout.exchange} detail="fanout" />
      {others.flatMap((node) => [
        <BrokerBox
          key={`queue ${node.id}`}
          kind="queue"
          object={broker?.queues[node.id]}
          at={layout.queuePoint(node.id)}
          detail={backlogOf(node)}
          hasBacklog={(node.queue?.messages ?? 0) > 0}
        />,
        box(node),
      ])}
      <BrokerBox kind="replies" object={broker?.replies} at={layout.replies} detail="acks, votes" />
      <BrokerBox kind="control" object={undefined} at={layout.control} detail="elections, catch-up" />
      {children}
    </figure>
  );
}

function Wires({ layout, isBrokerOut }: { readonly layout: FlowLayout; readonly isBrokerOut: boolean }) {
  const nodes = layout.master === null ? layout.others : [layout.master, ...layout.others];
  const isDown = ({ state, isDisconnected }: NodeView) => isBrokerOut || state === 'stopped' || isDisconnected === true;
  // The wires of different nodes partly overlap. Working wires are drawn last, so that broken ones do not
  // cover them.
  const ordered = [...nodes.filter(isDown), ...nodes.filter((node) => !isDown(node))];
  return (
    <svg class="flow-wires" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {ordered.flatMap((node) =>
        (['control', 'replies', 'entries'] as const).map((via) => (
          <polyline
            key={`${node.id} ${via}`}
            class={`flow-wire-${isDown(node) ? 'down' : via}`}
            points={layout.route({ node: node.id, via, isToBroker: false }).join(' ')}
          />
        )),
      )}
      {/* The wire to a queue works even if its node is down, so `slice` omits the point of the node. */}
      {(isBrokerOut ? [] : layout.others).map(({ id }) => (
        <polyline
          key={id}
          class="flow-wire-entries"
          points={layout.route({ node: id, via: 'entries', isToBroker: false }).slice(0, -1).join(' ')}
        />
      ))}
    </svg>
  );
}

interface NodeBoxProps {
  readonly node: NodeView;
  readonly at: Point;
}

function NodeBox({ node, at }: NodeBoxProps) {
  const { duplicates = 0 } = node;
  const { word, tone } = appearanceOf(node);
  const leadership = leadershipOf(node);
  const epoch = count(positionsOf(node).epoch);
  const [leftPercent] = at;
  const isInMasterColumn = leftPercent < 50;
  return (
    <div class={`flow-box flow-node ${isInMasterColumn ? 'flow-master' : ''}`} style={placed(at)} title={node.id}>
      <span class="flow-title">
        <StateMark tone={tone} />
        <span class="flow-name">
          <bdi>{node.id}</bdi>
        </span>
      </span>
      <small>
        <span>
          {word}
          {node.isVoter === false && (node.state === 'Healthy' || node.state === 'stopped') && ', no vote'}
          {duplicates > 0 && (
            <>
              , {count(duplicates)} dup<span class="flow-wide">{duplicates === 1 ? 'licate' : 'licates'}</span>
            </>
          )}
          {leadership !== null && leadership !== node.id && <span class="flow-wide"> · {leadership}</span>}
          <span class="flow-wide flow-epoch"> · epoch {epoch}</span>
        </span>
        <span class="flow-wide flow-seq"> · seq {count(positionsOf(node).applied)}</span>
        {leadership === null && <span class="flow-narrow flow-short-epoch"> · e{epoch}</span>}
      </small>
      {leadership !== null && (
        <small class="flow-narrow">
          {leadership}, e{epoch}
        </small>
      )}
    </div>
  );
}

interface BrokerBoxProps {
  readonly kind: 'exchange' | 'queue' | 'replies' | 'control';
  readonly object: BrokerObject | undefined;
  readonly at: Point;
  readonly detail: string;
  readonly hasBacklog?: boolean;
}

function BrokerBox({ kind, object, at, detail, hasBacklog = false }: BrokerBoxProps) {
  const url = webUrl(object?.url);
  const label = (
    <>
      <bdi class="flow-wide">{object?.name ?? kind}</bdi>
      <span class="flow-narrow">{kind}</span>
    </>
  );
  return (
    <div class={`flow-box flow-${kind} ${hasBacklog ? 'flow-backlog' : ''}`} style={placed(at)} title={object?.name}>
      {url === null ? <span>{label}</span> : <a href={url}>{label}</a>}
      <small>
        {detail}
        {kind === 'exchange' && <span class="flow-wide"> exchange</span>}
      </small>
    </div>
  );
}

function backlogOf({ queue }: NodeView): string {
  if (queue === null) return '–';
  if (queue.messages === 0) return 'empty';
  return `${count(queue.messages)} ${queue.messages === 1 ? 'batch' : 'batches'}`;
}

export function placed([x, y]: Point): { readonly left: string; readonly top: string } {
  return { left: `${x}%`, top: `${y}%` };
}

/**
 * Returns `url` if its scheme is HTTP or HTTPS, and null otherwise. The URL comes from a node, and becomes a
 * link.
 */
function webUrl(url: string | null = null): string | null {
  return url !== null && /^https?:\/\//.test(url) ? url : null;
}
