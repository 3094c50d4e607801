/**
 * Parses and formats the headers that carry a trace from one process to the next, `traceparent` and
 * `tracestate`: https://www.w3.org/TR/trace-context/
 */
import { createTraceState, isSpanContextValid, type SpanContext, TraceFlags } from '@opentelemetry/api';
import type { TraceHeaders } from '#http/wait-signal';

/** Captures the version, the trace id, the parent id, the flags, and anything that a later version adds. */
const PATTERN = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;

/**
 * Returns the caller's span. Returns null if the header is missing or invalid, in which case the trace begins
 * here. Of a later version, only the fields of version 00 are read.
 */
export function parseTraceparent(text: string | undefined): SpanContext | null {
  const [, version, traceId = '', spanId = '', flags = '', more] = PATTERN.exec(text ?? '') ?? [];
  if (version === undefined || version === 'ff' || (version === '00' && more !== undefined)) return null;
  const traceFlags = Number.parseInt(flags, 16) & TraceFlags.SAMPLED;
  const span = { traceId, spanId, traceFlags, isRemote: true };
  return isSpanContextValid(span) ? span : null;
}

/**
 * Returns the caller's span together with its `tracestate`. Returns null without a valid `traceparent`,
 * because a `tracestate` alone means nothing.
 */
export function parseTraceHeaders({ traceparent, tracestate }: TraceHeaders): SpanContext | null {
  const span = parseTraceparent(typeof traceparent === 'string' ? traceparent : undefined);
  if (span === null || typeof tracestate !== 'string' || tracestate === '') return span;
  return { ...span, traceState: createTraceState(tracestate) };
}

/** Formats a span as a `traceparent` header of version 00. */
export function formatTraceparent({ traceId, spanId, traceFlags }: SpanContext): string {
  return `00-${traceId}-${spanId}-0${traceFlags & TraceFlags.SAMPLED}`;
}
