/** Draws two clients beside the master: above it one that waits, and below it one that was answered. */
import type { ClientStatus } from './play/calls';

interface ClientsViewProps {
  readonly clients: readonly ClientStatus[];
  /** The node that is drawn as the master. A client may still wait at a former one. */
  readonly master: string | undefined;
}

export function ClientsView({ clients, master }: ClientsViewProps) {
  return (
    <>
      {clients.map(({ message, w, state, node = master }) => (
        <div key={state} class={`flow-box lab-client lab-client-${state}${node === master ? '' : ' lab-client-apart'}`}>
          <span>
            <span class="flow-wide">client of </span>
            <bdi>{message}</bdi>
          </span>
          <small>
            <span class="flow-wide">
              w={w} · {state === 'lost' && 'acknowledged, '}
            </span>
            {state}
            {node !== master && ` at ${node}`}
          </small>
        </div>
      ))}
    </>
  );
}
