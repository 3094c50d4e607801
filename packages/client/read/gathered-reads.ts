/**
 * Combines concurrent reads of streams into shared `GET /stream-pages` requests, for `read({ stream })` and
 * `update()`.
 *
 * The first reads in a turn of the event loop are sent at once, and the later ones at the end of the turn. No
 * read waits for an earlier request. No read joins a request that was already sent, so the master confirms a
 * linearizable request after all its reads have begun.
 *
 * A shared request is only a shortcut, and is not retried. After a failure, an abort or a timeout, the caller
 * gets null and falls back to an *ordinary* read (read.ts), which retries and reports errors. If the node was
 * silent, the caller gets the `SilenceError` instead, which the ordinary read counts against its retry
 * budget.
 */
import { RefusedError, RlogError, SilenceError } from '../errors';
import { Attempt } from '../transport/attempt';
import type { CallOptions } from '../transport/call';
import { nextTurn } from '../transport/next-turn';
import { mayDifferOnRetry, TIMER_MS_MAX } from '../transport/retries';
import { whenAborted } from '../transport/shared-aborts';
import type { ResponseHeaders } from '../transport/transport';
import type { Iteration } from './abandon';
import type { ReadRouter } from './read-router';
import { type PageParams, PagesRequest, type StreamPage, type StreamStart } from './stream-pages';

/**
 * If a shared request is unanswered after this time, each of its callers also sends a request of its own, and
 * takes the first answer. Like any hedged request, these wait until a probe has shown that a node would
 * answer promptly (transport/evidence.ts), so the check repeats at this interval. They are not sent once the
 * shared response has begun, because they would only download its entries twice.
 */
const HEDGE_INTERVAL_MS = 1_000;
/**
 * A shared request gives up on a silent node this long before its retry budget (`retryMs`) is spent. By
 * default, a read of `update()` has a timeout of `retryMs` too. If that timeout came first, the caller would
 * get null instead of the `SilenceError`, and its ordinary read would begin with a full budget.
 */
const RETRY_BUDGET_MARGIN_MS = 100;
/** The statuses with which a proxy that allows only known routes, or only short URLs, refuses the request. */
const NO_ROUTE = [403, 404, 405, 414];
/**
 * Reads share no request for this long after a shared request was slow, or after a proxy has refused the
 * route. Sharing then resumes, because the cause may have ended.
 */
const SHARING_PAUSE_MS = 10_000;

export interface Pages {
  readonly headers: ResponseHeaders;
  /**
   * One page for each stream that the caller has asked for, in order. If not all streams fit into one
   * request, the list ends early, but it has at least one member. For a null page, the caller must read the
   * stream by itself.
   */
  readonly pages: readonly (StreamPage | null)[];
}

export type Gathered = Pages | SilenceError | null;

/** A read that waits for its pages. */
interface Caller {
  readonly starts: readonly StreamStart[];
  /** If no other caller shares its request, this caller gets null and makes an ordinary read. */
  readonly prefersOrdinary: boolean;
  /** The requests that include this caller. There are two after a hedge. */
  readonly sharing: Shared[];
  /**
   * Resolves the caller's promise, and withdraws the caller from its requests. Only the first call has an
   * effect.
   */
  readonly tell: (pages: Gathered) => void;
}

interface Shared {
  readonly request: PagesRequest;
  /** The callers that still wait, each with the position of its first stream in the request. */
  readonly callers: Map<Caller, number>;
  /** The request's attempt. It is null before the request is sent, and once its pages have arrived. */
  attempt: Attempt | null;
}

export class GatheredReads {
  private readonly unsent: Shared[] = [];
  /** The newest unsent request for each set of parameters. Further callers may join it. */
  private readonly open = new Map<string, Shared>();
  /**
   * Resolves at the end of this turn of the event loop. It is null until reads have been sent in this turn.
   */
  private turnEnd: Promise<void> | null = null;
  /** Until this `performance.now()`, every caller gets null, because the route was refused. */
  private noRouteUntil = 0;
  /** Until this `performance.now()`, callers do not share requests, because a shared request was slow. */
  private aloneUntil = 0;

  constructor(private readonly router: ReadRouter) {}

  /** Reads the streams at one commit. Never rejects. */
  read(starts: readonly StreamStart[], params: PageParams, call: CallOptions): Promise<Gathered> {
    return this.gather({ starts, prefersOrdinary: false }, params, call);
  }

  /**
   * Reads the first page of one stream. A caller that would be alone in its request usually gets null
   * instead, because an ordinary read needs only one request, however long the stream is.
   * @param iteration ends the wait with null if the application closes the read's iterator
   */
  readStream(start: StreamStart, params: PageParams, call: CallOptions, iteration: Iteration): Promise<Gathered> {
    return this.gather({ starts: [start], prefersOrdinary: true }, params, call, iteration);
  }

