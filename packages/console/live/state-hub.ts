/**
 * Shares one stream a token among all tabs of a browser: HTTP/1.1 allows six connections to a node, and
 * each tab with a stream of its own would take one for good. It runs in a SharedWorker
 * (state-worker.ts).
 *
 * A tab asks while it is seen, and rests while it is hidden or closed. The stream of a token ends with
 * the last tab that asks for it.
 */
import { StateStream, type Told } from './state-stream';

/** From a tab. Null: it rests. */
export type Asked = { readonly baseUrl: string; readonly token: string | null } | null;

/** A `MessagePort`, as far as it is used. */
export interface Port {
  postMessage(told: Told): void;
  onmessage: ((event: { readonly data: Asked }) => void) | null;
}

interface Shared {
  readonly stream: StateStream;
  readonly ports: Set<Port>;
  last: Told | null;
}

export class StateHub {
  private readonly shared = new Map<string, Shared>();

  /** A tab has connected. */
  connect(port: Port): void {
    port.onmessage = ({ data }) => {
      this.leave(port);
      if (data !== null) this.join(port, data);
    };
  }

  private join(port: Port, { baseUrl, token }: NonNullable<Asked>): void {
    const key = JSON.stringify([baseUrl, token]);
    const known = this.shared.get(key);
    if (known !== undefined) {
      known.ports.add(port);
      if (known.last !== null) port.postMessage(known.last);
      return;
    }
    const ports = new Set([port]);
    const tell = (told: Told) => {
      shared.last = told;
      for (const each of ports) each.postMessage(told);
      // A stream that was refused is over: who asks again begins another one.
      if (told.refusal?.kind === 'token') this.shared.delete(key);
    };
    const shared: Shared = { ports, last: null, stream: new StateStream({ baseUrl, token, tell }) };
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
