/**
 * Sends a response whose body is a text. A handler leaves it with `respondWithText`; the app writes it once
 * the handler is done.
 *
 * Headers that are set one by one, and Koa's handling of bodies, cost some 15 % of the CPU time of a
 * small request. Here Node gets all headers in one list, and the body with them.
 */
import { type ServerResponse, STATUS_CODES } from 'node:http';
import type { Context } from 'koa';

/** JSON needs no charset, but Windows PowerShell decodes a response without one as Latin-1. */
export const JSON_CONTENT_TYPE = 'application/json; charset=utf-8';

/** A response with a text as its body; the length is added. */
export interface TextResponse<Text = string> {
  readonly status: number;
  /** Names and values in turn. */
  readonly headers: readonly string[];
  /** A buffer has it in UTF-8. */
  readonly text: Text;
}

/** Leaves the response to a request; a second one replaces the first. */
export function respondWithText(ctx: Context, response: TextResponse<string | Buffer>): void {
  ctx.state.response = response;
}

/** The response that was left; undefined for none. */
export function textResponseOf(ctx: Context): TextResponse<string | Buffer> | undefined {
  return ctx.state.response as TextResponse<string | Buffer> | undefined;
}

/**
 * Writes the response; Node drops it when the client has left.
 * @param common headers that every response has, names and values in turn
 */
export function writeText(
  ctx: Context,
  { status, headers, text }: TextResponse<string | Buffer>,
  requestId: string,
  common: readonly string[],
): void {
  ctx.respond = false;
  const all = [...headers, ...common, 'X-Request-Id', requestId, 'Content-Length', String(Buffer.byteLength(text))];
  const { res } = ctx;
  if (res.getHeaderNames().length === 0) res.writeHead(status, STATUS_CODES[status], all);
  else setAll(res, all).writeHead(status, STATUS_CODES[status]);
  res.end(text);
}

/** Once a header is set, `writeHead` of Node 20 keeps only the last value of a repeated name, such as `Vary`. */
function setAll(res: ServerResponse, headers: readonly string[]): ServerResponse {
  for (let at = 0; at < headers.length; at += 2) res.removeHeader(headers[at] as string);
  for (let at = 0; at < headers.length; at += 2) res.appendHeader(headers[at] as string, headers[at + 1] as string);
  return res;
}
