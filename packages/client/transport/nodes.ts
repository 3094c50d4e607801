/**
 * Sends requests to the nodes of a log: to one that answers, and what only the master does to the
 * master. cluster.ts picks the node, and one that is not the master redirects (307). `exchange` is one
 * attempt, and `stream` repeats attempts by the rules of call.ts.
 */

import { isOutdatedNode, isRefusal, lostError, RlogError, TimeoutError, UnreachableError } from '../errors';
import { urlOf } from './address';
import { type Ask, effectOf, mayWait, queryOf, withTimeout } from './ask';
import { Attempt } from './attempt';
import { builtin } from './builtin';
import { Call, type CallKind, type CallOptions } from './call';
import { Cluster, DOUBT_MS, type NodeState, type Subject, stateIn } from './cluster';
import { LastWrite } from './last-write';
import { Liveness, type Mobility } from './liveness';
import { Prober } from './prober';
import { Reply } from './reply';
import { isPassing, pause, Retries } from './retries';
import { type TokenSource, tokenFrom, withCurrentToken } from './token';
import type { ResponseHeaders, Transport, TransportRequest, TransportResponse } from './transport';

const REDIRECTS_MAX = 5;
/** A read without entries, for its headers. */
const EMPTY_READ = { path: '/messages', query: { from: Number.MAX_SAFE_INTEGER } };

interface NodesOptions {
  /** Without a slash at the end. */
  readonly urls: readonly string[];
  readonly token: string | TokenSource | null;
  readonly retryMs: number;
  readonly fetch: Transport;
}

/** One attempt, as `Nodes.exchange` makes it. */
export type Exchange = (ask: Ask, hangUp: Attempt) => Promise<Reply>;

export interface RequestOptions extends CallOptions {
  /** Replaces `Nodes.exchange` for the attempts of this call. */
  readonly exchange?: Exchange;
  /**
   * The node waits for something, so each attempt gets the remaining time as `timeoutMs`. Without a
   * deadline the call ends at the node's own limit (`bounded`), or asks again (`unbounded`).
   */
  readonly wait?: 'bounded' | 'unbounded' | undefined;
  /** Interrupts the call when its caller abandons the iterator. */
  readonly iteration?: { watch(interrupt: ((error: RlogError) => void) | null): void } | undefined;
}

export class Nodes {
  readonly lastWrite: LastWrite = new LastWrite();
  readonly cluster: Cluster;
  readonly prober: Prober;
  private readonly liveness: Liveness;
  /** Of the names of requests. Null in a browser, where a header needs the consent of every release. */
  private readonly prefix =
    builtin('timers') === undefined || ('location' in globalThis && 'origin' in globalThis)
      ? null
      : Math.random().toString(36).slice(2);
  private requests = 0;

  constructor(private readonly options: NodesOptions) {
    this.cluster = new Cluster(options.urls);
    this.prober = new Prober(this.cluster, (...probe) => this.probe(...probe));
    this.liveness = new Liveness(
      this.cluster,
      this.prober,
      (base) => (names, isFresh, signal) =>
        this.askLife(base, { headers: { 'Rlog-Roll-Call': names }, isFresh, signal }),
    );
  }

