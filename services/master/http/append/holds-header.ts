/**
 * Parses `Rlog-Holds: TOKEN, TOKEN`, by which a client makes an append depend on entries that it has seen.
 * The append is refused unless the log holds each of these resume tokens (core/admission/history.ts).
 *
 * The API lets a browser send the tokens as `Last-Event-ID`, so that header is read too.
 */
import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import type { RequestFault } from '#http/problem';
import type { MasterPort } from '#master/ports';
import { parseResumePoint, type ResumeToken, tokenAt, tokenText } from '#protocol/resume-token';

/** The number of tokens is limited, because each token is compared for every line of the request. */
const TOKENS_MAX = 64;

interface ReadHolds {
  readonly holds?: readonly ResumeToken[];
  readonly faults: readonly RequestFault[];
}

const NO_HOLDS: ReadHolds = { faults: [] };
const INVALID: ReadHolds = {
  faults: [{ path: 'Rlog-Holds', message: `must be 1 to ${TOKENS_MAX} resume tokens, separated by commas` }],
};

export function readHoldsHeader({ headers }: IncomingMessage): ReadHolds {
  const { 'rlog-holds': own, 'last-event-id': inBrowser } = headers;
  const text = own === undefined || inBrowser === undefined ? (own ?? inBrowser) : `${own},${inBrowser}`;
  if (typeof text !== 'string') return NO_HOLDS;
  const holds: ResumeToken[] = [];
  for (const each of text.split(',')) {
    const point = parseResumePoint(each.trim());
    if (point?.kind !== 'token' || holds.length === TOKENS_MAX) return INVALID;
    holds.push(point.token);
  }
  return { holds, faults: [] };
}

/**
 * Sets `Rlog-Token` to the resume token of the head, for a client that sends fail-stop requests
 * (order-header.ts). A token identifies an entry by its seq, its epoch and reign, and its log. So by
 * replacing the seq, the client can form a token for any entry of the head's epoch, and send it in
 * `Rlog-Holds`.
 */
export function setHeadToken(ctx: Context, { reader }: Pick<MasterPort, 'reader'>): void {
  const position = reader.position();
  const token = tokenAt(position.head, position, reader.outline);
  if (token !== null) ctx.set('Rlog-Token', tokenText(token));
}
