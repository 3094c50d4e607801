/**
 * Creates the `LiveSource` of a page that a node has served, from the browser's location, worker and storage.
 */
import type { ClusterSource } from '../model/source';
import { LiveSource } from './live-source';
import { followTabToken } from './tab-token';

export function createLiveSource(): ClusterSource {
  followTabToken();
  return new LiveSource({ baseUrl: new URL('.', location.href).href, connect: connectWorker, tokens: sessionStorage });
}

/**
 * Starts the SharedWorker of state-worker.ts, or connects to it if another tab has started it. Returns a port
 * to the worker, or null if the browser does not support shared workers.
 *
 * @param failed called if the worker fails to start
 */
function connectWorker(failed: () => void): MessagePort | null {
  if (typeof SharedWorker === 'undefined') return null;
  // Vite finds and bundles the worker by this exact form of expression.
  const worker = new SharedWorker(new URL('./state-worker.ts', import.meta.url), { type: 'module' });
  worker.addEventListener('error', failed);
  return worker.port;
}
