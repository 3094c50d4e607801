/**
 * Provides a fast path for responses whose whole body is a known text. A handler stores the response with
 * `respondWithText`, and the app writes it with `writeText` after the handler has finished.
 *
 * Setting headers one by one and Koa's handling of bodies cost about 15 % of the CPU time of a small request.
 * This path instead gives Node all headers in one list, followed at once by the body.
 */
import { STATUS_CODES } from 'node:http';
import type { Context } from 'koa';

/** JSON needs no charset, but Windows PowerShell decodes a response without one as Latin-1. */
export const JSON_CONTENT_TYPE = 'application/json; charset=utf-8';

/** A response with a text as its body. `writeText` adds the Content-Length. */
export interface TextResponse<Text = string> {
  readonly status: number;
  /** A flat list of headers: name, value, name, value, and so on. */
  readonly headers: readonly string[];
  /** The body. A buffer must hold UTF-8. */
  readonly text: Text;
}

/** Stores the response for the app to write later. A second call replaces the first response. */
export function respondWithText(ctx: Context, response: TextResponse<string | Buffer>): void {
  ctx.state.response = response;
}

/** Returns the response that `respondWithText` has stored, or undefined if there is none. */
export function textResponseOf(ctx: Context): TextResponse<string | Buffer> | undefined {
  return ctx.state.response as TextResponse<string | Buffer> | undefined;
}

/**
 * Writes the response, bypassing Koa. Node drops the response if the client has left.
 * @param common the headers that every response has, as a flat list of names and values
 */
export function writeText(
  ctx: Context,
  { status, headers, text }: TextResponse<string | Buffer>,
  requestId: string,
  common: readonly string[],
): void {
  ctx.respond = false;
  const all = [...headers, ...common, 'X-Request-Id', requestId, 'Content-Length', String(Buffer.byteLength(text))];
  ctx.res.writeHead(status, STATUS_CODES[status], all).end(text);
}
