/**
 * What is left of a body when its request is answered before it has arrived, mostly because it is refused. A
 * client that asked for the connection to be closed after the response, as many do by default, may still be
 * sending when it is: its next write fails, and it never reads why. So such a response waits for the rest of
 * the body, for a bounded time.
 */
import type { IncomingMessage } from 'node:http';

const REST_MS = 2_000;

/**
 * Drops what is still to arrive of the body of a request whose connection closes after the response. Resolves
 * when it has arrived, or after `withinMs`; null when the response need not wait.
 */
export function restOfBody(request: IncomingMessage, withinMs = REST_MS): Promise<void> | null {
  if (request.complete || request.destroyed || !hasBody(request) || !closesAfterResponse(request)) return null;
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      resolve();
    };
    const timer = setTimeout(done, withinMs);
    request.once('end', done).once('close', done);
    request.resume();
  });
}

/** Whether the request has a body that is not empty. */
export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

function closesAfterResponse({ headers, httpVersion }: IncomingMessage): boolean {
  const connection = headers.connection?.toLowerCase() ?? '';
  return httpVersion === '1.0' ? !connection.includes('keep-alive') : connection.includes('close');
}