  private gather(
    { starts, prefersOrdinary }: Pick<Caller, 'starts' | 'prefersOrdinary'>,
    params: PageParams,
    call: CallOptions,
    iteration?: Iteration,
  ): Promise<Gathered> {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = call;
    // `roomFor` counts the leading streams that have valid names and fit into one request.
    const count = new PagesRequest(params).roomFor(starts);
    if (count === 0 || signal?.aborted || performance.now() < this.noRouteUntil) return Promise.resolve(null);
    return new Promise((resolve) => {
      let isTold = false;
      const tell: Caller['tell'] = (pages) => {
        isTold = true;
        resolve(pages);
        clearTimeout(timer);
        unwatch?.();
        for (const { callers, attempt } of caller.sharing.splice(0)) {
          callers.delete(caller);
          if (callers.size === 0) attempt?.abort();
        }
      };
      const caller: Caller = { starts: starts.slice(0, count), prefersOrdinary, sharing: [], tell };
      const timer = timeoutMs < TIMER_MS_MAX ? setTimeout(tell, timeoutMs, null) : undefined;
      const unwatch = signal && whenAborted(signal, () => tell(null));
      const enter = (given: PageParams): void => {
        if (!isTold) join(this.sharedFor(caller, given), caller);
      };
      // The application's token function is called here and not when the request is sent, because its result
      // may depend on the caller's context. `token` is null if the client has no such function.
      const token = this.router.nodes.currentToken();
      if (token === null) enter(params);
      else
        token.then(
          (current) => enter({ ...params, token: current }),
          () => tell(null),
        );
      iteration?.watch(() => tell(null));
    });
  }

  private sharedFor({ starts }: Caller, params: PageParams): Shared {
    const key = `${params.source} ${params.at} ${params.timeoutMs} ${params.token}`;
    const last = this.open.get(key);
    if (last?.request.roomFor(starts) === starts.length) return last;
    const shared = newShared(params);
    const isFlushScheduled = this.unsent.length > 0;
    this.unsent.push(shared);
    if (!isFlushScheduled) void Promise.resolve(this.turnEnd).then(() => this.flush());
    if (performance.now() >= this.aloneUntil) this.open.set(key, shared);
    return shared;
  }

  /**
   * Sends the unsent requests, and makes later reads wait for the end of this turn. A browser cannot wait for
   * that, so there `nextTurn` returns null and every flush runs in a microtask.
   */
  private flush(): void {
    this.turnEnd ??=
      nextTurn()?.then(() => {
        this.turnEnd = null;
      }) ?? null;
    this.open.clear();
    for (const shared of this.unsent.splice(0)) {
      const [first] = shared.callers.keys();
      // A lone caller that has already fetched a bearer token keeps the shared request, because an ordinary
      // read would call the application's token function again.
      const isOrdinary =
        shared.callers.size === 1 && first?.prefersOrdinary && shared.request.params.token === undefined;
      if (first === undefined || isOrdinary) tellAll(shared, null);
      else void this.send(shared);
    }
  }

  private async send(shared: Shared): Promise<void> {
    const { nodes } = this.router;
    const { request, callers } = shared;
    const retries = nodes.newRetries();
    // The 0 is the number of earlier attempts that were abandoned. `spentAt` says when to give up on a silent
    // node.
    const attempt = new Attempt(0, { spentAt: (silentSince) => retries.spentAt(silentSince) - RETRY_BUDGET_MARGIN_MS });
    shared.attempt = attempt;
    let hasBegun = false;
    const hedge = (): void => {
      // The transport hedges the shared request too, and sets `isHedged` when it sends a copy, usually after
      // a prompt probe. The callers' own requests wait for that evidence.
      const awaitsEvidence = !hasBegun && !attempt.isHedged;
      if (awaitsEvidence) return;
      clearInterval(timer);
      this.hedge(shared, hasBegun);
    };
    const timer = callers.size > 1 ? setInterval(hedge, HEDGE_INTERVAL_MS) : undefined;
    try {
      const exchange = this.router.route((spec, attempt) => nodes.exchange(spec, attempt), request.params.timeoutMs);
      const reply = await exchange(request.spec, attempt);
      hasBegun = true;
      const pages = request.pagesIn(await reply.json());
      shared.attempt = null;
      // Callers need `Rlog-Commit`, the commit at which the pages were read. A proxy may have dropped it.
      tellAll(shared, reply.headers.has('Rlog-Commit') ? { headers: reply.headers, pages } : null);
    } catch (error) {
      // `not-permitted` is a node's own 403 for a caller that lacks a right, and does not mean a missing
      // route. A transient failure is recorded against the node, so that the callers' ordinary reads try
      // another node.
      if (error instanceof RefusedError && NO_ROUTE.includes(error.status) && error.kind !== 'not-permitted')
        this.noRouteUntil = performance.now() + SHARING_PAUSE_MS;
      else if (callers.size > 0 && error instanceof RlogError && mayDifferOnRetry(error)) nodes.recordFailure(attempt);
      if (error instanceof SilenceError) for (const { tell } of callers.keys()) tell(error);
      tellAll(shared, null);
    } finally {
      clearInterval(timer);
    }
  }

  /**
   * Pauses sharing after a slow request. Unless the response has begun, it also sends one request for each
   * caller.
   */
  private hedge({ request, callers }: Shared, hasBegun: boolean): void {
    this.aloneUntil = performance.now() + SHARING_PAUSE_MS;
    if (hasBegun) return;
    for (const caller of callers.keys()) void this.send(join(newShared(request.params), caller));
  }
}

function newShared(params: PageParams): Shared {
  return { request: new PagesRequest(params), callers: new Map(), attempt: null };
}

function join(shared: Shared, caller: Caller): Shared {
  shared.callers.set(caller, shared.request.starts.length);
  caller.sharing.push(shared);
  for (const start of caller.starts) shared.request.add(start);
  return shared;
}

function tellAll({ callers }: Shared, all: Pages | null): void {
  for (const [{ starts, tell }, at] of callers)
    tell(all && { headers: all.headers, pages: all.pages.slice(at, at + starts.length) });
}
