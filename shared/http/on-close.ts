/** Ties what a request holds, such as a slot, a timer or a listener, to the life of its response. */
import type { ServerResponse } from 'node:http';

/**
 * Calls `release` once: when the response closes, or at once if it has closed already. A client can leave
 * during any `await` of its handler, and a listener that is added after that would never be called.
 */
export function onClose(response: ServerResponse, release: () => void): void {
  if (response.closed) release();
  else response.once('close', release);
}
