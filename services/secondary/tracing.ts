/**
 * Records an `apply` span for the entries that a secondary stores. The headers of each batch name the
 * requests that appended its entries, and the span ends when those entries are durable here. An entry is not
 * traced if the master no longer knows its request.
 */
import { SpanKind } from '@opentelemetry/api';
import type { Logger } from 'pino';
import type { StepObserver } from '#node/driver';
import { requestsIn } from '#node/tracing/headers';
import { messagingAttributes } from '#node/tracing/messaging';
import { TracedRequests } from '#node/tracing/requests';
import { registeredTracer } from '#node/tracing/spans';
import { StoredGroups } from '#node/tracing/stored-groups';
import type { SecondaryEffect, SecondaryEvent } from './core/events';

export class SecondaryTracing implements StepObserver<SecondaryEvent, SecondaryEffect> {
  private readonly requests = new TracedRequests();
  private readonly stores: StoredGroups;

  constructor(options: Pick<ConstructorParameters<typeof StoredGroups>[0], 'tracer' | 'logger'>, exchange: string) {
    const spans = { name: 'apply', kind: SpanKind.CONSUMER, attributes: messagingAttributes('process', exchange) };
    this.stores = new StoredGroups({ ...options, requests: this.requests, ...spans });
  }

  /**
   * Returns null if no OpenTelemetry SDK is registered and debug logging is off. This is decided once, when
   * the secondary is created.
   */
  static create(logger: Logger, exchange: string): SecondaryTracing | null {
    const tracer = registeredTracer();
    return tracer === null && !logger.isLevelEnabled('debug')
      ? null
      : new SecondaryTracing({ tracer, logger }, exchange);
  }

  /**
   * Notes the requests that the AMQP headers of a batch name. It is called just before the batch is
   * delivered.
   */
  arrive(headers: unknown): void {
    for (const request of requestsIn(headers)) this.requests.add(request);
  }

  observe(event: SecondaryEvent, effects: readonly SecondaryEffect[]): void {
    if (event.type === 'stored' || event.type === 'storeFailed') this.stores.end({ isStored: event.type === 'stored' });
    for (const effect of effects) if (effect.do === 'store') this.stores.begin(effect);
  }
}
