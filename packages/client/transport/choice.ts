/**
 * Chooses whether a request is sent with node:http, with `fetch`, or through an undici dispatcher.
 *
 * On Node the client prefers node:http, which is faster. But an application may replace `fetch` or its global
 * dispatcher, to install mocks, a proxy or certificates, and node:http would bypass those. It can do so at
 * any time, so the choice is made again for each request.
 */
import { builtin } from './builtin';
import { globalDispatch } from './dispatcher';
import { networkFailureOf } from './network-failure';
import { nodeTransport } from './node-transport';
import type { Transport, TransportRequest } from './transport';

/**
 * The time for which `drainer` adds `Connection: close` to the requests to a host. It is longer than a call
 * needs to probe and to try again.
 */
const CONNECTION_DRAIN_MS = 2_000;

/** The global `fetch` that was last examined, and whether it is Node's built-in function. */
let seen: { readonly fetch?: typeof fetch; readonly isBuiltin: boolean } = { isBuiltin: false };

/**
 * Returns the transport for one client.
 * @param given the client's `fetch` option. If it is set, it sends every request.
 */
export function transportOf(given?: typeof fetch): Transport {
  const draining = drainer();
  // Without `no-store`, Next.js would answer from its cache.
  const byFetch: Transport = (url, request) =>
    (given ?? fetch)(url, { ...draining(url, request), cache: 'no-store' } as RequestInit);
  // A runtime without Node's built-in modules, such as a browser, has only `fetch`.
  if (given !== undefined || builtin('timers') === undefined) return byFetch;
  const byNode = nodeTransport();
  return (url, request) => {
    if (!hasBuiltinFetch()) return byFetch(url, request);
    const dispatch = globalDispatch();
    const { through } = dispatch;
    // `none` means that there is no global dispatcher yet, and `default` that it is Node's built-in Agent.
    if (through === 'none') return byNode(url, request);
    if (through === 'fetch') return byFetch(url, request);
    // Here `through` is a `Transport`, which sends through an Agent of the undici package.
    if (through !== 'default') return through(url, draining(url, request));
    return byNode(url, request).catch(async (error: unknown) => {
      const { isUnsent, reason } = networkFailureOf(error);
      // A request that may have been sent must not be repeated here.
      if (!isUnsent || reason === 'ECONNREFUSED') throw error;
      // The application may have built an instance of Node's own Agent class with a certificate authority or
      // a DNS lookup, which the client cannot detect. If `fetch` connects where node:http could not, later
      // requests use `fetch` too.
      const response = await byFetch(url, request);
      dispatch.through = 'fetch';
      return response;
    });
  };
}

/**
 * Returns a function that adapts a request for `fetch` or undici. A request with `isFresh` asks to replace
 * the pooled connections to its host, but the client cannot empty the pool of `fetch` or undici. For a while,
 * the function therefore adds `Connection: close` to every request to that host, which drains the pool.
 */
function drainer(): (url: string, request: TransportRequest) => TransportRequest {
  const drainEnds = new Map<string, number>();
  // `isAlone` asks for a connection of the request's own. It is dropped, because only node:http supports it.
  return (url, { isFresh, isAlone: _, ...request }) => {
    if (!isFresh && drainEnds.size === 0) return request;
    const host = url.split('/', 3).join();
    const now = performance.now();
    if (isFresh) drainEnds.set(host, now + CONNECTION_DRAIN_MS);
    for (const [each, end] of drainEnds) if (end <= now) drainEnds.delete(each);
    return drainEnds.has(host) ? { ...request, headers: { ...request.headers, Connection: 'close' } } : request;
  };
}

function hasBuiltinFetch(): boolean {
  const { fetch } = globalThis;
  if (fetch !== seen.fetch) seen = { fetch, isBuiltin: String(fetch).includes('internal/deps/undici') };
  // An application may have removed `fetch`, and then node:http is the only choice.
  return seen.isBuiltin || fetch === undefined;
}
