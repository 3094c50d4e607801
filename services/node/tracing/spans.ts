/**
 * Starts spans through the OpenTelemetry API, without depending on an SDK. There are spans only if an SDK was
 * loaded before the node (`node --import FILE`) and has registered itself.
 */
import {
  type Attributes,
  ProxyTracerProvider,
  ROOT_CONTEXT,
  type Span,
  type SpanKind,
  TraceFlags,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import type { TracedRequest } from './requests';

const NAME = 'replicated-log';

/** Returns the tracer of the registered SDK, or null if none is registered. */
export function registeredTracer(): Tracer | null {
  const provider = trace.getTracerProvider();
  // Without an SDK, the API returns a proxy that has no delegate. An SDK may bring its own copy of the API,
  // in which case the provider is not an instance of this class.
  if (provider instanceof ProxyTracerProvider) return provider.getDelegateTracer(NAME) ?? null;
  return provider.getTracer(NAME);
}

/** Work that is done once for the entries of several requests. */
interface GroupWork {
  readonly name: string;
  readonly kind: SpanKind;
  readonly attributes: Attributes;
}

/**
 * Starts the span for work on a group of requests. If one of them is sampled, the span is a child of that
 * request's span. If several are, it is a root with links to their spans. Returns null if none is sampled.
 */
export function startGroupSpan(tracer: Tracer, work: GroupWork, requests: readonly TracedRequest[]): Span | null {
  const { name, ...options } = work;
  const spans = requests.flatMap(({ span }) => (span !== null && isSampled(span.traceFlags) ? [span] : []));
  const [only, second] = spans;
  if (only === undefined) return null;
  if (second === undefined) return tracer.startSpan(name, options, trace.setSpanContext(ROOT_CONTEXT, only));
  const links = spans.map((context) => ({ context }));
  return tracer.startSpan(name, { ...options, root: true, links }, ROOT_CONTEXT);
}

function isSampled(traceFlags: number): boolean {
  return (traceFlags & TraceFlags.SAMPLED) !== 0;
}
