/**
 * Passes a client's request to another node, and that node's response back. Both are streamed at the pace of
 * the slower side, except for a short response. Neither is decoded, so the other node applies its own limits.
 * The request carries the client's token, and a header that keeps the other node from passing it on again.
 */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Context } from 'koa';
import { requestIdOf } from '#http/app';
import { hasBody } from '#http/body/rest';
import type { KindLimits } from '#http/concurrency-limit';
import { LOG_HEADER } from '#http/expected-log';
import { FORWARDED_HEADER } from '#http/not-master';
import { onClose } from '#http/on-close';
import { isAppend, type Problem, ProblemError, sendProblem } from '#http/problem';
import { queryIn } from '#http/query';
import { sendRefusal } from '#http/refusal';
import { respondWithText } from '#http/text-response';
import { parseWriteConcern } from '#protocol/write-concern';
import { type AskNode, Unanswered } from './ask-node';

/** These request headers are passed on to the other node. */
const REQUEST_HEADERS =
  /^(?:accept|authorization|content-type|content-encoding|idempotency-key|if-none-match|last-event-id|traceparent|tracestate|baggage|rlog-.*)$/;
/**
 * These response headers are passed on to the client. This node sets the others itself, such as those of
 * CORS.
 */
const RESPONSE_HEADERS =
  /^(?:content-type|cache-control|etag|retry-after|vary|allow|accept|accept-encoding|www-authenticate|x-accel-buffering|rlog-.*)$/;

/**
 * A response up to this length is buffered. If it breaks off, the client then gets a problem instead of a
 * broken connection.
 */
const WHOLE_BYTES_MAX = 64 * 1024;

/** The highest numeric write concern whose requests have a limit of their own. */
const OWN_LIMIT_W_MAX = 9;

/** Matches the path at the start of a `Link` header of the form `</path>; rel="next"`. */
const LINK_PATH = /(?<=^<)\/[^>]*/;

/** The response of the other node. */
export interface Relayed {
  readonly response: IncomingMessage;
  /** The buffered body. It is null if the body has yet to be read from `response`, or if there is none. */
  readonly bytes: Buffer | null;
}

interface Target {
  readonly ask: AskNode;
  readonly url: string;
  /** The id of the log that the other node must hold, or null if any log will do. */
  readonly log: string | null;
  /** Ends the request, and aborts a response that has begun. */
  readonly signal: AbortSignal;
}

/**
 * Takes a slot until the client has its whole response, or has left. Returns the refusal if no slot is free.
 * Each route has its own limit, and so have tails, which hold their slots for good, and each `w` in a query.
 * @param route the pattern of the route at the other node
 */
export function takeSlot(ctx: Context, route: string, limits: KindLimits): Problem | null {
  const { res, method } = ctx;
  const kind = ctx.get('Accept').includes('text/event-stream') ? 'tails' : 'requests';
  const concurrency = limits.of(`${kind} of ${method} ${route}${concernOf(ctx)} wait for another node`);
  try {
    concurrency.take();
  } catch (error) {
    if (error instanceof ProblemError) return error.problem;
    throw error;
  }
  onClose(res, () => concurrency.give());
  return null;
}

/** Describes the query's write concern. High numbers share one text, because each text creates a limit. */
function concernOf(ctx: Context): string {
  const { w } = queryIn(ctx);
  const concern = typeof w === 'string' ? parseWriteConcern(w) : null;
  if (concern === null) return '';
  return typeof concern === 'number' && concern > OWN_LIMIT_W_MAX ? ' with a high w' : ` with w=${concern}`;
}

/** Sends the request, whose body must be unread. */
export async function relay(ctx: Context, { ask, url, log, signal }: Target): Promise<Relayed | Unanswered> {
  const { method, req } = ctx;
  const body = method !== 'GET' && method !== 'HEAD' && hasBody(req) ? req : undefined;
  const headers = { ...headersOf(ctx), ...(log !== null && { [LOG_HEADER]: log }), ...(body && framingOf(body)) };
  try {
    const response = await ask(url, { method, headers, body, signal });
    // An abort discards the buffered part of the response. Without an error, the response could then end
    // normally, and a truncated body would look complete.
    signal.addEventListener('abort', () =>
      response.destroy(Object.assign(new Error('aborted'), { code: 'ECONNRESET' })),
    );
    const isEmpty = method === 'HEAD' || response.statusCode === 204 || response.statusCode === 304;
    const isShort = Number(response.headers['content-length']) <= WHOLE_BYTES_MAX;
    // Only a response that was read to its end leaves its connection for the next request.
    const bytes = isEmpty || isShort ? await bytesOf(response) : null;
    return { response, bytes: isEmpty ? null : bytes };
  } catch (error) {
    if (error instanceof Unanswered) return error;
    throw error;
  }
}

/**
 * Returns the headers for the other node. Repeated headers stay repeated, so that it refuses whatever it
 * would refuse from the client.
 */
function headersOf(ctx: Context): OutgoingHttpHeaders {
  const given = Object.entries(ctx.req.headersDistinct).filter(([name]) => REQUEST_HEADERS.test(name));
  return { ...Object.fromEntries(given), 'x-request-id': requestIdOf(ctx), [FORWARDED_HEADER]: 'true' };
}

function framingOf({ headers }: IncomingMessage): OutgoingHttpHeaders {
  const length = headers['content-length'];
  return length === undefined ? { 'transfer-encoding': 'chunked' } : { 'content-length': length };
}

function bytesOf(response: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    response.on('data', (chunk: Buffer) => chunks.push(chunk));
    response.once('end', () => resolve(Buffer.concat(chunks)));
    response.once('error', (error) => reject(new Unanswered(error, true)));
  });
}

/**
 * Sends the other node's response to the client. If a streamed response fails, the app destroys the
 * connection, so that the response does not look complete.
 * @param proxiedLinkOf rewrites a link of the other node for the client, or returns null if the client cannot
 * follow it
 */
export function passOn(
  ctx: Context,
  { response, bytes }: Relayed,
  proxiedLinkOf: (link: string) => string | null,
): void {
  const { statusCode: status = 502 } = response;
  const { location, link, 'content-length': length } = response.headers;
  const headers = Object.entries(response.headers).flatMap(([name, value]) =>
    RESPONSE_HEADERS.test(name) ? [[name, String(value)] as const] : [],
  );
  const proxiedLink = location === undefined ? null : proxiedLinkOf(location);
  if (proxiedLink !== null) headers.push(['Location', proxiedLink]);
  if (typeof link === 'string') headers.push(['Link', link.replace(LINK_PATH, (path) => proxiedLinkOf(path) ?? path)]);
  // The connection must close, or the rest of a stalled body would be parsed as the next request.
  if (status === 408) headers.push(['Connection', 'close']);
  if (bytes !== null) return respondWithText(ctx, { status, headers: headers.flat(), text: bytes });
  ctx.status = status;
  ctx.body = response;
  ctx.remove('Content-Type');
  ctx.set(Object.fromEntries(headers));
  if (length !== undefined) ctx.set('Content-Length', length);
}

/**
 * Answers a request to which the other node gave no response. If the request was sent, that node may have
 * stored an append.
 */
export async function sendUnanswered(ctx: Context, { wasSent }: Unanswered, problem: Problem): Promise<void> {
  if (!wasSent) return sendRefusal(ctx, problem);
  sendProblem(ctx, isAppend(ctx) ? { ...problem, members: { stored: 'unknown' } } : problem);
}
