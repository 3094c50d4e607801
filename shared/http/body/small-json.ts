/**
 * Reads the JSON bodies of all routes except appends. These bodies hold only a few names and numbers. They
 * are parsed with koa-bodyparser, whose errors are translated into the problems that appends get from
 * json.ts.
 *
 * Long, chunked and compressed bodies go to json.ts instead, for two reasons. koa-bodyparser does not limit
 * nesting. At its size limit it also leaves the decompressor without an error listener, so a corrupt body
 * would crash the process.
 */
import type { IncomingMessage } from 'node:http';
import bodyParser from 'koa-bodyparser';
import { CLIENT_LIMITS } from '#process/node-settings';
import { JSON_UNCHECKED_LENGTH_MAX } from '#protocol/bounded-json';
import {
  contentTypeProblem,
  createJsonBodyReader,
  invalidBody,
  type JsonBody,
  type JsonBodyReader,
  unparsedBody,
} from './json';
import { type BodyBounds, broken, stalled, tooLarge } from './raw';

const BYTES_MAX = 64 * 1024;

/** Creates a reader whose size limit is the smaller of `BYTES_MAX` and `bounds.bytesMax`. */
export function createSmallBodyReader(bounds: Partial<Omit<BodyBounds, 'budget'>>): JsonBodyReader {
  const { stalledMs = CLIENT_LIMITS.stalledMs } = bounds;
  const bytesMax = Math.min(bounds.bytesMax ?? BYTES_MAX, BYTES_MAX);
  const readBounded = createJsonBodyReader({ bytesMax, stalledMs });
  // The parser lets scalars and the key `__proto__` pass. The routes' schemas refuse them with better
  // messages.
  const options = { detectJSON: () => true, jsonLimit: String(bytesMax), strict: false, onProtoPoisoning: 'ignore' };
  const parser = bodyParser(options);
  const parse: JsonBodyReader = async (ctx) => {
    try {
      await parser(ctx, () => Promise.resolve());
    } catch (error) {
      const { status, body: invalidJson } = error as Error & { status?: number; body?: string };
      if (invalidJson !== undefined) return unparsedBody(invalidJson, error);
      return { problem: status === 413 ? tooLarge(bytesMax) : broken() };
    }
    const { rawBody, body } = ctx.request;
    if (rawBody === '') return invalidBody('empty');
    // The parser replaces invalid UTF-8 with U+FFFD. The strings in these bodies are names, and no valid name
    // contains that character.
    return String(rawBody).includes('\uFFFD') ? invalidBody('not UTF-8') : { value: body };
  };
  return async (ctx) => {
    if (!isShortAndPlain(ctx.req)) return readBounded(ctx);
    const problem = contentTypeProblem(ctx.req);
    const body = problem === null ? await unlessStalled(parse(ctx), ctx.req, stalledMs) : { problem };
    // Discard the rest of a refused body, so that its sender gets to read the response.
    ctx.req.resume();
    return body;
  };
}

/**
 * Returns whether the body is safe for koa-bodyparser: it is not encoded, and its length is known and small.
 */
export function isShortAndPlain({ headers }: IncomingMessage): boolean {
  const isEncoded = Boolean(headers['content-encoding'] || headers['transfer-encoding']);
  return !isEncoded && Number(headers['content-length'] ?? 0) <= JSON_UNCHECKED_LENGTH_MAX;
}

/** Returns the result of `reading`, or a problem (408) if no data arrives for `stalledMs`. */
function unlessStalled(reading: Promise<JsonBody>, request: IncomingMessage, stalledMs: number): Promise<JsonBody> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve({ problem: stalled(stalledMs) }), stalledMs);
    request.on('data', () => timer.refresh());
    reading.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
