/** Starts the SharedWorker, or connects to it. Vite finds the worker by this very expression. */

/**
 * Null: this browser has none.
 * @param failed called if it does not start
 */
export function connectWorker(failed: () => void): MessagePort | null {
  if (typeof SharedWorker === 'undefined') return null;
  const worker = new SharedWorker(new URL('./state-worker.ts', import.meta.url), { type: 'module' });
  worker.addEventListener('error', failed);
  return worker.port;
}
