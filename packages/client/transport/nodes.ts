/**
 * Sends the client's HTTP requests to the nodes of a log. `Nodes` is the entry point of this folder, and this
 * comment is the folder's map.
 *
 * A request passes through these steps:
 *
 * 1. `stream` or `json` runs a *call*, which is one operation of the user. The call has a deadline (call.ts),
 *    and makes *attempts* (attempt.ts) until one succeeds or its retry budget is spent (retries.ts). Appends
 *    have a retry loop of their own in append/appender.ts, and enter at the next step.
 * 2. `hedged` runs one attempt. It sends the *original* request, and may later send a *copy* beside it. The
 *    first final answer wins (hedge.ts).
 * 3. `send` has cluster.ts pick an address, and follows redirects (307) to the master. The bytes travel by
 *    node:http or `fetch` (choice.ts), and the caller reads the body from a `Reply` (reply.ts).
 * 4. While a request waits for bytes, liveness.ts repeatedly asks failover.ts what to do: send probes
 *    (probe-pace.ts, prober.ts), send a copy (evidence.ts), move the request, or fail it. The answers to
 *    probes and requests update the table in cluster.ts.
 *
 * The folder uses these terms:
 *
 * - An *address* is a base URL. It may lead to one node, or to a load balancer in front of several nodes. A
 *   *listed* address is one of the client's `urls`.
 * - A *probe* is a cheap request for the state of a node: `GET /livez` or an empty read.
 * - A request is *silent* while it receives no bytes, and *overdue* once it has been silent long enough to
 *   cause probes. An address is silent from the time of a probe until a node answers there (silence.ts).
 * - A node is *stale* if it says in `Rlog-Stale` that it may lack committed entries. Otherwise it is
 *   *current*.
 * - A node is *suspect* if it is silent, slow or stale, so that a request should look for another
 *   (waiting.ts).
 * - A request is *pinned* if it must stay at its address, because it names its node or must not be sent
 *   twice.
 * - A request *moves* when the client ends its attempt with a `MovedError`. The next attempt starts at once,
 *   and costs no retry.
 * - *Evidence* is a prompt answer to a probe, which shows that a copy would be served sooner than the
 *   original. A *blind* copy is sent without evidence.
 * - A *search* probes several nodes to find the best one for a read (`Search` in cluster.ts).
 *
 * All times are in milliseconds. Except for a caller's deadline, they are readings of a clock that stops
 * while the application is paused (clock.ts). docs/limits.md lists the usual delays that result. Two rarer
 * faults cost more:
 *
 * - If the master hangs behind a TCP balancer without health checks, a call takes up to 8 s longer.
 * - If the network drops the connections without a reset, an append takes up to 6 s longer. It can take 20 s
 *   if the client can probe only secondaries while other calls wait for `w=all`.
 */

