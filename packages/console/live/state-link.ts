/**
 * Connects a tab to the state: through the browser's SharedWorker, or where there is none through a
 * stream of its own. While the tab is hidden it asks for nothing.
 */
import { type Port, StateHub } from './state-hub';
import type { Told } from './state-stream';

interface LinkOptions {
  readonly baseUrl: string;
  /** A port to the worker; null: there is none. `failed` is called if it does not start. */
  readonly connect: (failed: () => void) => MessagePort | null;
  readonly tell: (told: Told) => void;
  /** Called when it asks no longer: what was told last grows old. */
  readonly rest: () => void;
}

export class StateLink {
  private port: MessagePort;
  private token: string | null = null;
  private isOpen = false;

  constructor(private readonly options: LinkOptions) {
    this.port = options.connect(() => this.replacePort()) ?? ownPort();
    this.listen();
  }

  /** Asks from now on, as long as the tab is seen. */
  open(token: string | null): void {
    this.token = token;
    if (!this.isOpen) for (const [target, type] of CHANGES) target().addEventListener(type, this.ask);
    this.isOpen = true;
    this.ask();
  }

  close(): void {
    for (const [target, type] of CHANGES) target().removeEventListener(type, this.ask);
    this.isOpen = false;
    this.port.postMessage(null);
  }

  private readonly ask = (event?: Event): void => {
    const { baseUrl } = this.options;
    const isSeen = document.visibilityState === 'visible' && event?.type !== 'pagehide';
    this.port.postMessage(isSeen ? { baseUrl, token: this.token } : null);
    if (!isSeen) this.options.rest();
  };

  private listen(): void {
    this.port.onmessage = ({ data }: MessageEvent<Told>) => this.options.tell(data);
  }

  private replacePort(): void {
    this.port = ownPort();
    this.listen();
    if (this.isOpen) this.ask();
  }
}

/** When a tab begins or ceases to be seen. A page that is gone may be brought back. */
const CHANGES = [
  [() => document, 'visibilitychange'],
  [() => window, 'pagehide'],
  [() => window, 'pageshow'],
] as const;

/** A hub for this tab alone. */
function ownPort(): MessagePort {
  const { port1, port2 } = new MessageChannel();
  new StateHub().connect(port2 as unknown as Port);
  return port1;
}
