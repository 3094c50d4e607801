/**
 * Gathers concurrent stream reads into shared requests. The first reads of a turn of the event loop leave
 * at once, and the later ones at its end. No read waits for an earlier request.
 *
 * A shared request makes one attempt and decides nothing. After any failure, and on a signal or a deadline,
 * the caller gets null and reads the ordinary way (read.ts), which has the retries and the errors.
 */
import { RefusedError, RlogError } from '../errors';
import { Attempt } from '../transport/attempt';
import type { CallOptions } from '../transport/call';
import { nextTurn } from '../transport/next-turn';
import { isPassing } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import type { ResponseHeaders } from '../transport/transport';
import type { Iteration } from './abandon';
import type { ReadRouter } from './read-router';
import { PagesRequest, type PageTerms, type StreamPage, type StreamStart } from './stream-pages';

/** After so long the readers of a request go alone, so that whatever delays one delays the others no more. */
const SHARED_MS_MAX = 1_000;
/** The statuses of an earlier release, or of a proxy that lists its routes. */
const NO_ROUTE = [403, 404, 405, 414];
/** An upgrade is noticed after this time. */
const NO_ROUTE_MS = 10_000;

export interface Pages {
  readonly headers: ResponseHeaders;
  /** For as many of the starts as one request takes, at least one. Null: read that stream alone. */
  readonly pages: readonly (StreamPage | null)[];
}

/** A request and the callers that still wait for it. */
interface Shared {
  readonly terms: PageTerms;
  readonly request: PagesRequest;
  readonly callers: Set<(all: Pages | null) => void>;
  attempt: Attempt | null;
}

export class GatheredReads {
  private unsent: Shared[] = [];
  /** The end of this turn, once reads have left in it. */
  private turnEnd: Promise<void> | null = null;
  private noRouteUntil = 0;

  constructor(private readonly router: ReadRouter) {}

  /** Reads the streams at one commit. Never rejects. */
  read(
    starts: readonly StreamStart[],
    terms: PageTerms,
    call: CallOptions,
    iteration?: Iteration,
  ): Promise<Pages | null> {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = call;
    const count = new PagesRequest(terms).roomFor(starts);
    if (count === 0 || signal?.aborted || performance.now() < this.noRouteUntil) return Promise.resolve(null);
    const shared = this.join(starts.slice(0, count), terms);
    const end = shared.request.starts.length;
    return new Promise((resolve) => {
      const tell = (all: Pages | null): void => {
        shared.callers.delete(tell);
        if (all === null && shared.callers.size === 0) shared.attempt?.abort();
        clearTimeout(timer);
        unwatch?.();
        resolve(all && { headers: all.headers, pages: all.pages.slice(end - count, end) });
      };
      const leave = (): void => void (shared.callers.has(tell) && tell(null));
      const timer = timeoutMs < SHARED_MS_MAX ? setTimeout(leave, timeoutMs) : undefined;
      const unwatch = signal && whenAborted(signal, leave);
      shared.callers.add(tell);
      iteration?.watch(leave);
    });
  }

  private join(starts: readonly StreamStart[], terms: PageTerms): Shared {
    if (this.unsent.length === 0) void Promise.resolve(this.turnEnd).then(() => this.flush());
    let shared = this.unsent.findLast((each) => each.terms.source === terms.source && each.terms.at === terms.at);
    if (shared === undefined || shared.request.roomFor(starts) < starts.length) {
      shared = { terms, request: new PagesRequest(terms), callers: new Set(), attempt: null };
      this.unsent.push(shared);
    }
    for (const start of starts) shared.request.add(start);
    return shared;
  }

  private flush(): void {
    this.turnEnd ??=
      nextTurn()?.then(() => {
        this.turnEnd = null;
      }) ?? null;
    for (const shared of this.unsent.splice(0)) {
      // An ordinary read serves a lone reader with one request, however long its stream is.
      if (shared.callers.size > (shared.terms.source === 'any' ? 1 : 0)) void this.send(shared);
      else tellAll(shared, null);
    }
  }

  private async send(shared: Shared): Promise<void> {
    const { router } = this;
    const { request } = shared;
    const attempt = new Attempt();
    shared.attempt = attempt;
    const timer = setTimeout(tellAll, SHARED_MS_MAX, shared, null);
    try {
      const reply = await router.routeRead((ask, hangUp) => router.nodes.exchange(ask, hangUp))(request.ask, attempt);
      const pages = request.pagesIn(await reply.json());
      tellAll(shared, reply.headers.has('Rlog-Commit') ? { headers: reply.headers, pages } : null);
    } catch (error) {
      if (error instanceof RefusedError && NO_ROUTE.includes(error.status))
        this.noRouteUntil = performance.now() + NO_ROUTE_MS;
      else if (shared.callers.size > 0 && error instanceof RlogError && isPassing(error))
        router.nodes.recordFailure(attempt);
      tellAll(shared, null);
    } finally {
      clearTimeout(timer);
    }
  }
}

function tellAll({ callers }: Shared, all: Pages | null): void {
  for (const tell of callers) tell(all);
}
