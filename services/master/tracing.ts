/**
 * Traces appends on the master with OpenTelemetry. Each append gets a span from its request to its answer.
 * Further spans cover the write of a group and the publishing of a batch. The headers of a batch name its
 * requests, so that the secondaries can continue their traces.
 *
 * This class only observes the steps of the core. The core knows nothing about tracing.
 */
import { context, type Span, type SpanContext, SpanKind, SpanStatusCode, type Tracer, trace } from '@opentelemetry/api';
import type { Logger } from 'pino';
import type { WaitingClient } from '#http/wait-signal';
import type { StepObserver } from '#node/driver';
import { headersOf } from '#node/tracing/headers';
import { messagingAttributes } from '#node/tracing/messaging';
import { TracedRequests } from '#node/tracing/requests';
import { registeredTracer, startGroupSpan } from '#node/tracing/spans';
import { StoredGroups } from '#node/tracing/stored-groups';
import { parseTraceHeaders } from '#node/tracing/traceparent';
import type { LogRecord } from '#protocol/record';
import {
  type Append,
  type AppendAnswer,
  isPublishOutcome,
  type MasterEffect,
  type MasterEvent,
  type PublishOutcome,
} from './core/events';
import type { Publish } from './core/leadership/publish-window';
import type { MasterView } from './core/view';

interface MasterTracingOptions {
  /** The tracer, or null if no OpenTelemetry SDK is registered. */
  readonly tracer: Tracer | null;
  readonly logger: Logger;
  /** The name of the entries exchange. */
  readonly exchange: string;
  readonly view: Pick<MasterView, 'epoch' | 'lastSeq'>;
}

/** An append that waits for its answer. */
interface OpenAppend {
  /** The append's span, or null if no SDK is registered. */
  readonly span: Span | null;
  /** The context of `span`. Without a span it is the caller's context, or null if the caller sent none. */
  readonly context: SpanContext | null;
  /**
   * The request id from the `append` event. It is kept because a large append enters the log in a later step,
   * whose event has no request id.
   */
  requestId?: string | undefined;
}

/** The outcomes that mark an append's span as an error. Most of them reach the client as a 5xx status. */
const FAILURES: ReadonlySet<AppendAnswer['outcome']> = new Set(['refused', 'unresolved', 'unreadable']);

export class MasterTracing implements StepObserver<MasterEvent, MasterEffect> {
  private readonly requests = new TracedRequests();
  private readonly stores: StoredGroups;
  /** The appends that wait for their answer, by request number. */
  private readonly appends = new Map<number, OpenAppend>();
  /** The spans of the batches that wait for the broker's confirm, by batch id. */
  private readonly publishes = new Map<number, Span>();
  /** The log's last seq after the previous step. Any entries above it were appended in the current step. */
  private lastSeq: number;

  constructor(private readonly options: MasterTracingOptions) {
    this.stores = new StoredGroups({ ...options, requests: this.requests, name: 'store', kind: SpanKind.INTERNAL });
    this.lastSeq = options.view.lastSeq;
  }

  /**
   * Returns null if no SDK is registered and the logger is not at debug level. That is checked only here, so
   * a later change has no effect. Without an SDK, the instance still follows the requests, so that log lines
   * can name them.
   */
  static create(view: MasterTracingOptions['view'], logger: Logger, exchange: string): MasterTracing | null {
    const tracer = registeredTracer();
    return tracer === null && !logger.isLevelEnabled('debug')
      ? null
      : new MasterTracing({ tracer, logger, view, exchange });
  }

  /**
   * Starts the span of an append. It must be called before the core gets the append with this request number.
   */
  begin(request: number, client: Pick<WaitingClient, 'traceHeaders' | 'spanAttributes'>): void {
    const caller = parseTraceHeaders(client.traceHeaders ?? {});
    const options = { kind: SpanKind.SERVER, attributes: client.spanAttributes?.() ?? {} };
    const span = this.options.tracer?.startSpan('append', options, parentOf(caller)) ?? null;
    this.appends.set(request, { span, context: span?.spanContext() ?? caller });
  }

