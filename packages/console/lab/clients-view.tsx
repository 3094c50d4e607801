/**
 * Draws up to two clients in the flow diagram: a waiting client above the master, and an answered one below.
 */
import type { ClientStatus } from './play/calls';

interface ClientsViewProps {
  readonly clients: readonly ClientStatus[];
  /** The node that is drawn as the master. A client of another node names that node, and has no arrow. */
  readonly master: string | undefined;
}

const WORDS: Readonly<Record<ClientStatus['state'], string>> = {
  waits: 'waits',
  acknowledged: 'acknowledged',
  lost: 'acknowledged, lost',
  refused: 'refused',
  timeout: 'timed out',
  unknown: 'outcome unknown',
};

export function ClientsView({ clients, master }: ClientsViewProps) {
  return (
    <>
      {clients.map(({ message, w, state, node }) => (
        <div key={state} class={`flow-box lab-client lab-client-${state}${node === master ? '' : ' lab-client-apart'}`}>
          <span>
            <span class="flow-wide">client of </span>
            <bdi>{message}</bdi>
          </span>
          <small>
            <span class="flow-wide">w={w} · </span>
            {WORDS[state]}{' '}
            {node !== master && node !== null && (
              <span class="lab-client-node">{state === 'waits' ? `at ${node}` : `(asked ${node})`}</span>
            )}
          </small>
        </div>
      ))}
    </>
  );
}
