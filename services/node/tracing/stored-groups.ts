/**
 * Traces the writes to a node's store. Each group (the records of one sync) gets a span if one of its
 * requests is sampled, and each request gets a log line once its entries are durable. The store completes
 * groups in order, so a queue matches each result to its group.
 */
import { type Attributes, type Span, type SpanKind, SpanStatusCode, type Tracer } from '@opentelemetry/api';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { Group } from '#protocol/log/group-commit';
import type { TracedRequest, TracedRequests } from './requests';
import { startGroupSpan } from './spans';

interface StoredGroupsOptions {
  /** The tracer, or null if no SDK is registered. */
  readonly tracer: Tracer | null;
  readonly logger: Logger;
  readonly requests: TracedRequests;
  /** The name of the spans. */
  readonly name: string;
  readonly kind: SpanKind;
  readonly attributes?: Attributes;
}

interface Write {
  readonly span: Span | null;
  readonly requests: readonly TracedRequest[];
}

export class StoredGroups {
  private readonly writes: Write[] = [];

  constructor(private readonly options: StoredGroupsOptions) {}

  /** Called when a group is handed to the store. */
  begin({ records }: Pick<Group, 'records'>): void {
    const { tracer, name, kind, attributes } = this.options;
    const requests = this.options.requests.endingIn(records);
    const work = { name, kind, attributes: { ...attributes, 'rlog.records': records.length } };
    this.writes.push({ requests, span: tracer === null ? null : startGroupSpan(tracer, work, requests) });
  }

  /** Called when the write of the oldest group has succeeded or failed. */
  end({ isStored }: { readonly isStored: boolean }): void {
    const write = this.writes.shift();
    if (!isStored) write?.span?.setStatus({ code: SpanStatusCode.ERROR });
    write?.span?.end();
    if (isStored) for (const request of write?.requests ?? []) this.log(request);
  }

  private log({ epoch, first, last, requestId, span }: TracedRequest): void {
    const traced = span === null ? {} : { traceId: span.traceId };
    logEvent(this.options.logger, 'debug', 'entries.stored', { requestId, epoch, first, seq: last, ...traced });
  }
}
