/** The transport on Node: node:http, because `fetch` and its web streams add about half to an append's latency. */
import type { Agent, IncomingMessage, request } from 'node:http';
import { StreamResponse } from './stream-response';
import type { Transport, TransportRequest, TransportResponse } from './transport';

interface HttpModule {
  readonly Agent: typeof Agent;
  readonly request: typeof request;
}

/** As in `fetch`: below the five seconds after which many servers close an idle connection. */
const IDLE_MS_MAX = 4_000;

/** By protocol, shared by all clients. An idle connection does not keep the process alive. */
const agents = new Map<string, Agent>();

/** Only where `process.getBuiltinModule` exists, which keeps node:http out of bundles for browsers. */
export function nodeTransport(): Transport {
  let endpoint: Endpoint | undefined;
  return (url, sent) => {
    if (endpoint?.url !== url) endpoint = new Endpoint(url);
    return endpoint.send(sent);
  };
}

/** A parsed URL. Consecutive appends usually have the same one. */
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
    if (isFresh && !isAlone) this.closeIdle();
    // `agent: false` would construct the class of the program's global agent, which may be that of a proxy.
    const agent = isAlone ? new this.http.Agent() : this.agent;
    // An object, not a list: instrumentation that wraps `request` spreads the headers.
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
        // Node emits no error after status 101.
        if (incoming === undefined) reject(new Error('the connection closed without a response'));
      });
      outgoing.on('error', reject);
      outgoing.end(body ?? undefined);
    });
  }

  private closeIdle(): void {
    const { hostname, port } = this.parts;
    for (const [name, sockets = []] of Object.entries(this.agent.freeSockets))
      if (name.startsWith(`${hostname}:${port && `${port}:`}`)) for (const socket of sockets) socket.destroy();
  }
}

/** As `fetch` sends them: trimmed, and with a User-Agent, without which some firewalls refuse a request. */
export function headersOf(given: TransportRequest['headers'] = {}): Record<string, string> {
  const headers: Record<string, string> = { 'User-Agent': 'node' };
  for (const name in given) headers[name] = (given[name] as string).trim();
  return headers;
}
