/** Draws two clients beside the master: the one that has waited longest, and the one that was answered last. */
import type { ClientStatus } from './play/calls';

export function ClientsView({ clients }: { readonly clients: readonly ClientStatus[] }) {
  return (
    <>
      {clients.map(({ message, w, state }) => (
        <div key={state} class={`flow-box lab-client lab-client-${state}`}>
          <span>
            <span class="flow-wide">client of </span>
            <bdi>{message}</bdi>
          </span>
          <small>
            <span class="flow-wide">w={w} · </span>
            {state}
          </small>
        </div>
      ))}
    </>
  );
}
