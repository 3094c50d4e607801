/** A transport sends one HTTP request. It is the part of `fetch` that the client uses. */

export interface TransportRequest {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  /** Only `fetch` follows; the client needs that after an `opaqueredirect`, which browsers alone give. */
  readonly redirect?: 'manual' | 'follow';
  readonly body?: string | null;
  readonly signal: AbortSignal;
  /** Replaces the open connections to the host, because a balancer chooses a node only for a new one. */
  readonly isFresh?: boolean;
  /** Uses a connection of its own and leaves the open ones, whatever `isFresh` says. Only node:http can. */
  readonly isAlone?: boolean;
}

export type ResponseHeaders = Pick<Headers, 'get' | 'has'>;

export interface BodyReader {
  read(): Promise<
    { readonly done: true; readonly value?: unknown } | { readonly done: false; readonly value: Uint8Array }
  >;
  cancel(): Promise<void>;
}

export interface TransportResponse extends Pick<Response, 'status' | 'ok' | 'url' | 'type'> {
  readonly headers: ResponseHeaders;
  readonly body: { getReader(): BodyReader; cancel(): Promise<void> } | null;
  /** Takes the body as text if all of it has arrived; otherwise null. */
  takeArrived?(): string | null;
}

export type Transport = (url: string, request: TransportRequest) => Promise<TransportResponse>;
