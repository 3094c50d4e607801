/** Sends the soak's plain requests. Each has its own connection, so that leaving closes a socket. */
import { once } from 'node:events';
import { type ClientRequest, get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

export const EVENTS = 'text/event-stream';
export const LINES = 'application/x-ndjson';
/** No log of a soak reaches this seq. */
export const NEVER = 10 ** 12;
/** A request fails if its connection is silent for this long. */
const SILENCE_MS_MAX = 30_000;

/** A response whose status is not 200. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    body: string,
  ) {
    super(`the answer was ${status}: ${body}`);
  }

  get isOverloaded(): boolean {
    return this.message.includes('/problems/overloaded');
  }
}

export function send(url: string, accept = LINES): ClientRequest {
  const request = get(url, { agent: false, headers: { Accept: accept }, timeout: SILENCE_MS_MAX });
  request.on('timeout', () => request.destroy(new Error(`${url} was silent for ${SILENCE_MS_MAX} ms`)));
  // Leaving causes an error too. A caller that needs the response learns of errors by waiting for it.
  return request.on('error', () => undefined);
}

/**
 * Resolves with the unread response, after any redirects. Rejects with a `Refusal` unless its status is 200.
 */
export async function open(url: string, accept = LINES): Promise<IncomingMessage> {
  const [response] = (await once(send(url, accept), 'response')) as [IncomingMessage];
  const { statusCode = 0, headers } = response;
  if (statusCode === 200) return response;
  const body = await text(response);
  if (statusCode === 307 && headers.location !== undefined) return open(headers.location, accept);
  throw new Refusal(statusCode, body);
}
