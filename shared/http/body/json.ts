/**
 * Reads the JSON body of a request, and checks its content type, size, encoding and syntax. An invalid body
 * is returned as a problem instead of being thrown, because the caller may add fields to the problem.
 *
 * Only UTF-8 is accepted. Decoding would replace invalid bytes with U+FFFD, but a message must be read back
 * exactly as it was sent.
 *
 * An append may wait an hour for its write concern. To save memory meanwhile, nothing here keeps a
 * reference to the body after parsing it.
 *
 * Appends use this reader instead of koa-bodyparser, which replaces invalid bytes and has no budget for
 * concurrent bodies. The other routes use small-json.ts.
 */
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import { jsonFault, parseBoundedJson } from '#protocol/bounded-json';
import { invalidRequest, PROBLEM_KINDS, type Problem } from '../problem';
import { type BodyBounds, type RawBody, readRawBody } from './raw';
import { hasBody } from './rest';

/** The parsed body, or the problem to answer with. */
export type JsonBody = { readonly value: unknown } | { readonly problem: Problem };

/** Reads and parses the body of a request. An invalid body results in a problem, never in a rejection. */
export type JsonBodyReader = (ctx: Context) => Promise<JsonBody>;

/** Creates a reader that refuses (413) a body of more than `bytesMax` bytes after decompression. */
export function createJsonBodyReader(bounds: Omit<BodyBounds, 'budget'>): JsonBodyReader {
  return (ctx) => readJsonBytes(ctx.req, bounds).then((body) => ('problem' in body ? body : parseJsonBody(body.bytes)));
}

/** Checks that the content type is JSON (415), and then reads the bytes of the body with `readRawBody`. */
export function readJsonBytes(request: IncomingMessage, bounds: BodyBounds): Promise<RawBody> {
  const unsupported = contentTypeProblem(request);
  if (unsupported === null) return readRawBody(request, bounds);
  // The body is read and discarded. If the connection were closed instead, the client might not see the
  // response.
  request.resume();
  return Promise.resolve({ problem: unsupported });
}

/** @param membersMax replaces the usual limit on the body's members and elements */
export function parseJsonBody(bytes: Buffer, membersMax?: number): JsonBody {
  if (bytes.length === 0) return invalidBody('empty');
  if (!isUtf8(bytes)) return invalidBody('not UTF-8');
  const text = textOf(bytes);
  try {
    return { value: parseBoundedJson(text, membersMax) };
  } catch (error) {
    return unparsedBody(text, error);
  }
}

/** Returns the problem for a body on which the JSON parser threw `error`. */
export function unparsedBody(text: string, error: unknown): JsonBody {
  return invalidBody(text.includes('\0') ? NUL_FAULT : jsonFault(error));
}

/** Continues "the body is …". The parser's own error would blame a character that no editor shows. */
export const NUL_FAULT = 'not JSON in UTF-8: it has a NUL byte';

export function invalidBody(what: string): JsonBody {
  return { problem: invalidRequest([{ path: '', message: `the body is ${what}` }]) };
}

/** Decodes a body as UTF-8, without the byte order mark that some editors put at the start of a file. */
export function textOf(bytes: Buffer): string {
  const hasBom = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return bytes.toString('utf8', hasBom ? 3 : 0);
}

/**
 * Returns a problem (415) unless the request declares JSON in UTF-8, or has neither a content type nor a
 * body.
 */
export function contentTypeProblem(request: IncomingMessage): Problem | null {
  const contentType = request.headers['content-type'];
  if (contentType === 'application/json') return null;
  if (contentType === undefined && !hasBody(request)) return null;
  const [mediaType = '', ...parameters] = (contentType ?? '').toLowerCase().split(';');
  const charset = parameters
    .map((parameter) => /^\s*charset\s*=\s*"?([^"]*?)"?\s*$/.exec(parameter)?.[1])
    .find(Boolean);
  const isJson = mediaType.trim() === 'application/json' && (charset ?? 'utf-8').replace('-', '') === 'utf8';
  if (isJson) return null;
  const given = contentType === undefined ? 'no Content-Type was given' : `not ${contentType}`;
  return {
    kind: PROBLEM_KINDS.unsupportedMediaType,
    detail: `the body must be application/json in UTF-8; ${given}: ${CONTENT_TYPE_HINT}`,
    headers: { Accept: 'application/json' },
  };
}

/** `curl -d` sends application/x-www-form-urlencoded unless it is told otherwise. */
const CONTENT_TYPE_HINT = 'set the header "content-type: application/json", or use curl --json';
