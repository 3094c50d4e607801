/**
 * Chooses the transport of each request. It is node:http while that does what `fetch` would: on Node,
 * unless the program has replaced `fetch` or its dispatcher, for mocks, proxies or certificates.
 */
import { builtin } from './builtin';
import { globalDispatch } from './dispatcher';
import { networkFailureOf } from './network-failure';
import { closingIfFresh, nodeTransport } from './node-transport';
import type { Transport } from './transport';

/** The last global `fetch` that was examined. */
let seen: { readonly fetch?: typeof fetch; readonly isNodes: boolean } = { isNodes: false };

/** @param given the client's option `fetch` */
export function transportOf(given?: typeof fetch): Transport {
  // Next.js would otherwise answer from its cache.
  const byFetch: Transport = (url, request) =>
    (given ?? fetch)(url, { ...closingIfFresh(request), cache: 'no-store' } as RequestInit);
  if (given !== undefined || builtin('timers') === undefined) return byFetch;
  const byNode = nodeTransport();
  return (url, request) => {
    if (!hasNodesFetch()) return byFetch(url, request);
    const dispatch = globalDispatch();
    const { through } = dispatch;
    if (through === 'none') return byNode(url, request);
    if (through !== 'default') return (through === 'fetch' ? byFetch : through)(url, closingIfFresh(request));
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

function hasNodesFetch(): boolean {
  const { fetch } = globalThis;
  if (fetch !== seen.fetch) seen = { fetch, isNodes: String(fetch).includes('internal/deps/undici') };
  // A program may remove it.
  return seen.isNodes || fetch === undefined;
}
