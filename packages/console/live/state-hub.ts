/**
 * Shares one `GET /state` stream per token among all tabs of a browser. Over HTTP/1.1 a browser opens only
 * six connections to a node, and each tab with a stream of its own would occupy one permanently. The hub
 * normally runs in a SharedWorker (state-worker.ts).
 *
 * A tab subscribes while it is visible, and unsubscribes when it is hidden or closed (state-link.ts). A
 * stream ends when its last tab unsubscribes.
 */
import { StateStream, type StateUpdate } from './state-stream';

/** A tab's message to the hub: the stream to which it subscribes, or null to unsubscribe. */
export type Subscription = { readonly baseUrl: string; readonly token: string | null } | null;

/** The part of a `MessagePort` that the hub uses. */
export interface Port {
  postMessage(update: StateUpdate): void;
  onmessage: ((event: { readonly data: Subscription }) => void) | null;
}

interface Shared {
  readonly stream: StateStream;
  readonly ports: Set<Port>;
  /**
   * The stream's latest update, which a tab receives at once when it joins. It is null before the first
   * update.
   */
  last: StateUpdate | null;
}

export class StateHub {
  private readonly shared = new Map<string, Shared>();

  /** Starts to serve a tab. Each message from the tab replaces its previous subscription. */
  connect(port: Port): void {
    port.onmessage = ({ data }) => {
      this.leave(port);
      if (data !== null) this.join(port, data);
    };
  }

  private join(port: Port, { baseUrl, token }: NonNullable<Subscription>): void {
    const key = JSON.stringify([baseUrl, token]);
    const known = this.shared.get(key);
    if (known !== undefined) {
      known.ports.add(port);
      if (known.last !== null) port.postMessage(known.last);
      return;
    }
    const ports = new Set([port]);
    const onUpdate = (update: StateUpdate) => {
      shared.last = update;
      for (const each of ports) each.postMessage(update);
    };
    const shared: Shared = { ports, last: null, stream: new StateStream({ baseUrl, token, onUpdate }) };
    this.shared.set(key, shared);
  }

  private leave(port: Port): void {
    for (const [key, { ports, stream }] of this.shared) {
      if (!ports.delete(port) || ports.size > 0) continue;
      stream.end();
      this.shared.delete(key);
    }
  }
}
