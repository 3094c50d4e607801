/**
 * Shows the Streams view, which lists the log's streams and consumers. The view keeps its state in the URL,
 * as in `#/streams?prefix=order-`.
 */
import { useRef } from 'preact/hooks';
import { nodeLabel } from '#console/model/node-label';
import type { ClusterView } from '#console/model/view';
import { navigate } from '../messages/navigate';
import { nodeToRead } from '../messages/reads/replicas';
import { Filter, submitted } from '../messages/toolbar';
import { Panel } from '../parts/panel';
import { hrefOf, route } from '../state/route';
import { Consumers } from './consumers';
import { StreamList } from './stream-list';
import '../style/messages.css';
import '../style/streams.css';

export function Streams({ view }: { readonly view: ClusterView }) {
  const node = nodeToRead(view);
  const { query } = route.value;
  const prefix = query.get('prefix') || undefined;
  // After the user has pressed "Older", the URL holds the list's cursor. All pages describe the log as of the
  // seq `at`, whose resume token is `holds`. The scan continues backwards from the seq `from`.
  const holds = query.get('holds');
  const start = holds === null ? undefined : { at: Number(query.get('at')), holds, from: Number(query.get('from')) };
  const consumers = useRef<HTMLDivElement>(null);
  const search = (event: SubmitEvent): void => {
    navigate(hrefOf('streams', { prefix: submitted(event)('prefix')?.trim() }));
  };
  const source = node && (
    <span class="quiet">
      Read from <bdi>{nodeLabel(node.id)}</bdi>
    </span>
  );
  return (
    <>
      {node?.id !== view.master && (
        <p class="messages-note" role="status">
          {node === undefined
            ? 'No node that holds the log is reachable.'
            : 'No master is reachable, so these lists may be outdated.'}
        </p>
      )}
      <button type="button" class="streams-skip" onClick={() => consumers.current?.focus()}>
        Skip to the consumers
      </button>
      <Panel title="Streams" area="streams" aside={source}>
        <form class="streams-search" onSubmit={search}>
          <Filter label="Name begins with" name="prefix" applied={prefix} placeholder="Any, or order-" />
          <button type="submit">Search</button>
        </form>
        {node && <StreamList node={node} prefix={prefix} start={start} />}
      </Panel>
      <Panel title="Consumers" area="consumers">
        <div ref={consumers} tabIndex={-1} class="consumers-body">
          {node && <Consumers node={node} />}
        </div>
      </Panel>
    </>
  );
}
