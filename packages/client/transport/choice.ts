/**
 * Chooses the transport of each request. It is node:http while that does what `fetch` would: on Node,
 * unless the program has replaced `fetch` or its dispatcher, for mocks, proxies or certificates.
 */
import { builtin } from './builtin';
import { globalDispatch } from './dispatcher';
import { networkFailureOf } from './network-failure';
import { nodeTransport } from './node-transport';
import type { Transport, TransportRequest } from './transport';

/**
 * After a request that needs a fresh connection, each request to that host closes its connection for this
 * long. That is longer than a call needs to probe and to try again.
 */
const CONNECTION_DRAIN_MS = 2_000;

/** The last global `fetch` that was examined. */
let seen: { readonly fetch?: typeof fetch; readonly isBuiltin: boolean } = { isBuiltin: false };

/** @param given the client's option `fetch` */
export function transportOf(given?: typeof fetch): Transport {
  const draining = drainer();
  // Next.js would otherwise answer from its cache.
  const byFetch: Transport = (url, request) =>
    (given ?? fetch)(url, { ...draining(url, request), cache: 'no-store' } as RequestInit);
  if (given !== undefined || builtin('timers') === undefined) return byFetch;
  const byNode = nodeTransport();
  return (url, request) => {
    if (!hasBuiltinFetch()) return byFetch(url, request);
    const dispatch = globalDispatch();
    const { through } = dispatch;
    if (through === 'none') return byNode(url, request);
    if (through === 'fetch') return byFetch(url, request);
    if (through !== 'default') return through(url, draining(url, request));
    return byNode(url, request).catch(async (error: unknown) => {
      const { isUnsent, reason } = networkFailureOf(error);
      if (!isUnsent || reason === 'ECONNREFUSED') throw error;
      // A program can borrow Node's Agent class to set an authority or a name lookup, and that does not show.
      const response = await byFetch(url, request);
      dispatch.through = 'fetch';
      return response;
    });
  };
}

/** Another's pool cannot be emptied. Instead, each request to the host closes its connection for a while. */
function drainer(): (url: string, request: TransportRequest) => TransportRequest {
  const drainEnds = new Map<string, number>();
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
  // A program may remove it.
  return seen.isBuiltin || fetch === undefined;
}
