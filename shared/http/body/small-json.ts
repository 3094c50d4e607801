/**
 * Reads the JSON bodies of all routes but appends with koa-bodyparser, and translates its errors
 * into the problems that appends get (json.ts). These bodies are a few names and numbers.
 *
 * Compressed bodies go to json.ts. At its size limit koa-bodyparser leaves the decompressor without
 * an error listener, so a corrupt body would end the process.
 */
import type { IncomingMessage } from 'node:http';
import bodyParser from 'koa-bodyparser';
import { CLIENT_LIMITS } from '#process/node-settings';
import { contentTypeProblem, createJsonBodyReader, invalidBody, type JsonBody, type JsonBodyReader } from './json';
import { type BodyBounds, broken, stalled, tooLarge } from './raw';

const BYTES_MAX = 64 * 1024;

/** A reader of bodies of at most 64 KiB, or `bytesMax` if that is less. */
export function createSmallBodyReader(bounds: Partial<Omit<BodyBounds, 'budget'>>): JsonBodyReader {
  const { stalledMs = CLIENT_LIMITS.stalledMs } = bounds;
  const bytesMax = Math.min(bounds.bytesMax ?? BYTES_MAX, BYTES_MAX);
  const readCompressed = createJsonBodyReader({ bytesMax, stalledMs });
  // The routes' schemas refuse scalars and unknown keys, with better messages.
  const options = { detectJSON: () => true, jsonLimit: String(bytesMax), strict: false, onProtoPoisoning: 'ignore' };
  const parser = bodyParser(options);
  const parse: JsonBodyReader = async (ctx) => {
    try {
      await parser(ctx, () => Promise.resolve());
    } catch (error) {
      const { status, message, body } = error as Error & { status?: number; body?: string };
      if (body !== undefined) return invalidBody(`not JSON: ${message}`);
      return { problem: status === 413 ? tooLarge(bytesMax) : broken() };
    }
    const { rawBody, body } = ctx.request;
    if (rawBody === '') return invalidBody('empty');
    // The parser replaces invalid bytes with U+FFFD, which no valid name contains.
    return String(rawBody).includes('\uFFFD') ? invalidBody('not UTF-8') : { value: body };
  };
  return async (ctx) => {
    if (ctx.get('content-encoding') !== '') return readCompressed(ctx);
    const problem = contentTypeProblem(ctx.req);
    const body = problem === null ? await unlessStalled(parse(ctx), ctx.req, stalledMs) : { problem };
    // Discard the rest of a refused body, so that its sender gets to read the answer.
    ctx.req.resume();
    return body;
  };
}

function unlessStalled(reading: Promise<JsonBody>, request: IncomingMessage, stalledMs: number): Promise<JsonBody> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve({ problem: stalled(stalledMs) }), stalledMs);
    request.on('data', () => timer.refresh());
    reading.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
