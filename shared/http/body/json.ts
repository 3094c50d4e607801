/**
 * Reads the JSON body of a request: right content type, within the size limit, UTF-8, valid JSON. A
 * fault of the body is returned as a value, because the caller may add to the problem.
 *
 * Only JSON in UTF-8 is accepted. Bytes that are not UTF-8 are refused, because the parser would
 * replace them by U+FFFD and a message must be read back as it was sent. Nothing keeps the body
 * alive once it is parsed: its client may wait for an hour.
 *
 * Appends use this reader: koa-bodyparser, which serves the other routes (small-json.ts), replaces
 * invalid bytes and has no budget for concurrent bodies.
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

/** Reads the body of a request. Never rejects for a fault of the body. */
export type JsonBodyReader = (ctx: Context) => Promise<JsonBody>;

/** A reader that refuses bodies of more than `bytesMax` bytes after decompression (413). */
export function createJsonBodyReader(bounds: Omit<BodyBounds, 'budget'>): JsonBodyReader {
  return (ctx) => readJsonBytes(ctx.req, bounds).then((body) => ('problem' in body ? body : parseJsonBody(body.bytes)));
}

/** As `readRawBody`, for a body that must have the content type of JSON. */
export function readJsonBytes(request: IncomingMessage, bounds: BodyBounds): Promise<RawBody> {
  const unsupported = contentTypeProblem(request);
  if (unsupported === null) return readRawBody(request, bounds);
  // The rest of the body is read and dropped: if the connection were closed, the client might not see the
  // response.
  request.resume();
  return Promise.resolve({ problem: unsupported });
}

export function parseJsonBody(bytes: Buffer): JsonBody {
  if (bytes.length === 0) return invalidBody('empty');
  const text = textOf(bytes);
  if (!isUtf8(bytes)) return invalidBody(isUtf16(text) ? UTF16_FAULT : 'not UTF-8');
  try {
    return { value: parseBoundedJson(text) };
  } catch (error) {
    return unparsedBody(text, error);
  }
}

/** The problem of a body for which the parser threw `error`. */
export function unparsedBody(text: string, error: unknown): JsonBody {
  return invalidBody(isUtf16(text) ? UTF16_FAULT : jsonFault(error) + quotingHint(text));
}

/** Windows PowerShell and cmd.exe turn the argument '{"a": 1}' into {a: 1}; cmd.exe also keeps the single quotes. */
export function quotingHint(text: string): string {
  if (!/^\s*(?:'|\[?\{\s*\\?\w)/.test(text)) return '';
  return '; JSON needs double quotes, which a shell such as PowerShell may have removed: send the body from a file, or use rlog';
}

export const UTF16_FAULT = 'UTF-16, not UTF-8; save it as UTF-8, or convert it with iconv';

/** Recognizes JSON in UTF-16 that was decoded as UTF-8: a NUL is next to its first character. */
export function isUtf16(text: string): boolean {
  return /^(?:\uFFFD{2})?(?:[\s"[{]\0|\0[\s"[{])/.test(text);
}

export function invalidBody(what: string): JsonBody {
  return { problem: invalidRequest([{ path: '', message: `the body is ${what}` }]) };
}

/** The text of a body in UTF-8, without the byte order mark that some editors put before it. */
export function textOf(bytes: Buffer): string {
  const isMarked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return bytes.toString('utf8', isMarked ? 3 : 0);
}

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
    detail: `the body must be application/json in UTF-8; ${given}: ${CURE}`,
    headers: { Accept: 'application/json' },
  };
}

/** `curl -d` sends application/x-www-form-urlencoded unless it is told otherwise. */
const CURE = 'set the header "content-type: application/json", or use curl --json';
