/** Names the nodes of the log, and marks those that are known to hold an entry. */
import { count } from '../format';

interface AcksProps {
  readonly nodes: readonly string[];
  readonly acks: readonly string[];
}

export function Acks({ nodes, acks }: AcksProps) {
  // `acks` may name a node that has since been removed from the cluster.
  const all = [...nodes, ...acks.filter((ack) => !nodes.includes(ack))];
  return (
    <ul class="acks" aria-label={`Held by ${count(acks.length)} of ${count(all.length)} nodes`}>
      {all.map((node) => {
        const holds = acks.includes(node);
        return (
          <li key={node} class={holds ? 'ack ack-held' : 'ack'}>
            <span class="hidden">{holds ? 'Holds it: ' : 'Not yet: '}</span>
            <bdi>{node}</bdi>
          </li>
        );
      })}
    </ul>
  );
}
