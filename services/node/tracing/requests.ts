/**
 * Remembers which entries each recent request has appended, so that spans and log lines about a batch or a
 * write can name the requests. A request belongs to the batch or write that contains its last entry, because
 * all of its entries have arrived by then.
 */
import type { SpanContext } from '@opentelemetry/api';
import type { LogRecord } from '#protocol/record';

/** The entries of one request, which have consecutive seqs. */
export interface TracedRequest {
  readonly epoch: number;
  /** The seq of the request's first entry. */
  readonly first: number;
  /** The seq of the request's last entry. */
  readonly last: number;
  /** The request's `X-Request-Id`, or null if it has none. */
  readonly requestId: string | null;
  /** The span of the append, or else the caller's span, or null if there is neither. */
  readonly span: SpanContext | null;
}

/**
 * The limit on remembered requests, which take about 2 MB. Far fewer requests than that wait at a master for
 * their entries to be sent in a batch. If a member fetches the entries of an older request, that request's
 * trace ends at the master.
 */
const REQUESTS_MAX = 10_000;

export class TracedRequests {
  private readonly byLast = new Map<number, TracedRequest>();

  constructor(private readonly requestsMax = REQUESTS_MAX) {}

  /** Remembers a request, and forgets the oldest one if the limit is exceeded. */
  add(request: TracedRequest): void {
    // A `Map` keeps a replaced key in its old place. Deleting the key first makes this request the newest.
    this.byLast.delete(request.last);
    this.byLast.set(request.last, request);
    const [oldest] = this.byLast.keys();
    if (this.byLast.size > this.requestsMax && oldest !== undefined) this.byLast.delete(oldest);
  }

  /** Returns the requests whose last entry is among these records. */
  endingIn(records: readonly LogRecord[]): readonly TracedRequest[] {
    return records.flatMap(({ seq, epoch, control }) => {
      const request = control === null ? this.byLast.get(seq) : undefined;
      // After a truncation, the same seq names another entry, which is of a later epoch.
      return request?.epoch === epoch ? [request] : [];
    });
  }
}
