/** The Streams view: the log's streams and its consumers. The prefix is in the URL: `#/streams?prefix=order-`. */
import { nodeLabel } from '#console/model/node-label';
import type { ClusterView } from '#console/model/view';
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
  const prefix = route.value.query.get('prefix') || undefined;
  const search = (event: SubmitEvent): void => {
    location.hash = hrefOf('streams', { prefix: submitted(event)('prefix')?.trim() });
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
      <Panel title="Streams" area="streams" aside={source}>
        <form class="streams-search" onSubmit={search}>
          <Filter label="Name begins with" name="prefix" applied={prefix} placeholder="Any, or order-" />
          <button type="submit">Search</button>
        </form>
        {node && <StreamList key={`${view.log} ${prefix}`} node={node} prefix={prefix} />}
      </Panel>
      <Panel title="Consumers" area="consumers">
        {node && <Consumers node={node} />}
      </Panel>
    </>
  );
}
