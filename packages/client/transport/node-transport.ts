/**
 * Sends requests with node:http. The client prefers this on Node (choice.ts), because `fetch` and its web
 * streams add about half to the latency of an append.
 */
import type { Agent, IncomingMessage, request } from 'node:http';
import { StreamResponse } from './stream-response';
import type { Transport, TransportRequest, TransportResponse } from './transport';

interface HttpModule {
  readonly Agent: typeof Agent;
  readonly request: typeof request;
}

/**
 * The client closes a connection that is idle for this long, as `fetch` does. Many servers close theirs after
 * five seconds.
 */
const IDLE_MS_MAX = 4_000;

/**
 * One connection pool for each protocol, shared by all clients. An idle connection does not keep the process
 * alive.
 */
const agents = new Map<string, Agent>();

/**
 * Returns a transport that uses node:http. It needs `process.getBuiltinModule`, which it uses instead of an
 * import to keep node:http out of browser bundles.
 */
export function nodeTransport(): Transport {
  let endpoint: Endpoint | undefined;
  return (url, sent) => {
    if (endpoint?.url !== url) endpoint = new Endpoint(url);
    return endpoint.send(sent);
  };
}

/**
 * A parsed URL to which requests are sent. The last endpoint is cached, because consecutive appends usually
 * share a URL.
 */
class Endpoint {
  private readonly http: HttpModule;
  private readonly agent: Agent;
  private readonly parts: Readonly<Record<'host' | 'hostname' | 'port' | 'path', string>>;

  constructor(readonly url: string) {
    const { protocol, host, hostname, port, pathname, search } = new URL(url);
    this.http = globalThis.process.getBuiltinModule(protocol === 'https:' ? 'https' : 'http') as HttpModule;
    this.agent = agents.get(protocol) ?? new this.http.Agent({ keepAlive: true, timeout: IDLE_MS_MAX });
    agents.set(protocol, this.agent);
    this.parts = { host, hostname: hostname.replace(/^\[|\]$/g, ''), port, path: pathname + search };
  }

  send({
    method = 'GET',
    headers: given,
    body,
    signal,
    isFresh,
    isAlone,
  }: TransportRequest): Promise<TransportResponse> {
    const { host, hostname, port, path } = this.parts;
    // `isFresh` asks for a new connection, because a load balancer chooses a node only when a connection
    // opens. Closing the idle connections makes the pool open one. `isAlone` asks for a connection outside
    // the pool, so the pooled connections can stay.
    if (isFresh && !isAlone) this.closeIdle();
    // A new Agent gives the request its own connection. `agent: false` would instantiate the class of the
    // application's global agent, which may be a proxy agent.
    const agent = isAlone ? new this.http.Agent() : this.agent;
    // The headers must be an object rather than a list, because instrumentation that wraps `request` spreads
    // them.
    const headers = headersOf(given);
    headers.Host = host;
    if (method !== 'GET') headers['Content-Length'] = String(globalThis.Buffer.byteLength(body ?? ''));
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      let incoming: IncomingMessage | undefined;
      const outgoing = this.http.request({ hostname, port, path, method, headers, agent }, (response) => {
        incoming = response;
        resolve(new StreamResponse(this.url, response.statusCode ?? 0, response.headers, response));
      });
      const abort = (): unknown => (incoming ?? outgoing).destroy(signal.reason as Error);
      signal.addEventListener('abort', abort);
      outgoing.on('close', () => {
        signal.removeEventListener('abort', abort);
        // After status 101, Node closes the request without emitting an error.
        if (incoming === undefined) reject(new Error('the connection closed without a response'));
      });
      outgoing.on('error', reject);
      outgoing.end(body ?? undefined);
    });
  }

  private closeIdle(): void {
    const { hostname, port } = this.parts;
    // The agent's keys begin with `hostname:port:`. `port` is '' if the URL has the default port.
    const keyPrefix = port === '' ? `${hostname}:` : `${hostname}:${port}:`;
    for (const [name, sockets = []] of Object.entries(this.agent.freeSockets))
      if (name.startsWith(keyPrefix)) for (const socket of sockets) socket.destroy();
  }
}

/**
 * Returns the headers as `fetch` would send them: trimmed, and with a User-Agent. Some firewalls refuse a
 * request that has no User-Agent.
 */
export function headersOf(given: TransportRequest['headers'] = {}): Record<string, string> {
  const headers: Record<string, string> = { 'User-Agent': 'node' };
  for (const name in given) headers[name] = (given[name] as string).trim();
  return headers;
}
