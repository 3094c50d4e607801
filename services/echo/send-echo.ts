/** Sends the echo client's request, and logs the request and its response. */

import type { Logger } from 'pino';
import { z } from 'zod';
import { EXIT } from '#process/exit-codes';
import { logEvent } from '#process/logger';

const ANSWER_MS_MAX = 10_000;

const answerSchema = z.object({ message: z.string() });

/** The server did not answer, refused the message, or is not an echo server. */
export class EchoError extends Error {
  readonly exitCode = EXIT.unavailable;

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'EchoError';
  }
}

interface EchoRequest {
  readonly url: string;
  readonly message: string;
  readonly logger: Logger;
}

/** Sends a message, and returns the text that the server echoed. Throws an `EchoError` if that fails. */
export async function sendEcho({ url, message, logger }: EchoRequest): Promise<string> {
  const startedAt = performance.now();
  logEvent(logger, 'info', 'echo.request', { url, bytes: Buffer.byteLength(message) });
  const response = await post(url, message);
  const elapsedMs = Math.round(performance.now() - startedAt);
  logEvent(logger, 'info', 'echo.response', {
    status: response.status,
    requestId: response.headers.get('x-request-id'),
    elapsedMs,
  });
  const body = await response.text();
  if (!response.ok) throw new EchoError(`${url} refused with ${response.status}: ${body}`);
  return readAnswer(url, body);
}

async function post(url: string, message: string): Promise<Response> {
  try {
    return await fetch(`${url}/echo`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ message }),
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    });
  } catch (cause) {
    throw new EchoError(`no echo server answers at ${url}: start one, or set ECHO_URL to where it is`, { cause });
  }
}

function readAnswer(url: string, body: string): string {
  try {
    return answerSchema.parse(JSON.parse(body)).message;
  } catch (cause) {
    throw new EchoError(`the server at ${url} is not an echo server`, { cause });
  }
}
