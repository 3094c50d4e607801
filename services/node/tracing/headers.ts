/**
 * Carries the traced requests of a batch (requests.ts) in a header of its AMQP message, so that tracing
 * leaves the message's JSON unchanged. A node that does not trace ignores the header.
 *
 * The header has one line for each request:
 *
 *     <epoch> <first seq> <last seq> <traceparent> <X-Request-Id> <tracestate>
 *
 * The last three fields may be empty, and only `tracestate` may contain spaces.
 */
import type { TracedRequest } from './requests';
import { formatTraceparent, parseTraceHeaders } from './traceparent';

const HEADER = 'rlog-requests';
/**
 * All headers of a message travel in one frame, and RabbitMQ can be set to frames of 8 KiB. This limit is
 * enough for 50 requests with the ids that a node generates.
 */
const HEADER_CHARS_MAX = 6_000;
const LINE = /^(\d{1,15}) (\d{1,15}) (\d{1,15}) (\S*) (\S*) (.*)$/;

/**
 * Returns the AMQP headers for the requests of a batch, or undefined if no line results. The first request
 * that would exceed `HEADER_CHARS_MAX` is left out, and so are all later ones.
 */
export function headersOf(requests: readonly TracedRequest[]): Readonly<Record<string, string>> | undefined {
  let text = '';
  for (const request of requests) {
    const line = lineOf(request);
    if (text.length + line.length > HEADER_CHARS_MAX) break;
    text += line;
  }
  return text === '' ? undefined : { [HEADER]: text };
}

/**
 * Returns the requests that the headers of a delivery name. Lines that cannot be parsed are skipped, so this
 * function never throws.
 */
export function requestsIn(headers: unknown): readonly TracedRequest[] {
  const text = (headers as Readonly<Record<string, unknown>> | null | undefined)?.[HEADER];
  return typeof text === 'string' ? text.split('\n').flatMap(requestOf) : [];
}

function lineOf({ epoch, first, last, requestId, span }: TracedRequest): string {
  const [traceparent, tracestate] = span === null ? [] : [formatTraceparent(span), span.traceState?.serialize()];
  return `${epoch} ${first} ${last} ${traceparent ?? ''} ${requestId ?? ''} ${tracestate ?? ''}\n`;
}

function requestOf(line: string): TracedRequest[] {
  const [, epoch, first, last, traceparent, requestId = '', tracestate] = LINE.exec(line) ?? [];
  if (epoch === undefined) return [];
  const span = parseTraceHeaders({ traceparent, tracestate });
  return [{ epoch: Number(epoch), first: Number(first), last: Number(last), requestId: requestId || null, span }];
}
