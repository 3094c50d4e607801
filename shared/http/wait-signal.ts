/**
 * Signals when to stop waiting on behalf of a client: the client has left, or this node is
 * stopping.
 */
import type { ServerResponse } from 'node:http';
import { onClose } from './on-close';

/** Longest delay of a Node timer, 24 days; a longer one would expire at once. */
export const WAIT_MS_MAX = 2 ** 31 - 1;

/** A signal that aborts when the client leaves before it has its response, or when `stopping` aborts. */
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
 * Headers, unchecked. `traceparent` and `tracestate` carry a trace: https://www.w3.org/TR/trace-context/
 */
export type TraceHeaders = Readonly<Record<string, unknown>>;

/** A client whose request is in progress. */
export interface WaitingClient {
  readonly hasLeft: boolean;
  /** Of the request. Left out: it has none. */
  readonly traceHeaders?: TraceHeaders | undefined;
  /** Describes the transport in OpenTelemetry's semantic conventions. Called only when tracing. */
  spanAttributes?(): Readonly<Record<string, string>>;
  /** Of a client that keeps its appends in order by submitting them in turns. */
  readonly turn?: {
    /** An earlier append may have been lost, so this one must not be submitted. */
    isLost(): boolean;
    /** Called when the append has its position in the log and waits for its response. */
    pass(): void;
  };
  /** Replaces the listener, which is called once, when the client leaves; null for none. */
  onLeave(listener: (() => void) | null): void;
}

/**
 * The `WaitingClient` of an HTTP request: the part of an AbortSignal that an append needs, with one
 * listener and no EventTarget per request.
 */
export class HttpClient implements WaitingClient {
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