  newCall(kind: CallKind, options: CallOptions): Call {
    return new Call(kind, options, new Retries(this.options.retryMs, this.options.urls.length));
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
  async reconnect(base: string, withinMs: number): Promise<NodeState | null> {
    const signal = AbortSignal.timeout(Math.ceil(withinMs));
    return this.askLife(base, { isFresh: true, signal }).then(stateIn, () => null);
  }

  /** Resolves with the JSON body of a 2xx answer. @throws RlogError */
  async json<Value>(ask: Ask, options: RequestOptions): Promise<Value> {
    async function* body(reply: Reply): AsyncGenerator<Value, void> {
      yield await reply.json<Value>();
    }
    for await (const value of this.stream(() => ask, body, options)) return value;
    throw new Error('a JSON body has one value');
  }

  /**
   * Yields what `read` makes of a 2xx answer. When the request or `read` fails with a transient error,
   * `nextAsk` is called for another attempt, and may resume after the last item. Each item renews the
   * retry budget, as does an idle tail or a wait that a node has served. The deadline applies until the first item.
   * @throws RlogError
   */
  async *stream<Item>(
    nextAsk: () => Ask,
    read: (reply: Reply) => AsyncIterable<Item>,
    options: RequestOptions,
  ): AsyncGenerator<Item, void> {
    let ask = nextAsk();
    const effect = effectOf(ask);
    const call = this.newCall({ effect, isTimedByNode: options.wait !== undefined }, options);
    let outdated = 0;
    let interruption: RlogError | undefined;
    const throwIfInterrupted = (): void => {
      if (interruption !== undefined) throw interruption;
    };
    // One for each attempt and the pause before it. In Node 20 a signal costs as much as parsing five entries.
    let hangUp = new Attempt();
    const interrupt = (error: RlogError): void => {
      interruption ??= error;
      hangUp.abort(error);
    };
    call.watch(interrupt);
    options.iteration?.watch(interrupt);
    try {
      for (let isRetry = false; ; ask = nextAsk(), isRetry = true) {
        let isSent = false;
        let tailingSince: number | null = null;
        try {
          throwIfInterrupted();
          // It can be sent only once, so not to a node that hangs.
          if (effect === 'once') {
            const probed = await this.exchange({ path: '/livez', isForMaster: true }, hangUp);
            await probed.discard();
            // The probe passes over a master without a quorum, which may be the only node left.
            if (isRetry) ask = { ...ask, base: probed.base };
          }
          call.sent();
          isSent = true;
          const timed = options.wait === undefined ? ask : withTimeout(ask, call.leftMs);
          const reply = await (options.exchange?.(timed, hangUp) ?? this.exchange(timed, hangUp));
          if (ask.headers?.Accept === 'text/event-stream') tailingSince = performance.now();
          for await (const item of read(reply)) {
            throwIfInterrupted();
            call.liftDeadline();
            call.retries.reset();
            yield item;
          }
          return;
        } catch (thrown) {
          hangUp.abort();
          if (interruption !== undefined) throw call.errorFor(interruption);
          if (!(thrown instanceof RlogError)) throw thrown;
          const error = isSent ? thrown : thrown.withStored(false);
          call.returned(error);
          if (tailingSince !== null) call.retries.recordServed(tailingSince);
          outdated += Number(isOutdatedNode(error));
          const triesNext = isOutdatedNode(error) && !ask.isForMaster && outdated < this.options.urls.length;
          if (isPassing(error) || triesNext) this.recordFailure(hangUp);
          const pauseMs = triesNext || isWaitCutShort(error, call, options) ? 0 : call.pauseAfter(error);
          if (pauseMs === null) throw call.errorFor(error);
          hangUp = new Attempt();
          await pause(pauseMs, hangUp.signal);
        }
      }
    } finally {
      call.end();
      options.iteration?.watch(null);
    }
  }

  /**
   * One attempt, redirects followed. Resolves with a 2xx answer.
   * @param hangUp ends the attempt; it is also aborted here when the node stops answering probes
   * @throws RlogError
   */
  exchange(ask: Ask, hangUp: Attempt): Promise<Reply> {
    const { token, retryMs } = this.options;
    if (typeof token !== 'function' || ask.headers?.Authorization !== undefined) return this.attempt(ask, hangUp);
    const send = (current: string): Promise<Reply> =>
      this.attempt({ ...ask, headers: { ...ask.headers, Authorization: `Bearer ${current}` } }, hangUp);
    return withCurrentToken(token, send, { retryMs, signal: hangUp.signal });
  }

  private async attempt(ask: Ask, hangUp: Attempt): Promise<Reply> {
    const { base, response } = await this.follow({ ...ask, path: ask.path + queryOf(ask) }, hangUp);
    // It may have been replaced without knowing, so the next call looks for the master anew.
    if (ask.isForMaster && response.headers.has('Rlog-Stale')) this.recordFailure(hangUp);
    // A read that has begun is served whole by its node.
    const mobility = ask.isForMaster ? mobilityOf(ask) : null;
    const sent = { name: hangUp.name, bytes: 0 };
    const reply = new Reply(base, response, (onLost) => this.liveness.watch(base, onLost, mobility, sent));
    const isExpected = response.ok || response.status === ask.expectedStatus;
    // A proxy's sign-in page comes with 200.
    if (!isExpected || response.headers.get('Content-Type')?.startsWith('text/html')) {
      const refusal = await reply.refusal();
      hangUp.isShed = response.status === 429 || isRefusal(refusal, 'overloaded');
      throw refusal;
    }
    checkFilters(ask, reply);
    return reply;
  }

  private async follow(ask: Ask, hangUp: Attempt): Promise<{ base: string; response: TransportResponse }> {
    const askedAt = performance.now();
    let base = ask.base ?? this.cluster.pick(ask.isForMaster ? 'master' : 'any', askedAt);
    hangUp.route = [];
    for (let hops = 0; hops <= REDIRECTS_MAX; hops += 1) {
      hangUp.route.push(base);
      let response = await this.fetchFrom(base, ask, 'manual', hangUp);
      let next = baseOf(response.headers.get('Location'), ask.path);
      // A browser hides where a redirection leads until it has followed it, without the token.
      const isHidden = response.type === 'opaqueredirect';
      if (isHidden) {
        response = await this.fetchFrom(base, ask, 'follow', hangUp);
        next = baseOf(response.url, ask.path);
      }
      const isRedirected = isHidden || response.status === 307;
      if (!isRedirected) this.record(base, response, askedAt);
      if (!isRedirected || next === null || this.wouldLeak(base, next)) return { base, response };
      this.cluster.recordMaster(next, askedAt);
      base = next;
      if (isHidden && response.status !== 401) return { base, response };
      await new Reply(base, response).discard();
    }
    // Behind a load balancer, or during a failover, a later attempt does arrive.
    throw new UnreachableError(`${base} did not lead to the master within ${REDIRECTS_MAX} redirects`, false);
  }

  private async probe(base: string, subject: Subject, hangUp: Attempt): Promise<unknown> {
    if (subject === 'positions') return (await this.exchange({ ...EMPTY_READ, base }, hangUp)).json();
    return this.askLife(base, { signal: hangUp.signal });
  }

  private async askLife(base: string, request: TransportRequest): Promise<ResponseHeaders> {
    // Browsers refuse `fetch` as a method of another object.
    const { fetch } = this.options;
    const askedAt = performance.now();
    const { headers, body } = await fetch(`${base}/livez`, request);
    this.cluster.record(base, stateIn(headers), askedAt);
    await body?.cancel();
    return headers;
  }

  /** The headers of a forwarded answer are the master's. Only a listed address is known to be reachable. */
  private record(base: string, { headers, ok }: TransportResponse, askedAt: number): void {
    const { cluster } = this;
    const master = headers.get('Rlog-Master')?.replace(/\/+$/, '');
    if (master !== undefined && cluster.urls.includes(master)) cluster.recordMaster(master, askedAt);
    else if (master === undefined && ok && headers.has('Rlog-Epoch')) cluster.record(base, stateIn(headers), askedAt);
  }

  /** No token goes from an encrypted connection to one that is not. */
  private wouldLeak(from: string, to: string): boolean {
    return this.options.token !== null && from.startsWith('https:') && !to.startsWith('https:');
  }

  private async fetchFrom(
    base: string,
    ask: Ask,
    redirect: 'manual' | 'follow',
    hangUp: Attempt,
  ): Promise<TransportResponse> {
    const { method = 'GET', path, body = null } = ask;
    const { token, fetch } = this.options;
    const { signal } = hangUp;
    const headers: Record<string, string> = {
      ...ask.headers,
      ...(typeof token === 'string' && { Authorization: `Bearer ${token}` }),
    };
    this.requests += 1;
    if (this.prefix !== null) headers['Rlog-Call'] = hangUp.name = `${this.prefix}.${this.requests}`;
    const sent = { name: hangUp.name, bytes: body?.length ?? 0 };
    const unwatch = this.liveness.watch(base, (error) => hangUp.abort(error), mobilityOf(ask), sent);
    const sentAt = signal.aborted ? null : performance.now();
    try {
      return await fetch(`${base}${path}`, {
        method,
        headers,
        redirect,
        body,
        signal,
        isFresh: this.cluster.takeSuspicion(base),
      });
    } catch (error) {
      // A lost attempt is recorded by its call, and a probe by the prober.
      if (sentAt !== null && signal.aborted && !(signal.reason instanceof UnreachableError) && ask.base === undefined)
        this.liveness.recordUnanswered(base, !mayWait(ask) && performance.now() - sentAt >= DOUBT_MS);
      throw signal.reason instanceof RlogError ? signal.reason : lostError(base, error);
    } finally {
      unwatch();
    }
  }
}

/** Some gateways keep only one value of a repeated parameter. Releases up to 0.5.0 do not count them. */
function checkFilters({ query }: Ask, { base, headers }: Reply): void {
  if (query?.type === undefined && query?.header === undefined) return;
  const [sent, applied] = [[query.type ?? [], query.header ?? []].flat().length, headers.get('Rlog-Filters')];
  if (applied !== null && Number(applied) !== sent)
    throw new RlogError(
      `${base} received ${applied} of ${sent} types and headers: a proxy must pass on repeated parameters`,
      false,
    );
}

function mobilityOf(ask: Ask): Mobility {
  if (ask.base !== undefined || effectOf(ask) === 'once') return null;
  return ask.isForMaster ? 'master' : 'current';
}

/** The node's own limit (MAX_WAIT_MS) ended a wait for which the caller has more time. */
function isWaitCutShort(error: RlogError, call: Call, { wait }: RequestOptions): boolean {
  if (!(error instanceof TimeoutError) || wait === undefined) return false;
  return Number.isFinite(call.leftMs) ? call.hasTimeAfter(0) : wait === 'unbounded';
}

/** The address of the node in a URL that ends with `path`; null when it does not. */
function baseOf(url: string | null, path: string): string | null {
  const base = url?.endsWith(path) ? url.slice(0, -path.length) : '';
  // The URL of a sign-in page can end with the path too, in its query.
  return /^https?:[^?#]*$/.test(base) ? urlOf(base) : null;
}
