/**
 * Shows the Messages view, in which the user browses and searches the log. The view keeps its state in the
 * URL (see address.ts).
 */

import { nodeLabel } from '#console/model/node-label';
import { Refusal } from '#console/model/source';
import type { ClusterView, NodeView } from '#console/model/view';
import { list } from '../format';
import { Panel } from '../parts/panel';
import { type Address, currentAddress, filterOf, selectionOf } from './address';
import { Detail } from './detail';
import { Listing } from './listing';
import { nearestSelected, seqOfId, seqOfTime } from './reads/locate';
import { isLost, nodeToRead } from './reads/replicas';
import { Refused } from './refused';
import { StreamFacts } from './stream-facts';
import { Toolbar } from './toolbar';
import { useRead } from './use-read';
import '../style/messages.css';

export function Messages({ view }: { readonly view: ClusterView }) {
  const node = nodeToRead(view);
  const address = currentAddress();
  const lost = view.nodes.filter(isLost).map(({ id }) => id);
  return (
    <Panel
      title="Messages"
      area="messages"
      aside={
        node && (
          <span class="quiet">
            Read from <bdi>{nodeLabel(node.id)}</bdi>
          </span>
        )
      }
    >
      <Toolbar head={view.head} address={address instanceof Refusal ? {} : address} />
      {lost.length > 0 && (
        <p class="messages-note" role="status">
          No contact with {list(lost.map(nodeLabel))}. “Held by” shows only what is known.
        </p>
      )}
      {node?.id !== view.master && (
        <p class="messages-note" role="status">
          {node === undefined
            ? 'No node that holds the log is reachable.'
            : 'No master is reachable, so the newest entries may be missing.'}
        </p>
      )}
      {address instanceof Refusal ? (
        <Refused refusal={address} />
      ) : (
        node && <Located view={view} node={node} address={address} />
      )}
    </Panel>
  );
}

interface LocatedProps {
  readonly view: ClusterView;
  readonly node: NodeView;
  readonly address: Address;
}

/** Resolves the id or time of the address to a seq, and shows the table and the open entry at that seq. */
function Located({ view, node, address: { id, time, ...given } }: LocatedProps) {
  // The value is null if no entry matches the filters of a jump by time.
  const { value: found, refusal } = useRead({
    node,
    subject: [id, time?.getTime(), time && selectionOf(given)],
    async run(reader) {
      if (id !== undefined) return seqOfId(reader, id);
      if (time === undefined) return undefined;
      const from = await seqOfTime(reader, { from: node.first, to: node.applied }, time.getTime());
      return nearestSelected(reader, { from, stream: given.stream, filter: filterOf(given) });
    },
  });
  if (refusal !== undefined) return <Refused refusal={refusal} />;
  if (found === undefined && (id ?? time) !== undefined)
    return (
      <p class="empty" role="status">
        Locating the entry…
      </p>
    );
  const seq = found ?? given.seq;
  const address = { ...given, seq, from: given.from ?? seq };
  return (
    <>
      {time !== undefined && <p class="quiet">A jump by time is approximate, because masters’ clocks differ.</p>}
      {address.stream !== undefined && <StreamFacts node={node} stream={address.stream} />}
      <div class="messages-body">
        <Listing view={view} node={node} address={address} />
        {seq !== undefined && <Detail key={seq} view={view} node={node} address={address} seq={seq} />}
      </div>
    </>
  );
}