  /** Returns the AMQP headers for a batch with these records, or undefined if it needs none. */
  headersOf(records: readonly LogRecord[]): Readonly<Record<string, string>> | undefined {
    return headersOf(this.requests.endingIn(records));
  }

  observe(event: MasterEvent, effects: readonly MasterEffect[]): void {
    const { lastSeq } = this.options.view;
    // An append enters the log either in the step of its `append` event, or in a later step. In the second
    // case the core has paused the append, and a `loaded` event with the same request number resumes it.
    const open = event.type === 'append' || event.type === 'loaded' ? this.appends.get(event.request) : undefined;
    if (event.type === 'append' && open !== undefined) open.requestId = event.requestId;
    if (event.type === 'append' && lastSeq > this.lastSeq) this.noteAppended(event, lastSeq);
    if (event.type === 'loaded' && lastSeq > this.lastSeq)
      this.noteAppended({ request: event.request, requestId: open?.requestId }, lastSeq);
    this.lastSeq = lastSeq;
    this.endSpans(event);
    for (const effect of effects) this.beginSpans(effect);
  }

  private noteAppended({ request, requestId: givenId }: Pick<Append, 'request' | 'requestId'>, last: number): void {
    const requestId = givenId ?? null;
    const { epoch } = this.options.view.epoch;
    const append = this.appends.get(request);
    append?.span?.setAttribute('rlog.epoch', epoch);
    const span = append?.context ?? null;
    if (requestId === null && span === null) return;
    this.requests.add({ epoch, first: this.lastSeq + 1, last, requestId, span });
  }

  private endSpans(event: MasterEvent): void {
    if (event.type === 'stored' || event.type === 'storeFailed') this.stores.end({ isStored: event.type === 'stored' });
    else if (isPublishOutcome(event)) this.endPublish(event);
    else if (event.type === 'giveUp' && event.why === 'gone') this.endAppend(event.request, null);
  }

  private beginSpans(effect: MasterEffect): void {
    if (effect.do === 'store') this.stores.begin(effect);
    else if (effect.do === 'publish') this.beginPublish(effect.publish);
    else if (effect.do === 'answer') this.endAppend(effect.request, effect.answer);
  }

  /** Ends the span of an append. `answer` is null if the client has disconnected. */
  private endAppend(request: number, answer: AppendAnswer | null): void {
    const span = this.appends.get(request)?.span;
    this.appends.delete(request);
    span?.setAttribute('rlog.outcome', answer?.outcome ?? 'client-left');
    if (answer !== null && 'first' in answer) span?.setAttribute('rlog.seq', answer.seq);
    if (answer !== null && 'acks' in answer) span?.setAttribute('rlog.w', answer.w);
    if (answer !== null && FAILURES.has(answer.outcome)) span?.setStatus({ code: SpanStatusCode.ERROR });
    span?.end();
  }

  private beginPublish({ id, records }: Publish): void {
    const { tracer, exchange } = this.options;
    if (tracer === null) return;
    const attributes = { ...messagingAttributes('send', exchange), 'rlog.records': records.length };
    const work = { name: 'publish', kind: SpanKind.PRODUCER, attributes };
    const span = startGroupSpan(tracer, work, this.requests.endingIn(records));
    if (span !== null) this.publishes.set(id, span);
  }

  private endPublish({ type, publish }: PublishOutcome): void {
    const span = this.publishes.get(publish);
    this.publishes.delete(publish);
    if (type !== 'confirmed') span?.setStatus({ code: SpanStatusCode.ERROR });
    span?.end();
  }
}

/**
 * Returns the parent context for an append's span. If an instrumentation has already started a span for the
 * request, that span is the parent. Otherwise the caller's span is.
 */
function parentOf(caller: SpanContext | null) {
  const active = context.active();
  return caller === null || trace.getSpan(active) !== undefined ? active : trace.setSpanContext(active, caller);
}
