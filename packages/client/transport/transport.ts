/**
 * Defines a transport: a function that sends one HTTP request. Its interface is the part of `fetch` that the
 * client uses, plus two hints about connections. choice.ts picks the implementation, and nodes.ts has the map
 * of this folder.
 */

export interface TransportRequest {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  /**
   * Only `fetch` can follow a redirect. The client asks for that after an `opaqueredirect`, which only
   * browsers return.
   */
  readonly redirect?: 'manual' | 'follow';
  readonly body?: string | null;
  readonly signal: AbortSignal;
  /**
   * Replaces the pooled connections to the host, because a load balancer chooses a node only for a new
   * connection. A browser cannot force a new connection, so a web page should list the URLs of the nodes
   * instead of a balancer.
   */
  readonly isFresh?: boolean;
  /**
   * Opens a connection for this request alone, and keeps the pooled connections even if `isFresh` is set.
   * Only the node:http transport supports this.
   */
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
  /**
   * Consumes the body and returns it as text if all of it has arrived. Otherwise returns null and consumes
   * nothing.
   */
  takeArrived?(): string | null;
}

export type Transport = (url: string, request: TransportRequest) => Promise<TransportResponse>;