import {
  isRefusal,
  lostError,
  MovedError,
  RlogError,
  type SilenceError,
  TimeoutError,
  UnreachableError,
} from '../errors';
import { redirectTargetOf, urlOf } from './address';
import { Attempt } from './attempt';
import { Call, type CallKind, type CallOptions, type ReadGuards } from './call';
import { Clock } from './clock';
import { Cluster, type NodeState, RESPONSE_TIME_FACTOR, SUSPECT_AFTER_MS_MIN, type Subject, stateIn } from './cluster';
import { checkFilters } from './filter-count';
import { type CopyAnswer, GRACE_MS, Hedge, refusedCopy, type Sender, waitLimitsOf } from './hedge';
import { Liveness } from './liveness';
import type { Contact } from './outages';
import { type Connection, PROMPT_RESPONSE_MS_MAX, Prober } from './prober';
import { Reply, type Watch } from './reply';
import { effectOf, isServedBySecondaries, mayWait, queryOf, type RequestSpec, withTimeout } from './request-spec';
import { mayDifferOnRetry, pause, Retries, type TokenFacts } from './retries';
import { reauthorizing, type TokenSource, tokenFrom } from './token';
import type { ResponseHeaders, Transport, TransportRequest, TransportResponse } from './transport';
import { UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

const REDIRECTS_MAX = 5;
/**
 * A read that returns no entries. It serves as the probe for a node's head and commit, which `/livez` omits.
 */
const EMPTY_READ = { path: '/messages', query: { from: Number.MAX_SAFE_INTEGER } };
/**
 * The tolerated silence of a write, after which it may get its first copy. Slow responses and moves extend
 * it. A read tolerates less, because its copy costs less.
 */
const WRITE_SILENCE_MS_MAX = 1_000;
/** The weight of the newest response time in the moving averages `usualMs`. */
const SAMPLE_WEIGHT = 1 / 8;
/**
 * After a node has redirected a linearizable read, such reads go straight to the master for this long. A
 * lagging secondary would hold each of them for a second.
 */
const REDIRECTED_READS_MS = 10_000;

interface NodesOptions {
  /** The listed addresses, without a trailing slash. */
  readonly urls: readonly string[];
  readonly token: string | TokenSource | null;
  readonly retryMs: number;
  readonly fetch: Transport;
}

/**
 * Makes one attempt. The read path wraps `Nodes.exchange` in such functions, for example to avoid stale
 * nodes.
 */
export type Exchange = (spec: RequestSpec, attempt: Attempt) => Promise<Reply>;

export interface RequestOptions extends CallOptions, ReadGuards {
  /** Replaces `Nodes.exchange` for the attempts of this call. */
  readonly exchange?: Exchange;
  /**
   * This option is set if the node may hold the request until something happens. Each attempt then passes the
   * remaining time to the node as `timeoutMs`. If the call has no deadline and the node's own time limit
   * passes, a `bounded` call fails and an `unbounded` call asks again.
   */
  readonly wait?: 'bounded' | 'unbounded' | undefined;
  /**
   * This option is set if the call first took part in a request that several calls shared
   * (read/gathered-reads.ts), and that request failed at a silent node. The error counts as the call's first
   * failure.
   */
  readonly silence?: SilenceError | undefined;
  /** Interrupts the call when its caller abandons the iterator. */
  readonly iteration?: { watch(interrupt: ((error: RlogError) => void) | null): void } | undefined;
}

export class Nodes {
  /** Every time in `cluster` and `liveness` is a reading of this clock. */
  readonly clock: Clock = new Clock();
  readonly cluster: Cluster;
  readonly liveness: Liveness;
  /** Null means that the client has no token. */
  private readonly token: TokenFacts | null;
  /**
   * Moving averages of the response time, for requests that a node answers at once and for requests that may
   * wait (`mayWait`). They delay the first copy, so that a slow link or a busy cluster does not get a copy of
   * every request.
   */
  private readonly usualMs = { prompt: 0, waiting: 0 };
  /** The time at which a node last redirected a read that a secondary could have served. */
  private readRedirectedAt = Number.NEGATIVE_INFINITY;
  /**
   * The log that a redirect has named for each unlisted address. Every request there names that log, because
   * the address may lead to another log from where this client runs. There is one entry for each master's
   * address.
   */
  private readonly expectedLogs = new Map<string, string | undefined>();

  constructor(private readonly options: NodesOptions) {
    this.cluster = new Cluster(options.urls);
    const prober = new Prober(this.cluster, (...probe) => this.probe(...probe), this.clock);
    this.liveness = new Liveness(this.cluster, prober, this.clock);
    this.token = options.token === null ? null : { mayRotate: typeof options.token === 'function', wasAccepted: false };
  }

  newCall(kind: CallKind, options: CallOptions): Call {
    return new Call(kind, options, this.newRetries());
  }

  /**
   * How long a linearizable read of the application waits for its response: the retry budget, but no less
   * than a healthy node may stay silent.
   */
  get confirmMs(): number {
    return Math.max(this.options.retryMs, UNRESPONSIVE_AFTER_MS);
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

  /**
   * Records a transient failure at every address of the attempt's route, so that the next attempt goes
   * elsewhere.
   */
  recordFailure({ route, isShed }: Attempt): void {
    for (const url of route) this.cluster.recordFailure(url, isShed);
  }

  get hasTokenFunction(): boolean {
    return this.token?.mayRotate === true;
  }

  /**
   * Calls the token function, or returns null if the client has none. The promise rejects with an
   * `RlogError`.
   */
  currentToken(): Promise<string> | null {
    const { token } = this.options;
    return typeof token === 'function' ? tokenFrom(token) : null;
  }

  /**
   * Opens a new connection to an address, for which a load balancer may pick another node. Resolves with the
   * state of that node, or with null if the probe fails or times out. The next request reuses the connection.
   */
  async reconnect(baseUrl: string, withinMs: number): Promise<NodeState | null> {
    const signal = AbortSignal.timeout(Math.ceil(withinMs));
    return this.getLivez(baseUrl, { isFresh: true, signal }).then(stateIn, () => null);
  }

  /**
   * Runs a call, and resolves with the JSON body of its 2xx answer.
   * @throws RlogError
   */
  async json<Value>(spec: RequestSpec, options: RequestOptions): Promise<Value> {
    async function* body(reply: Reply): AsyncGenerator<Value, void> {
      yield await reply.json<Value>();
    }
    for await (const value of this.stream(() => spec, body, options)) return value;
    throw new Error('a JSON body has one value');
  }

  /**
   * Runs a call, and yields the items that `read` parses from its 2xx answer. If the request or `read` fails
   * with a transient error, `nextSpec` provides the request for the next attempt, which may resume after the
   * last item.
   *
   * The deadline applies only until the first item. Each item renews the retry budget, and so does a tail or
   * a wait that a node has kept open for a while.
   * @throws RlogError
   */
  async *stream<Item>(
    nextSpec: () => RequestSpec,
    read: (reply: Reply, contact: Contact | undefined) => AsyncIterable<Item>,
    options: RequestOptions,
  ): AsyncGenerator<Item, void> {
    let spec = nextSpec();
    // The effect is `read`, `idempotent` (a write that may be sent twice) or `once` (a write that must not).
    const effect = effectOf(spec);
    const call = this.newCall({ effect, isTimedByNode: options.wait !== undefined }, options);
    let moves = 0;
    let interruption: RlogError | undefined;
    const throwIfInterrupted = (): void => {
      if (interruption !== undefined) throw interruption;
    };
    // A request that must not be sent twice does not wait out the retry budget at a silent address.
    const retries = effect === 'once' ? null : call.retries;
    // One `Attempt` covers both a request and the pause before it, because signals are expensive.
    let attempt = new Attempt(0, retries);
    const interrupt = (error: RlogError): void => {
      interruption ??= error;
      attempt.abort(error);
    };
    call.watch(interrupt);
    options.iteration?.watch(interrupt);
    try {
      // `takeOver` charges the retry budget with the time that the call has already waited in a shared
      // request. It returns false if the budget is spent.
      if (options.silence !== undefined && !call.retries.takeOver(options.silence))
        throw call.errorFor(options.silence);
      for (let isRetry = false; ; spec = nextSpec(), isRetry = true) {
        let isSent = false;
        let tailingSince: number | null = null;
        try {
          throwIfInterrupted();
          // This request cannot be repeated, so it must not go to a frozen node. A `/livez` request, which
          // can move, first finds a node that responds.
          if (effect === 'once') {
            const probed = await this.exchange({ path: '/livez', isForMaster: true }, attempt);
            await probed.discard();
            // If the node that has answered is a stale master, `send` has moved it to the end of the
            // addresses to try. The request then goes to another node. The other nodes may all be down, so a
            // retry is pinned to the node that has answered.
            if (isRetry) spec = { ...spec, baseUrl: probed.baseUrl };
          }
          call.sent(attempt);
          isSent = true;
          const timed = options.wait === undefined ? spec : withTimeout(spec, call.leftMs);
          const reply = await (options.exchange?.(timed, attempt) ?? this.exchange(timed, attempt));
          if (spec.headers?.Accept === 'text/event-stream') tailingSince = this.clock.now();
          // `contact` tells a consumer or a subscription whether its calls reach the log (outages.ts).
          call.contact?.recordAnswer();
          call.responded();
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
          // If the request itself was not sent, for example because `/livez` failed, it has stored nothing.
          const error = isSent ? thrown : thrown.withStored(false);
          call.returned(error);
          // A copy was sent, and may have been stored whatever the original's error says.
          if (effect === 'idempotent' && attempt.isHedged) call.hedged();
          // This renews the retry budget if the tail has stayed open for long enough.
          if (tailingSince !== null) call.retries.recordServed(tailingSince);
          if (mayDifferOnRetry(error)) this.recordFailure(attempt);
          const pauseMs = isWaitCutShort(error, call, options) ? 0 : call.pauseAfter(error);
          if (pauseMs === null) throw call.errorFor(error);
          const toleratedSilenceMs = UNRESPONSIVE_AFTER_MS * 2 ** moves;
          // A tail that has stayed open for twice its tolerated silence must have received keep-alives. Those
          // count as progress, as items do.
          const gotKeepAlives = tailingSince !== null && this.clock.now() - tailingSince > 2 * toleratedSilenceMs;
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

  /**
   * Makes one attempt, and resolves with a 2xx answer. The request is hedged unless it must not be sent
   * twice.
   * @throws RlogError
   */
  exchange(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    return this.hedged(spec, attempt, {
      mayCopy: () => effectOf(spec) !== 'once',
      send: (each, original) => this.send(each, original),
      copy: (...copy) => this.copy(...copy),
    });
  }

  /**
   * Makes one attempt under the failover policy, which may copy, move or fail the request while it waits.
   * @param givenSender sends the original and its copies
   * @throws RlogError
   */
  async hedged<Result>(given: RequestSpec, attempt: Attempt, givenSender: Sender<Result>): Promise<Result> {
    const { cluster, usualMs } = this;
    const spec = this.hasTokenFunction ? await this.authorized(given, attempt) : given;
    const sender = spec === given ? givenSender : reauthorizing(givenSender, (copy) => this.authorized(given, copy));
    const kind = mayWait(spec) ? 'waiting' : 'prompt';
    const wasAborted = attempt.signal.aborted;
    const silenceFloorMs = effectOf(spec) === 'read' ? PROMPT_RESPONSE_MS_MAX : WRITE_SILENCE_MS_MAX;
    const silenceMsMax = Math.max(silenceFloorMs, RESPONSE_TIME_FACTOR * usualMs[kind]) * 2 ** attempt.moves;
    const hedge = new Hedge({ spec, attempt, sender }, needsOf(spec), silenceMsMax, this.clock);
    const sentAt = hedge.since;
    const unwatch = this.liveness.watch(hedge);
    try {
      const result = await hedge.result;
      // A healthy node would have answered the original at once, so its silence is recorded as a failed
      // probe. A later search for a current node then does not wait for that node.
      if (hedge.hasCopyWon && kind === 'prompt') cluster.record(hedge.baseUrl, null, sentAt);
      // Later requests start at the address that has answered the copy.
      if (hedge.hasCopyWon) cluster.recordCopyWon(attempt.route.at(-1) ?? '');
      else {
        const sampleMs = Math.min(this.clock.now() - sentAt, WRITE_SILENCE_MS_MAX);
        usualMs[kind] += (sampleMs - usualMs[kind]) * SAMPLE_WEIGHT;
      }
      return result;
    } catch (error) {
      const now = this.clock.now();
      const wasAbandoned = attempt.signal.aborted && !wasAborted;
      const wasOverdue = kind === 'prompt' && now - sentAt >= SUSPECT_AFTER_MS_MIN;
      // If the caller has given up an overdue request, that counts as a failure of its address, so that the
      // next call starts elsewhere.
      if (wasAbandoned && spec.baseUrl === undefined) cluster.recordUnanswered(hedge.baseUrl, now, wasOverdue);
      throw error;
    } finally {
      unwatch();
    }
  }

  /** Adds the token function's current token to a request that has no `Authorization` header yet. */
  private async authorized(spec: RequestSpec, { signal }: Attempt): Promise<RequestSpec> {
    const { token } = this.options;
    if (typeof token !== 'function' || spec.headers?.Authorization !== undefined) return spec;
    return { ...spec, headers: { ...spec.headers, Authorization: `Bearer ${await tokenFrom(token, signal)}` } };
  }

  /**
   * Sends a copy, and resolves with its final answer or with null.
   *
   * A refusal or a stale answer may be true of the answering node alone, so it is normally dropped. The
   * exception is a copy to the original's own address (`isFresh`). Probes cannot tell whether the original is
   * lost there, so the copy's answer can win after a grace period.
   */
  private async copy(spec: RequestSpec, copy: Attempt): Promise<CopyAnswer<Reply> | null> {
    // `stream` sends `/livez` to test one node. An answer from another address would not show that this node
    // is alive.
    if (spec.path === '/livez' && !spec.isFresh) return null;
    try {
      const reply = await this.send(spec, copy);
      if (!reply.headers.has('Rlog-Stale')) return { graceMs: GRACE_MS.none, take: () => reply };
      return spec.isFresh ? { graceMs: GRACE_MS.short, take: () => reply } : null;
    } catch (error) {
      return spec.isFresh ? refusedCopy(error) : null;
    }
  }

  /**
   * Sends one request, follows its redirects, and resolves with a 2xx answer. The failover policy watches
   * each read of the reply's body.
   * @throws RlogError
   */
  async send(spec: RequestSpec, attempt: Attempt): Promise<Reply> {
    const { baseUrl, response } = await this.follow({ ...spec, path: spec.path + queryOf(spec) }, attempt);
    // A stale master may have been replaced without knowing it, so the next call looks for the master again.
    if (spec.isForMaster && response.headers.has('Rlog-Stale')) this.recordFailure(attempt);
    const watch: Watch = (end) => {
      const since = this.clock.now();
      attempt.waitingSince = since;
      // Only a response with entries can be resumed, and `Rlog-First` marks it.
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
    // A proxy's sign-in page has status 200, so HTML counts as a refusal too.
    if (!isExpected || response.headers.get('Content-Type')?.startsWith('text/html')) {
      const refusal = await reply.refusal();
      // A node that sheds load is reachable, so `recordFailure` lets later requests reuse its connections.
      attempt.isShed = response.status === 429 || isRefusal(refusal, 'overloaded');
      throw refusal;
    }
    checkFilters(spec, reply);
    return reply;
  }

  /**
   * Sends a request to the best address and follows redirects. Returns the last response, whatever its
   * status.
   */
  private async follow(spec: RequestSpec, attempt: Attempt): Promise<{ baseUrl: string; response: TransportResponse }> {
    const askedAt = this.clock.now();
    let baseUrl = spec.baseUrl ?? this.firstAddressOf(spec, askedAt);
    attempt.route = [];
    for (let hops = 0; hops <= REDIRECTS_MAX; hops += 1) {
      attempt.route.push(baseUrl);
      attempt.waitingSince = this.clock.now();
      let response = await this.fetchFrom(baseUrl, spec, 'manual', attempt);
      let next = baseUrlOf(response.headers.get('Location'), spec.path);
      // A browser hides the target of a redirect. The request is sent again for the browser to follow, which
      // reveals the target but drops the token.
      const isHidden = response.type === 'opaqueredirect';
      if (isHidden) {
        response = await this.fetchFrom(baseUrl, spec, 'follow', attempt);
        next = baseUrlOf(response.url, spec.path);
      }
      const isRedirected = isHidden || response.status === 307;
      // `/livez` needs no token, so its success does not show that the token is valid.
      if (this.token !== null && response.status < 400) this.token.wasAccepted ||= spec.path !== '/livez';
      if (!isRedirected) this.record(baseUrl, spec, response, askedAt);
      if (!isRedirected || next === null || this.wouldLeak(baseUrl, next)) return { baseUrl, response };
      const { address, log } = redirectTargetOf(next);
      if (!this.options.urls.includes(address)) this.expectedLogs.set(address, log);
      baseUrl = address;
      this.cluster.recordMaster(baseUrl, askedAt);
      if (isServedBySecondaries(spec)) this.readRedirectedAt = this.clock.now();
      // A 401 may only mean that the browser has dropped the token. The loop then sends the request straight
      // to the target, with the token.
      if (isHidden && response.status !== 401) return { baseUrl, response };
      await new Reply(baseUrl, response).discard();
    }
    // The error is retriable, because a later attempt can reach the master behind a load balancer or after a
    // failover.
    throw new UnreachableError(`${baseUrl} did not lead to the master within ${REDIRECTS_MAX} redirects`, false);
  }

  private async probe(baseUrl: string, subject: Subject, attempt: Attempt, connection: Connection): Promise<unknown> {
    if (subject === 'positions')
      return (await this.send(await this.authorized({ ...EMPTY_READ, baseUrl }, attempt), attempt)).json();
    return this.getLivez(baseUrl, { signal: attempt.signal, ...connection });
  }

  /** Sends `GET /livez`, and records the node's state and response time in the cluster table. */
  private async getLivez(baseUrl: string, request: TransportRequest): Promise<ResponseHeaders> {
    // Browsers throw if `fetch` is called as a method of another object.
    const { fetch } = this.options;
    const askedAt = this.clock.now();
    const { status, headers, body } = await fetch(`${baseUrl}/livez`, request);
    const { cluster } = this;
    const now = this.clock.now();
    const state = stateIn(headers);
    // A 5xx status comes from a proxy that cannot reach the node.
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

  /**
   * Picks the address for a request. A linearizable read prefers the master, which answers it soonest. But
   * it does not leave the listed addresses for a master that an append has discovered.
   */
  private firstAddressOf(spec: RequestSpec, now: number): string {
    const best = this.cluster.pick(spec.isForMaster ? 'master' : 'any', now);
    const staysListed = isServedBySecondaries(spec) && now >= this.readRedirectedAt + REDIRECTED_READS_MS;
    return staysListed && !this.options.urls.includes(best) ? this.cluster.pick('any', now) : best;
  }

  /**
   * Updates the cluster table from a response. A forwarded response names the master in `Rlog-Master`. Its
   * other headers describe the master too, so they are not recorded as the state of `baseUrl`.
   */
  private record(baseUrl: string, { method }: RequestSpec, { headers, ok }: TransportResponse, askedAt: number): void {
    const { cluster } = this;
    const now = this.clock.now();
    cluster.recordDelay(baseUrl, now, now - askedAt);
    const master = headers.get('Rlog-Master')?.replace(/\/+$/, '');
    if (master !== undefined || (ok && method === 'POST')) cluster.recordRole(baseUrl, master ? 'secondary' : 'master');
    if (master !== undefined) cluster.recordForwarded(master, askedAt);
    else if (ok && headers.has('Rlog-Epoch')) cluster.record(baseUrl, stateIn(headers), askedAt);
  }

  /**
   * Whether following a redirect would send the token from an encrypted connection to an unencrypted
   * connection.
   */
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
    const log = this.expectedLogs.get(baseUrl);
    const headers: Record<string, string> = {
      ...spec.headers,
      ...(log !== undefined && { 'Rlog-Log': log }),
      ...(typeof token === 'string' && { Authorization: `Bearer ${token}` }),
    };
    try {
      return await fetch(`${baseUrl}${path}`, {
        method,
        headers,
        redirect,
        body,
        signal,
        // After a failure at this address, its open connections may lead to a bad node behind a load
        // balancer.
        isFresh: this.cluster.takeFreshConnectionFlag(baseUrl) || spec.isFresh === true,
      });
    } catch (error) {
      // The connection has failed, so the address counts as possibly unreachable until a node answers there.
      if (!signal.aborted) this.cluster.recordUnproven(baseUrl);
      throw signal.reason instanceof RlogError ? signal.reason : lostError(baseUrl, error);
    }
  }
}

/** Returns the kind of node that can serve a request, or null if the request is pinned. */
function needsOf(spec: RequestSpec): Waiting['needs'] {
  if (spec.baseUrl !== undefined || effectOf(spec) === 'once') return null;
  return spec.isForMaster ? 'master' : 'any';
}

/**
 * Whether the node's own time limit (its setting `MAX_WAIT_MS`) has ended a wait for which the caller has
 * more time.
 */
function isWaitCutShort(error: RlogError, call: Call, { wait, confirmMs }: RequestOptions): boolean {
  if (!(error instanceof TimeoutError) || wait === undefined) return false;
  return Number.isFinite(call.leftMs)
    ? call.hasTimeAfter(0)
    : wait === 'unbounded' || confirmMs === Number.POSITIVE_INFINITY;
}

/**
 * Returns the address in a redirect's URL by removing `path` from its end, or null if the URL has another
 * form.
 */
function baseUrlOf(url: string | null, path: string): string | null {
  const baseUrl = url?.endsWith(path) ? url.slice(0, -path.length) : '';
  // The URL of a sign-in page can end with the path too, in its query.
  return /^https?:[^?#]*$/.test(baseUrl) ? urlOf(baseUrl) : null;
}
