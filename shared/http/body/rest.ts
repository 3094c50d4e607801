/**
 * Delays an early response, usually a refusal, until the rest of the request's body has arrived.
 *
 * Many clients ask by default that the connection be closed after the response. If it closes while such a
 * client is still sending, the client's next write fails and it never reads the response. So the app first
 * waits for the rest of the body, for a limited time.
 */
import type { IncomingMessage } from 'node:http';

const REST_MS = 2_000;

/**
 * Discards the rest of the body, if the request's connection will close after the response. The promise
 * resolves when the body has ended, or after `withinMs`. Returns null if the response need not wait.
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

/** Returns whether the headers announce a body: a chunked body, or a Content-Length other than 0. */
export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

function closesAfterResponse({ headers, httpVersion }: IncomingMessage): boolean {
  const connection = headers.connection?.toLowerCase() ?? '';
  return httpVersion === '1.0' ? !connection.includes('keep-alive') : connection.includes('close');
}
