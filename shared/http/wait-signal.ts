/**
 * Tells code that waits on behalf of a client when to give up. Most waits use the AbortSignal that
 * `waitSignal` returns. Appends use the cheaper interface `WaitingClient`, which the HTTP and AMQP adapters
 * both implement.
 */
import type { ServerResponse } from 'node:http';
import { onClose } from './on-close';

/** The longest delay of a Node timer, over 24 days. A timer with a longer delay would fire at once. */
export const WAIT_MS_MAX = 2 ** 31 - 1;

/**
 * Returns a signal that aborts when the client leaves before its response is complete, or when `stopping`
 * aborts.
 */
export function waitSignal(response: ServerResponse, stopping?: AbortSignal): AbortSignal {
  const controller = new AbortController();
  const abort = () => controller.abort();
  if (stopping?.aborted) abort();
  stopping?.addEventListener('abort', abort, { once: true });
  onClose(response, () => {
    stopping?.removeEventListener('abort', abort);
    if (!response.writableFinished) abort();
  });
  return controller.signal;
}

/**
 * The unvalidated headers of a request. `traceparent` and `tracestate` carry its trace context
 * (https://www.w3.org/TR/trace-context/).
 */
export type TraceHeaders = Readonly<Record<string, unknown>>;

/** A client whose request is in progress. */
export interface WaitingClient {
  readonly hasLeft: boolean;
  /** The headers of the request, if it has any. */
  readonly traceHeaders?: TraceHeaders | undefined;
  /** Describes the transport in OpenTelemetry's semantic conventions. Called only when tracing. */
  spanAttributes?(): Readonly<Record<string, string>>;
  /**
   * Present if the client submits its appends one at a time to keep them in order, as the AMQP intake does.
   * The append that is being submitted has the *turn*, and the client's next append waits for that turn.
   */
  readonly turn?: {
    /** Returns true if an earlier append may have been lost. This append must then not be submitted. */
    isLost(): boolean;
    /**
     * Lets the client submit its next append. Called when this append has its position in the log and waits
     * for its response.
     */
    pass(): void;
  };
  /**
   * Sets the listener that is called once when the client leaves. It replaces the previous listener, and null
   * removes that listener.
   */
  onLeave(listener: (() => void) | null): void;
}

/**
 * The `WaitingClient` of an HTTP request. It offers the part of an AbortSignal that an append needs, without
 * the cost of an EventTarget for each request.
 */
export class HttpWaitingClient implements WaitingClient {
  hasLeft: boolean;
  private listener: (() => void) | null = null;

  constructor(private readonly response: ServerResponse) {
    this.hasLeft = response.closed;
    response.on('close', () => {
      if (!response.writableFinished) this.leave();
    });
  }

  get traceHeaders(): TraceHeaders {
    return this.response.req.headers;
  }

  spanAttributes(): Readonly<Record<string, string>> {
    const { method = '', url = '', socket } = this.response.req;
    const [path = ''] = url.split('?', 1);
    return { 'http.request.method': method, 'url.path': path, 'url.scheme': 'encrypted' in socket ? 'https' : 'http' };
  }

  onLeave(listener: (() => void) | null): void {
    this.listener = listener;
  }

  private leave(): void {
    this.hasLeft = true;
    this.listener?.();
  }
}
