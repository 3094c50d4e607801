/**
 * Traces appends on the master: a span for each append, from the request to its answer, and one for
 * each group that is stored and each batch that is published. A batch names its requests, so that
 * the secondaries go on with the traces.
 *
 * It only watches the steps of the core, which knows nothing of it.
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
import type { Append, AppendAnswer, MasterEffect, MasterEvent } from './core/events';
import type { Publish } from './core/leadership/publish-window';
import type { MasterView } from './core/view';

interface MasterTracingOptions {
  /** Null: no SDK is registered. */
  readonly tracer: Tracer | null;
  readonly logger: Logger;
  /** Name of the entries exchange. */
  readonly exchange: string;
  readonly view: Pick<MasterView, 'epoch' | 'lastSeq'>;
}

/** An append that waits for its answer. */
interface OpenAppend {
  /** Null: no SDK is registered. */
  readonly span: Span | null;
  /** Of `span`, or else the caller's. */
  readonly context: SpanContext | null;
  /** From its event. A large append enters the log in a later step. */
  requestId?: string | undefined;
}

/** Outcomes that a client gets as a status of 500 or above. */
const FAILURES: ReadonlySet<AppendAnswer['outcome']> = new Set(['refused', 'unresolved', 'unreadable']);

export class MasterTracing implements StepObserver<MasterEvent, MasterEffect> {
  private readonly requests = new TracedRequests();
  private readonly stores: StoredGroups;
  /** By the number of the request. */
  private readonly appends = new Map<number, OpenAppend>();
  /** By the number of the batch. */
  private readonly publishes = new Map<number, Span>();
  /** Of the log, before the next step. */
  private lastSeq: number;

  constructor(private readonly options: MasterTracingOptions) {
    this.stores = new StoredGroups({ ...options, requests: this.requests, name: 'store', kind: SpanKind.INTERNAL });
    this.lastSeq = options.view.lastSeq;
  }

  /** Null, once and for all: neither an SDK nor the log at debug level wants to know. */
  static create(view: MasterTracingOptions['view'], logger: Logger, exchange: string): MasterTracing | null {
    const tracer = registeredTracer();
    return tracer === null && !logger.isLevelEnabled('debug')
      ? null
      : new MasterTracing({ tracer, logger, view, exchange });
  }

  /** Called before the core gets the append with this number. */
  begin(request: number, client: Pick<WaitingClient, 'traceHeaders' | 'spanAttributes'>): void {
    const caller = parseTraceHeaders(client.traceHeaders ?? {});
    const options = { kind: SpanKind.SERVER, attributes: client.spanAttributes?.() ?? {} };
    const span = this.options.tracer?.startSpan('append', options, parentOf(caller)) ?? null;
    this.appends.set(request, { span, context: span?.spanContext() ?? caller });
  }

  /** The headers of a batch with these records; undefined: none. */
  headersOf(records: readonly LogRecord[]): Readonly<Record<string, string>> | undefined {
    return headersOf(this.requests.endingIn(records));
  }

  observe(event: MasterEvent, effects: readonly MasterEffect[]): void {
    const { lastSeq } = this.options.view;
    const open = event.type === 'append' || event.type === 'loaded' ? this.appends.get(event.request) : undefined;
    if (event.type === 'append' && open !== undefined) open.requestId = event.requestId;
    if (event.type === 'append' && lastSeq > this.lastSeq) this.noteAppended(event, lastSeq);
    if (event.type === 'loaded' && lastSeq > this.lastSeq)
      this.noteAppended({ request: event.request, requestId: open?.requestId }, lastSeq);
    this.lastSeq = lastSeq;
    this.noteEnd(event);
    for (const effect of effects) this.noteBeginning(effect);
  }

  private noteAppended({ request, requestId: named }: Pick<Append, 'request' | 'requestId'>, last: number): void {
    const requestId = named ?? null;
    const { epoch } = this.options.view.epoch;
    const append = this.appends.get(request);
    append?.span?.setAttribute('rlog.epoch', epoch);
    const span = append?.context ?? null;
    if (requestId === null && span === null) return;
    this.requests.add({ epoch, first: this.lastSeq + 1, last, requestId, span });
  }

  private noteEnd(event: MasterEvent): void {
    if (event.type === 'stored' || event.type === 'storeFailed') this.stores.end({ isStored: event.type === 'stored' });
    else if (event.type === 'confirmed' || event.type === 'unconfirmed') this.endPublish(event);
    else if (event.type === 'giveUp' && event.why === 'gone') this.endAppend(event.request, null);
  }

  private noteBeginning(effect: MasterEffect): void {
    if (effect.do === 'store') this.stores.begin(effect);
    else if (effect.do === 'publish') this.beginPublish(effect.publish);
    else if (effect.do === 'answer') this.endAppend(effect.request, effect.answer);
  }

  /** @param answer null: the client has left */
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

  private endPublish({ type, publish }: Extract<MasterEvent, { type: 'confirmed' | 'unconfirmed' }>): void {
    const span = this.publishes.get(publish);
    this.publishes.delete(publish);
    if (type === 'unconfirmed') span?.setStatus({ code: SpanStatusCode.ERROR });
    span?.end();
  }
}

/** The span of an instrumentation that serves the request already, or else the caller's. */
function parentOf(caller: SpanContext | null) {
  const active = context.active();
  return caller === null || trace.getSpan(active) !== undefined ? active : trace.setSpanContext(active, caller);
}
