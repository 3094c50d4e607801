/**
 * Sends requests to the nodes of a log: to one that answers, and what only the master does to the
 * master. cluster.ts picks the node, and one that is not the master redirects (307). `exchange` is one
 * attempt, and `stream` repeats attempts by the rules of call.ts.
 */

import {
  isOutdatedNode,
  isRefusal,
  lostError,
  MovedError,
  RlogError,
  type SilenceError,
  TimeoutError,
  UnreachableError,
} from '../errors';
import { urlOf } from './address';
import { Attempt } from './attempt';
import { Call, type CallKind, type CallOptions } from './call';
import { Clock } from './clock';
import { Cluster, type NodeState, RESPONSE_TIME_FACTOR, SUSPECT_AFTER_MS_MIN, type Subject, stateIn } from './cluster';
import { checkFilters } from './filter-count';
import { type CopyAnswer, GRACE_MS, Hedge, refusedCopy, type Sender, waitLimitsOf } from './hedge';
import { LastWrite } from './last-write';
import { Liveness } from './liveness';
import type { Contact } from './outages';
import { type Connection, PROMPT_RESPONSE_MS_MAX, Prober } from './prober';
import { Reply, type Watch } from './reply';
import { effectOf, mayWait, queryOf, type RequestSpec, withTimeout } from './request-spec';
import { isNodeSpecific, pause, Retries, type TokenFacts } from './retries';
import { reauthorizing, type TokenSource, tokenFrom } from './token';
import type { ResponseHeaders, Transport, TransportRequest, TransportResponse } from './transport';
import { UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

const REDIRECTS_MAX = 5;
/** A read without entries, for its headers. */
const EMPTY_READ = { path: '/messages', query: { from: Number.MAX_SAFE_INTEGER } };
/** Before the first copy of a write, which costs more than that of a read. */
const WRITE_SILENCE_MS_MAX = 1_000;

interface NodesOptions {
  /** Without a slash at the end. */
  readonly urls: readonly string[];
  readonly token: string | TokenSource | null;
  readonly retryMs: number;
  readonly fetch: Transport;
}

/** One attempt, as `Nodes.exchange` makes it. */
export type Exchange = (spec: RequestSpec, attempt: Attempt) => Promise<Reply>;

export interface RequestOptions extends CallOptions {
  /** Replaces `Nodes.exchange` for the attempts of this call. */
  readonly exchange?: Exchange;
  /**
   * The node waits for something, so each attempt gets the remaining time as `timeoutMs`. Without a
   * deadline the call ends at the node's own limit (`bounded`), or asks again (`unbounded`).
   */
  readonly wait?: 'bounded' | 'unbounded' | undefined;
  /** Has ended a request that this call shared with others. It counts as the call's first failure. */
  readonly silence?: SilenceError | undefined;
  /** Interrupts the call when its caller abandons the iterator. */
  readonly iteration?: { watch(interrupt: ((error: RlogError) => void) | null): void } | undefined;
}

export class Nodes {
  readonly lastWrite: LastWrite = new LastWrite();
  /** Every time in `cluster` and `liveness` is a reading of this clock. */
  readonly clock: Clock = new Clock();
  readonly cluster: Cluster;
  readonly liveness: Liveness;
  private readonly token: TokenFacts | null;
  /** Moving averages of the response time, so a slow link or busy cluster gets no copy of each request. */
  private readonly usualMs = { prompt: 0, waiting: 0 };

  constructor(private readonly options: NodesOptions) {
    this.cluster = new Cluster(options.urls);
    const prober = new Prober(this.cluster, (...probe) => this.probe(...probe), this.clock);
    this.liveness = new Liveness(this.cluster, prober, this.clock);
    this.token = options.token === null ? null : { mayRotate: typeof options.token === 'function', wasAccepted: false };
  }

  newCall(kind: CallKind, options: CallOptions): Call {
    return new Call(kind, options, this.newRetries());
  }

  newRetries(): Retries {
    return new Retries(this.options.retryMs, this.options.urls.length, this.token, this.clock);
  }

  /** Resolves with `event`. Rejects with an `RlogError` when the deadline passes or the signal aborts. */
  async wait(event: Promise<unknown>, options: CallOptions): Promise<void> {
    const call = this.newCall({ effect: 'read', isTimedByNode: false }, options);
    try {
      await Promise.race([event, new Promise((_, reject) => call.watch(reject))]);
    } finally {
      call.end();
    }
  }

  /** The attempt has failed for a cause that may pass, so the next one goes to another node. */
  recordFailure({ route, isShed }: Attempt): void {
    for (const url of route) this.cluster.recordFailure(url, isShed);
  }

  /** The caller's token, if a function gives it; otherwise null. Rejects with an `RlogError`. */
  currentToken(): Promise<string> | null {
    const { token } = this.options;
    return typeof token === 'function' ? tokenFrom(token, new AbortController().signal) : null;
  }

  /** The state of the node behind a new connection, which the next request reuses; null: no answer in time. */
  async reconnect(baseUrl: string, withinMs: number): Promise<NodeState | null> {
    const signal = AbortSignal.timeout(Math.ceil(withinMs));
    return this.getLivez(baseUrl, { isFresh: true, signal }).then(stateIn, () => null);
  }

  /** Resolves with the JSON body of a 2xx answer. @throws RlogError */
  async json<Value>(spec: RequestSpec, options: RequestOptions): Promise<Value> {
    async function* body(reply: Reply): AsyncGenerator<Value, void> {
      yield await reply.json<Value>();
    }
    for await (const value of this.stream(() => spec, body, options)) return value;
    throw new Error('a JSON body has one value');
  }

  /**
   * Yields what `read` makes of a 2xx answer. When the request or `read` fails with a transient error,
   * `nextSpec` is called for another attempt, and may resume after the last item. Each item renews the
   * retry budget, as does an idle tail or a wait that a node has served. The deadline applies until the first item.
   * @throws RlogError
   */
  async *stream<Item>(
    nextSpec: () => RequestSpec,
    read: (reply: Reply, contact: Contact | undefined) => AsyncIterable<Item>,
    options: RequestOptions,
  ): AsyncGenerator<Item, void> {
    let spec = nextSpec();
    const effect = effectOf(spec);
    const call = this.newCall({ effect, isTimedByNode: options.wait !== undefined }, options);
    let outdatedNodes = 0;
    let moves = 0;
    let interruption: RlogError | undefined;
    const throwIfInterrupted = (): void => {
      if (interruption !== undefined) throw interruption;
    };
    // One for each attempt and the pause before it. In Node 20 a signal costs as much as parsing five entries.
    const retries = effect === 'once' ? null : call.retries;
    let attempt = new Attempt(0, retries);
    const interrupt = (error: RlogError): void => {
      interruption ??= error;
      attempt.abort(error);
    };
    call.watch(interrupt);
    options.iteration?.watch(interrupt);
    try {
      if (options.silence !== undefined && !call.retries.takeOver(options.silence))
        throw call.errorFor(options.silence);
      for (let isRetry = false; ; spec = nextSpec(), isRetry = true) {
        let isSent = false;
        let tailingSince: number | null = null;
        try {
          throwIfInterrupted();
          // It can be sent only once, so not to a node that hangs.
          if (effect === 'once') {
            const probed = await this.exchange({ path: '/livez', isForMaster: true }, attempt);
            await probed.discard();
            // The probe passes over a master without a quorum, which may be the only node left.
            if (isRetry) spec = { ...spec, baseUrl: probed.baseUrl };
          }
          call.sent(attempt);
          isSent = true;
          const timed = options.wait === undefined ? spec : withTimeout(spec, call.leftMs);
          const reply = await (options.exchange?.(timed, attempt) ?? this.exchange(timed, attempt));
          if (spec.headers?.Accept === 'text/event-stream') tailingSince = this.clock.now();
          call.contact?.recordAnswer();
          for await (const item of read(reply, call.contact)) {
            throwIfInterrupted();
            call.liftDeadline();
            call.retries.reset();
            moves = 0;
            yield item;
          }
          return;
        } catch (thrown) {
          attempt.abort();
          if (interruption !== undefined) throw call.errorFor(interruption);
          if (!(thrown instanceof RlogError)) throw thrown;
          const error = isSent ? thrown : thrown.withStored(false);
          call.returned(error);
          if (effect === 'idempotent' && attempt.isHedged) call.hedged();
          if (tailingSince !== null) call.retries.recordServed(tailingSince);
          outdatedNodes += Number(isOutdatedNode(error));
          const triesNext = isOutdatedNode(error) && !spec.isForMaster && outdatedNodes < this.options.urls.length;
          if (isNodeSpecific(error) || triesNext) this.recordFailure(attempt);
          const pauseMs = triesNext || isWaitCutShort(error, call, options) ? 0 : call.pauseAfter(error);
          if (pauseMs === null) throw call.errorFor(error);
          // A tail that has outlived its tolerated silence got keep-alives, which are progress too.
          const gotKeepAlives =
            tailingSince !== null && this.clock.now() - tailingSince > 2 * UNRESPONSIVE_AFTER_MS * 2 ** moves;
          if (gotKeepAlives) moves = 0;
          else moves += Number(error instanceof MovedError);
          attempt = new Attempt(moves, retries);
          await pause(pauseMs, attempt.signal, this.clock);
        }
      }
    } finally {
      call.end();
      options.iteration?.watch(null);
    }
  }

  /** One attempt, hedged unless it may be sent only once. Resolves with a 2xx answer. @throws RlogError */
  exchange(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    return this.hedged(spec, attempt, {
      mayCopy: () => effectOf(spec) !== 'once',
      send: (each, original) => this.send(each, original),
      copy: (...copy) => this.copy(...copy),
    });
  }

  /** One attempt under the failover policy. @throws RlogError */
  async hedged<Result>(given: RequestSpec, attempt: Attempt, plain: Sender<Result>): Promise<Result> {
    const { cluster, usualMs } = this;
    const spec = this.token?.mayRotate ? await this.authorized(given, attempt) : given;
    const sender = spec === given ? plain : reauthorizing(plain, (copy) => this.authorized(given, copy));
    const kind = mayWait(spec) ? 'waiting' : 'prompt';
    const wasAborted = attempt.signal.aborted;
    const leastMs = effectOf(spec) === 'read' ? PROMPT_RESPONSE_MS_MAX : WRITE_SILENCE_MS_MAX;
    const silenceMsMax = Math.max(leastMs, RESPONSE_TIME_FACTOR * usualMs[kind]) * 2 ** attempt.moves;
    const hedge = new Hedge({ spec, attempt, sender }, needsOf(spec), silenceMsMax, this.clock);
    const sentAt = hedge.since;
    const unwatch = this.liveness.watch(hedge);
    try {
      const result = await hedge.result;
      // Its node had no reason to be silent, so the search for a current node need not wait for it.
      if (hedge.hasCopyWon && kind === 'prompt') cluster.record(hedge.baseUrl, null, sentAt);
      if (hedge.hasCopyWon) cluster.recordCopyWon(attempt.route.at(-1) ?? '');
      else usualMs[kind] += (Math.min(this.clock.now() - sentAt, WRITE_SILENCE_MS_MAX) - usualMs[kind]) / 8;
      return result;
    } catch (error) {
      const now = this.clock.now();
      const wasAbandoned = attempt.signal.aborted && !wasAborted;
      if (wasAbandoned && spec.baseUrl === undefined)
        cluster.recordUnanswered(hedge.baseUrl, now, kind === 'prompt' && now - sentAt >= SUSPECT_AFTER_MS_MIN);
      throw error;
    } finally {
      unwatch();
    }
  }

  private async authorized(spec: RequestSpec, { signal }: Attempt): Promise<RequestSpec> {
    const { token } = this.options;
    if (typeof token !== 'function' || spec.headers?.Authorization !== undefined) return spec;
    return { ...spec, headers: { ...spec.headers, Authorization: `Bearer ${await tokenFrom(token, signal)}` } };
  }

  /**
   * A refusal or a stale answer may be true of that node alone. It counts only at the original's address,
   * where probes cannot tell whether the original is lost.
   */
  private async copy(spec: RequestSpec, copy: Attempt): Promise<CopyAnswer<Reply> | null> {
    // No other node can vouch for this one's life.
    if (spec.path === '/livez' && !spec.isFresh) return null;
    try {
      const reply = await this.send(spec, copy);
      if (!reply.headers.has('Rlog-Stale')) return { graceMs: GRACE_MS.none, take: () => reply };
      return spec.isFresh ? { graceMs: GRACE_MS.short, take: () => reply } : null;
    } catch (error) {
      return spec.isFresh ? refusedCopy(error) : null;
    }
  }

  /** One request, redirects followed. Resolves with a 2xx answer. @throws RlogError */
  async send(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    const { baseUrl, response } = await this.follow({ ...spec, path: spec.path + queryOf(spec) }, attempt);
    // It may have been replaced without knowing, so the next call looks for the master anew.
    if (spec.isForMaster && response.headers.has('Rlog-Stale')) this.recordFailure(attempt);
    const watch: Watch = (end) => {
      const since = this.clock.now();
      attempt.heardAt = since;
      // Answers with entries can be resumed. Those of 0.3.0, whose idle tails are silent, lack the header.
      const remedy = effectOf(spec) === 'read' && response.headers.has('Rlog-First') ? 'resume' : null;
      const silenceMsMax = remedy === null ? WRITE_SILENCE_MS_MAX : UNRESPONSIVE_AFTER_MS * 2 ** attempt.moves;
      const needs = effectOf(spec) === 'read' && spec.baseUrl === undefined ? 'any' : null;
      return this.liveness.watch({
        baseUrl,
        since,
        needs,
        remedy,
        silenceMsMax,
        attempt: waitLimitsOf(spec, attempt),
        end,
      });
    };
    const reply = new Reply(baseUrl, response, watch, this.clock);
    const isExpected = response.ok || response.status === spec.expectedStatus;
    // A proxy's sign-in page comes with 200.
    if (!isExpected || response.headers.get('Content-Type')?.startsWith('text/html')) {
      const refusal = await reply.refusal();
      attempt.isShed = response.status === 429 || isRefusal(refusal, 'overloaded');
      throw refusal;
    }
    checkFilters(spec, reply);
    return reply;
  }

  private async follow(spec: RequestSpec, attempt: Attempt): Promise<{ baseUrl: string; response: TransportResponse }> {
    const askedAt = this.clock.now();
    let baseUrl = spec.baseUrl ?? this.cluster.pick(spec.isForMaster ? 'master' : 'any', askedAt);
    attempt.route = [];
    for (let hops = 0; hops <= REDIRECTS_MAX; hops += 1) {
      attempt.route.push(baseUrl);
      attempt.heardAt = this.clock.now();
      let response = await this.fetchFrom(baseUrl, spec, 'manual', attempt);
      let next = baseUrlOf(response.headers.get('Location'), spec.path);
      // A browser hides where a redirection leads until it has followed it, without the token.
      const isHidden = response.type === 'opaqueredirect';
      if (isHidden) {
        response = await this.fetchFrom(baseUrl, spec, 'follow', attempt);
        next = baseUrlOf(response.url, spec.path);
      }
      const isRedirected = isHidden || response.status === 307;
      if (this.token !== null && response.status < 400) this.token.wasAccepted ||= spec.path !== '/livez';
      if (!isRedirected) this.record(baseUrl, spec, response, askedAt);
      if (!isRedirected || next === null || this.wouldLeak(baseUrl, next)) return { baseUrl, response };
      this.cluster.recordMaster(next, askedAt);
      baseUrl = next;
      if (isHidden && response.status !== 401) return { baseUrl, response };
      await new Reply(baseUrl, response).discard();
    }
    // Behind a load balancer, or during a failover, a later attempt does arrive.
    throw new UnreachableError(`${baseUrl} did not lead to the master within ${REDIRECTS_MAX} redirects`, false);
  }

  private async probe(baseUrl: string, subject: Subject, attempt: Attempt, connection: Connection): Promise<unknown> {
    if (subject === 'positions')
      return (await this.send(await this.authorized({ ...EMPTY_READ, baseUrl }, attempt), attempt)).json();
    return this.getLivez(baseUrl, { signal: attempt.signal, ...connection });
  }

  private async getLivez(baseUrl: string, request: TransportRequest): Promise<ResponseHeaders> {
    // Browsers refuse `fetch` as a method of another object.
    const { fetch } = this.options;
    const askedAt = this.clock.now();
    const { status, headers, body } = await fetch(`${baseUrl}/livez`, request);
    const { cluster } = this;
    const now = this.clock.now();
    const state = stateIn(headers);
    // With 5xx, a proxy answers for a node that it cannot reach.
    const isAnswered = status < 500;
    if (isAnswered) {
      cluster.recordDelay(baseUrl, now, now - askedAt);
      cluster.record(baseUrl, state, askedAt);
      cluster.recordTiming(baseUrl, state.role, { askedAt, answeredAt: now });
    }
    await body?.cancel();
    if (!isAnswered) throw new UnreachableError(`${baseUrl} has answered a probe with ${status}`, false);
    return headers;
  }

  /** The headers of a forwarded answer are the master's. */
  private record(baseUrl: string, { method }: RequestSpec, { headers, ok }: TransportResponse, askedAt: number): void {
    const { cluster } = this;
    const now = this.clock.now();
    cluster.recordDelay(baseUrl, now, now - askedAt);
    const master = headers.get('Rlog-Master')?.replace(/\/+$/, '');
    if (master !== undefined || (ok && method === 'POST')) cluster.recordRole(baseUrl, master ? 'secondary' : 'master');
    if (master !== undefined) cluster.recordForwarded(master, askedAt);
    else if (ok && headers.has('Rlog-Epoch')) cluster.record(baseUrl, stateIn(headers), askedAt);
  }

  /** No token goes from an encrypted connection to one that is not. */
  private wouldLeak(from: string, to: string): boolean {
    return this.options.token !== null && from.startsWith('https:') && !to.startsWith('https:');
  }

  private async fetchFrom(
    baseUrl: string,
    spec: RequestSpec,
    redirect: 'manual' | 'follow',
    attempt: Attempt,
  ): Promise<TransportResponse> {
    const { method = 'GET', path, body = null } = spec;
    const { token, fetch } = this.options;
    const { signal } = attempt;
    const headers: Record<string, string> = {
      ...spec.headers,
      ...(typeof token === 'string' && { Authorization: `Bearer ${token}` }),
    };
    try {
      return await fetch(`${baseUrl}${path}`, {
        method,
        headers,
        redirect,
        body,
        signal,
        isFresh: this.cluster.takeFreshConnectionFlag(baseUrl) || spec.isFresh === true,
      });
    } catch (error) {
      if (!signal.aborted) this.cluster.recordUnproven(baseUrl);
      throw signal.reason instanceof RlogError ? signal.reason : lostError(baseUrl, error);
    }
  }
}

function needsOf(spec: RequestSpec): Waiting['needs'] {
  if (spec.baseUrl !== undefined || effectOf(spec) === 'once') return null;
  return spec.isForMaster ? 'master' : 'any';
}

/** The node's own limit (MAX_WAIT_MS) ended a wait for which the caller has more time. */
function isWaitCutShort(error: RlogError, call: Call, { wait }: RequestOptions): boolean {
  if (!(error instanceof TimeoutError) || wait === undefined) return false;
  return Number.isFinite(call.leftMs) ? call.hasTimeAfter(0) : wait === 'unbounded';
}

/** The address of the node in a URL that ends with `path`; null when it does not. */
function baseUrlOf(url: string | null, path: string): string | null {
  const baseUrl = url?.endsWith(path) ? url.slice(0, -path.length) : '';
  // The URL of a sign-in page can end with the path too, in its query.
  return /^https?:[^?#]*$/.test(baseUrl) ? urlOf(baseUrl) : null;
}
