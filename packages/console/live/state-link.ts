/**
 * Subscribes a tab to the cluster's state while the tab is visible. The link uses the `StateHub` in the
 * browser's SharedWorker. If there is no such worker, the tab runs a hub of its own.
 */
import { type Port, StateHub, type Subscription } from './state-hub';
import type { StateUpdate } from './state-stream';

const UNSUBSCRIBE: Subscription = null;

interface LinkOptions {
  readonly baseUrl: string;
  /**
   * Returns a port to the SharedWorker, or null if there is none. Calls `failed` if the worker does not
   * start.
   */
  readonly connect: (failed: () => void) => MessagePort | null;
  readonly onUpdate: (update: StateUpdate) => void;
  /**
   * Called when the tab is hidden. No updates arrive until it is visible again, so the last state becomes
   * stale.
   */
  readonly onHidden: () => void;
}

export class StateLink {
  private port: MessagePort;
  private token: string | null = null;
  private isOpen = false;

  constructor(private readonly options: LinkOptions) {
    this.port = options.connect(() => this.replacePort()) ?? ownPort();
    this.listen();
  }

  /** Subscribes with this token from now on, whenever the tab is visible. */
  open(token: string | null): void {
    this.token = token;
    if (!this.isOpen)
      for (const [target, type] of VISIBILITY_EVENTS) target().addEventListener(type, this.syncSubscription);
    this.isOpen = true;
    this.syncSubscription();
  }

  close(): void {
    for (const [target, type] of VISIBILITY_EVENTS) target().removeEventListener(type, this.syncSubscription);
    this.isOpen = false;
    this.port.postMessage(UNSUBSCRIBE);
  }

  /** Subscribes or unsubscribes, according to the tab's visibility. */
  private readonly syncSubscription = (event?: Event): void => {
    const { baseUrl } = this.options;
    const isVisible = document.visibilityState === 'visible' && event?.type !== 'pagehide';
    this.port.postMessage(isVisible ? { baseUrl, token: this.token } : UNSUBSCRIBE);
    if (!isVisible) this.options.onHidden();
  };

  private listen(): void {
    this.port.onmessage = ({ data }: MessageEvent<StateUpdate>) => this.options.onUpdate(data);
  }

  private replacePort(): void {
    this.port = ownPort();
    this.listen();
    if (this.isOpen) this.syncSubscription();
  }
}

/**
 * The events at which a tab becomes visible or hidden. The browser may restore a page after `pagehide`, so
 * `pageshow` subscribes again.
 */
const VISIBILITY_EVENTS = [
  [() => document, 'visibilitychange'],
  [() => window, 'pagehide'],
  [() => window, 'pageshow'],
] as const;

/** Creates a hub for this tab alone, and returns a port to it. */
function ownPort(): MessagePort {
  const { port1, port2 } = new MessageChannel();
  new StateHub().connect(port2 as unknown as Port);
  return port1;
}
