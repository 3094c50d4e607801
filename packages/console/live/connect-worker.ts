/** Starts the SharedWorker of state-worker.ts, or connects to it if another tab has started it. */

/**
 * Returns a port to the worker, or null if the browser does not support shared workers.
 *
 * @param failed called if the worker fails to start
 */
export function connectWorker(failed: () => void): MessagePort | null {
  if (typeof SharedWorker === 'undefined') return null;
  // Vite finds and bundles the worker by this exact form of expression.
  const worker = new SharedWorker(new URL('./state-worker.ts', import.meta.url), { type: 'module' });
  worker.addEventListener('error', failed);
  return worker.port;
}
