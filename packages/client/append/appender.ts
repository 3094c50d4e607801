/**
 * Sends the appends of one producer so that they are stored in call order, and gathers concurrent appends
 * into one request (gathering.ts). A *producer* is a client or one of its writers. Each call has these
 * states:
 *
 *     queued     → in flight   when the previous request has ended or has waited for a while (the *hold*),
 *                              or when a longer wait would gain little (`Gathering.mayOverlap`)
 *     in flight  → settled     when the call gets a final answer
 *                → queued      after a transient failure, together with all later calls (go-back-N)
 *
 * To *recall* a request is to abort it and queue its unsettled calls again.
 *
 * Requests overlap, so that an append that waits for an absent node does not block the others. To keep their
 * order, the requests are numbered, and each names its *predecessor*, the last request that is still in
 * flight (`Rlog-Order`). A master that has not accepted the predecessor refuses with `out-of-order`. Kafka's
 * idempotent producer uses the same idea.
 *
 * A silent request is hedged. Its copy has a higher number, so the master refuses an original that arrives
 * late.
 *
 * The appender of a writer is *fail-stop*: it stores no entry after one that has failed or was lost.
 */

import type { BulkReceipt, Receipt } from '../answers';
import {
  AbortedError,
  abortedError,
  MovedError,
  RefusedError,
  RlogError,
  TimeoutError,
  UnreachableError,
} from '../errors';
import { argumentError } from '../options';
import type { Position } from '../position';
import { Attempt } from '../transport/attempt';
import type { Timer } from '../transport/clock';
import { isMasterPrompt, SLOW_LINK_FACTOR } from '../transport/evidence';
import { nextTurn } from '../transport/next-turn';
import type { Nodes } from '../transport/nodes';
import { PROMPT_RESPONSE_MS_MAX } from '../transport/prober';
import { isDenial, mayDifferOnRetry } from '../transport/retries';
import { AppendRequest, type OrderHeaders } from './append-request';
import { copyOfOptions, entryFault, membersFault } from './arguments';
import { CallToken, TokenChanges } from './call-token';
import { type BulkLine, isCheck } from './check-lines';
import { Gathering } from './gathering';
import { deriveToken, Holds, type ParsedToken, parseToken } from './holds';
import type { OwnEntries } from './own-entries';
import {
  type AppendContent,
  type AppendOptions,
  type EachReceipt,
  type NewEntry,
  PendingAppend,
} from './pending-append';

/**
 * A call is held for this long behind a request in flight, and then leaves in an overlapping request. The
 * hold is longer than an append to a busy log takes, and shorter than a person notices.
 */
const APPEND_HOLD_MS = 100;
/**
 * The minimum time between a request and the next held request. Several requests may be due at once, and the
 * gap makes them usually arrive in order.
 */
const REQUEST_GAP_MS_MIN = 2;
/**
 * The upload rate of a usual link (8 Mbit/s), in UTF-16 code units per millisecond. If calls differ in `w`,
 * the hold is extended by the predecessor's upload time at this rate, so that the two requests do not compete
 * for the link.
 */
const USUAL_LINK_LENGTH_PER_MS = 1_000;
/**
 * The upload rate of a very slow link (160 kbit/s), in UTF-16 code units per millisecond. If the calls have
 * the same `w`, the hold is extended by the predecessor's upload time at this rate, because they could not be
 * acknowledged before the predecessor anyway. That upload time also extends `LOST_AFTER_MS`.
 */
const SLOW_LINK_LENGTH_PER_MS = 20;
/**
 * A request that the master does not know may still be on its way, so it counts as lost only after this time
 * plus its upload time. `overdueMs` lengthens the time if the master may be overloaded.
 */
const LOST_AFTER_MS = 1_000;

export class Appender {
  /** The prefix that makes the generated ids unique. */
  private readonly name = `c_${randomName()}`;
  /**
   * The producer's name in `Rlog-Order`. With a token function, a request may follow a request of another
   * grant, which a master can check only for a name that begins with `shared_`. Any grant could disturb such
   * a producer, so its name must not appear in the ids.
   */
  private readonly producer: string;
  private readonly tokenChanges = new TokenChanges();
  private readonly gathering = new Gathering();
  /** The calls that wait to be sent, in call order. */
  private queue: PendingAppend[] = [];
  /** The requests that were sent and have not ended, in call order. */
  private inFlight: AppendRequest[] = [];
  /**
   * The appender's counters:
   *
   * - `ids`, `calls` and `requests` are the last numbers that were given out.
   * - `lastOriginal` is the number of the newest request that is not a copy.
   * - `overdue` counts the requests that were given up as lost since a request last got through. Each of them
   *   doubles the time that a request may stay silent.
   * - `atFailure` is the value of `requests` when a failure was last counted against a node. Failures of the
   *   requests up to this number are not counted again.
   */
  private readonly counts = { ids: 0, calls: 0, requests: 0, lastOriginal: 0, overdue: 0, atFailure: 0 };
  private lastResult: 'none' | 'delivered' | 'failed' = 'none';
  private failedAt = Number.NEGATIVE_INFINITY;
  /** The `w` of the newest call. All calls from number `since` on have this `w`. */
  private latestW: { readonly w: AppendOptions['w']; readonly since: number } = { w: undefined, since: 0 };
  /**
   * Whether a call has failed since the last `prune`. The flag saves a scan of a long queue for each request.
   */
  private needsPruning = false;
  /** The end of the backoff after a failure. No request leaves before this time. */
  private pausedUntil = 0;
  /**
   * The number of the request whose failure has set `pausedUntil`. Only the oldest call of that request sets
   * the backoff. A call pauses once per round of the nodes, but different calls are at different points of
   * their rounds. If every call could set the backoff, the appender would pause after each node, and would
   * find a new master late.
   */
  private pausedBy: number | null = null;
  private isAdvanceScheduled = false;
  private timer: Timer | undefined;
  /**
   * After a call of a fail-stop appender has failed, `order` is the number of the last call that may still be
   * stored, and `error` is the error for all later calls. The field is null before that.
   */
  private stop: { readonly order: number; readonly error: RlogError } | null = null;
  /** The newest entry that was acknowledged. Only a fail-stop appender tracks it. */
  private newest: Position | null = null;
  /**
   * The resume token of the newest acknowledged entry whose token is known. Only a fail-stop appender tracks
   * it.
   */
  private newestToken: ParsedToken | undefined;

  constructor(
    private readonly nodes: Nodes,
    private readonly own: OwnEntries,
    /** Whether no entry may be stored after one that has failed or was lost. Requests then never overlap. */
    private readonly isFailStop: boolean = false,
    /** Whether the entries come from an export (`WriterOptions.importing`). */
    private readonly isImport: boolean = false,
  ) {
    this.producer = nodes.hasTokenFunction ? `shared_${randomName()}` : this.name;
  }

  append(message: string, options: AppendOptions): Promise<Receipt> {
    const id = options.id ?? this.newId();
    const { expectedSeq, stream, type, headers, expectedVersion, position } = options;
    const line = { message, id, expectedSeq, stream, type, headers, expectedVersion, position };
    const fault = entryFault(line);
    if (fault !== null) throw argumentError(fault);
    const body = JSON.stringify(line);
    const content = { body, isBulk: false, count: 1, options: copyOfOptions(options) };
    return this.enqueue(content, [id], id === options.id).receipt as Promise<Receipt>;
  }

  /** @param token a resume token. If it is given, the entries are appended only to a log that holds it. */
  appendMany(lines: readonly BulkLine[], options: AppendOptions, token?: string): Promise<BulkReceipt> {
    const holds = token === undefined ? undefined : parseToken(token);
    if (holds === null) throw argumentError(`"${token}" is not a resume token`);
    const fault = membersFault({ expectedSeq: options.expectedSeq });
    if (fault !== null) throw argumentError(fault);
    if (lines.length === 0) return this.appendNothing(options);
    const { body, ids, hasGivenId } = this.encode(lines);
    const content = { body, isBulk: true, count: lines.length, options: copyOfOptions(options), holds };
    return this.enqueue(content, ids, hasGivenId).receipt.then(
      (receipt) => ({ ...receipt, id: ids.at(-1) }) as BulkReceipt,
    );
  }

  /**
   * Appends each entry separately. Only a fail-stop appender may do so, because `PendingAppend` relies on the
   * acknowledged entries being a prefix of the list.
   */
  appendEach(entries: readonly NewEntry[], options: AppendOptions): Promise<EachReceipt> {
    if (entries.some(isCheck)) throw new TypeError('appendEach takes no check: it guards the entries of an appendMany');
    const { body, ids, hasGivenId } = this.encode(entries);
    const content = { body, isBulk: false, count: ids.length, options: copyOfOptions(options) };
    const append = this.enqueue(content, ids, hasGivenId);
    return append.receipt.then(() => append.summary);
  }

  /**
   * Stops a fail-stop appender because a call was rejected before it could be queued. The earlier calls
   * continue, and all later calls fail.
   */
  stopAfterQueued(cause: unknown): void {
    this.stop ??= { order: this.counts.calls, error: stoppedBy(cause) };
  }

  private appendNothing({ expectedSeq, signal }: AppendOptions): Promise<BulkReceipt> {
    if (expectedSeq !== undefined) throw new TypeError('expectedSeq guards entries, and appendMany was given none');
    if (signal?.aborted) throw abortedError(signal, false);
    if (this.stop !== null) return Promise.reject(this.stop.error);
    return Promise.resolve({ first: 0, last: 0, count: 0, id: '', acks: [], repeated: false });
  }

  private encode(lines: readonly BulkLine[]): { body: string; ids: string[]; hasGivenId: boolean } {
    const ids: string[] = [];
    let hasGivenId = false;
    const texts = lines.map((line) => {
      if (isCheck(line)) return JSON.stringify(line);
      const id = line.id ?? this.newId();
      ids.push(id);
      hasGivenId ||= id === line.id;
      return JSON.stringify(id === line.id ? line : { ...line, id });
    });
    return { body: texts.join('\n'), ids, hasGivenId };
  }

  private newId(): string {
    this.counts.ids += 1;
    return `${this.name}_${this.counts.ids}`;
  }

  private enqueue(content: AppendContent, ids: readonly string[], hasGivenId: boolean): PendingAppend {
    const { signal } = content.options;
    // An invalid signal is rejected first. Otherwise `call.watch` would throw when the append is already
    // queued.
    if (signal && typeof signal.addEventListener !== 'function') throw new TypeError('signal must be an AbortSignal');
    const call = this.nodes.newCall({ effect: 'idempotent', isTimedByNode: true, ids, hasGivenId }, content.options);
    this.counts.calls += 1;
    const append = new PendingAppend(this.counts.calls, content, call, ids);
    this.own.track(ids, append.receipt);
    this.queue.push(append);
    if (!append.waitsLike(this.latestW)) this.latestW = { w: content.options.w, since: append.order };
    const resume = (error: RlogError | null): void => {
      if (error !== null) this.fail(append, error);
      this.wake();
    };
    call.watch(resume);
    if (this.nodes.hasTokenFunction) append.token = new CallToken(this.nodes, this.tokenChanges, append, resume);
    // A pending timer runs `advance` anyway. But if requests may overlap early, this call may fill the next
    // request, which can then leave before the timer fires.
    if (this.timer === undefined || this.isEager) this.wake();
    return append;
  }

  private fail(append: PendingAppend, error: RlogError): void {
    if (append.isSettled) return;
    append.fail(error);
    this.needsPruning = true;
    const hasStoppedEarlier = this.stop !== null && this.stop.order < append.order;
    if (!this.isFailStop || hasStoppedEarlier) return;
    this.stop = { order: append.order, error: stoppedBy(error) };
  }

  /** Schedules `advance`, unless it is scheduled already. */
  private wake(): void {
    if (this.isAdvanceScheduled) return;
    this.isAdvanceScheduled = true;
    // The wait for the end of this turn lets callers that resume in the same turn share a request.
    void this.nodes.clock.during(nextTurn() ?? Promise.resolve()).then(() => {
      this.isAdvanceScheduled = false;
      this.advance();
    });
  }

  /** Sends the calls that are due, and sets the timer for the rest. */
  private advance(): void {
    this.nodes.clock.clearTimer(this.timer);
    this.timer = undefined;
    this.prune();
    for (let [next] = this.queue; next !== undefined; [next] = this.queue) {
      // The token's arrival wakes the appender.
      if (next.token?.value === null) return;
      const waitMs = this.dueAt(next) - this.nodes.clock.now();
      if (waitMs > 0) {
        this.timer = this.nodes.clock.setTimer(() => this.advance(), Math.min(waitMs, APPEND_HOLD_MS));
        return;
      }
      // A call that is sent again must stay ahead of all later calls, so their requests are recalled
      // (go-back-N).
      const { order } = next;
      this.recall(({ first }) => first.order > order);
      void this.send(this.gather());
    }
  }

  /**
   * Drops the calls and requests that nobody waits for. After a stop, it first fails the later calls in the
   * queue.
   */
  private prune(): void {
    const { stop } = this;
    if (stop !== null) for (const append of this.queue) if (append.order > stop.order) this.fail(append, stop.error);
    if (this.needsPruning) this.queue = this.queue.filter(({ isSettled }) => !isSettled);
    this.needsPruning = false;
    this.recall(isAbandoned);
  }

  /** The last request whose calls may still have to be sent again. */
  private get predecessor(): AppendRequest | undefined {
    return this.inFlight.findLast(({ appends }) => appends.some(({ isSettled }) => !isSettled));
  }

  /** Returns the time at which the request that begins with `next` may leave, by the client's clock. */
  private dueAt(next: PendingAppend): number {
    const last = this.predecessor;
    if (last === undefined) return this.pausedUntil;
    if (this.isFailStop) return Number.POSITIVE_INFINITY;
    // A request to a stalled master could overtake its predecessor, and the master would spend work on
    // refusing it.
    if (this.isMasterSilent) return this.nodes.clock.now() + APPEND_HOLD_MS;
    // `next` is being retried while later requests are in flight. Those are about to fail too, so they get
    // some time to do so. A refusal says whether their entries are stored, whereas a recall leaves that
    // unknown.
    if (last.first.order > next.order) return Math.max(this.pausedUntil, this.failedAt + APPEND_HOLD_MS);
    if (this.mayOverlap(last)) return this.pausedUntil;
    // Calls with the same `w` could not be acknowledged before the predecessor anyway. They assume a slower
    // link and wait longer, so that they do not compete with its upload.
    const hasSameW = this.latestW.since <= last.first.order;
    const rate = hasSameW ? SLOW_LINK_LENGTH_PER_MS : USUAL_LINK_LENGTH_PER_MS;
    const overdueMs = this.overdueMs(last);
    // After a failure, the call backs off for as long as the predecessor had then been in flight, up to
    // `overdueMs`. If the predecessor was overtaken and the master may be overloaded, the call waits for all
    // of `overdueMs`.
    const awaitsEvidence = hasSameW && last.wasOvertaken && overdueMs > LOST_AFTER_MS;
    const backoffMs = awaitsEvidence ? overdueMs : Math.min(this.failedAt - last.sentAt, overdueMs);
    return Math.max(this.pausedUntil, this.heldUntil(last, next) + last.length / rate, this.failedAt + backoffMs);
  }

  private get isMasterSilent(): boolean {
    const { cluster } = this.nodes;
    const now = this.nodes.clock.now();
    return cluster.silentMs(cluster.pick('master', now), now) >= PROMPT_RESPONSE_MS_MAX;
  }

  /**
   * Returns the time at which the hold of `next` behind the request `last` ends.
   *
   * The hold begins at the latest when `last` was sent. If `next` was already waiting behind an earlier
   * request in flight, that time counts too. A call is thus held once, and not once for each blocked request
   * before it.
   *
   * The earlier time does not count while requests may overtake each other. That is the case shortly after a
   * failure, and while `gathering.window` allows no overlap.
   */
  private heldUntil(last: AppendRequest, next: PendingAppend): number {
    const [oldest = last] = this.inFlight;
    const mayOvertake = last.sentAt - this.failedAt < APPEND_HOLD_MS || this.gathering.window <= 1;
    const calledAt = this.nodes.clock.readingAt(next.calledAt);
    const since = mayOvertake ? last.sentAt : Math.min(last.sentAt, Math.max(oldest.sentAt, calledAt));
    return Math.max(since + APPEND_HOLD_MS, last.sentAt + REQUEST_GAP_MS_MIN);
  }

  /** Whether requests may overlap before the hold has passed. */
  private get isEager(): boolean {
    return this.lastResult === 'delivered' && !this.isFailStop;
  }

  private mayOverlap(last: AppendRequest): boolean {
    return this.isEager && this.gathering.mayOverlap(this.queue, this.inFlight, last);
  }

  /** Takes the appends of the next request from the queue. */
  private gather(): AppendRequest {
    const { gathering, queue, predecessor: last } = this;
    // `window` is the number of requests that may be in flight before the next one is held. A request that
    // later ones may overlap is kept short, so that they do not overtake it.
    const mayBeOverlapped = last === undefined ? this.isEager && gathering.window > 1 : this.mayOverlap(last);
    const count = gathering.countOf(queue, mayBeOverlapped);
    const appends = queue.splice(0, count) as [PendingAppend, ...PendingAppend[]];
    this.counts.requests += 1;
    this.counts.lastOriginal = this.counts.requests;
    return new AppendRequest(
      this.counts.requests,
      appends,
      gathering.formOf(appends, last !== undefined),
      new Attempt(this.counts.overdue, appends[0].call.retries),
      this.nodes.clock.now(),
      this.isImport,
    );
  }

  /** Aborts the matching requests, and queues their unsettled calls again. */
  private recall(isRecalled: (request: AppendRequest) => boolean): void {
    for (const request of this.inFlight.filter(isRecalled)) {
      request.attempt.abort();
      for (const { call } of request.appends.slice(request.answered)) call.returned(null);
      this.retire(request);
    }
  }

  /**
   * Returns the oldest request in flight that has the same `w` as the given request. Only that request is
   * hedged, because no request is acknowledged before an earlier request with its `w`.
   */
  private oldestLike({ first: { content } }: AppendRequest): AppendRequest | undefined {
    return this.inFlight.find(({ first }) => first.waitsLike(content.options));
  }

  /** Removes a request from `inFlight`, and queues its unsettled calls again. */
  private retire(request: AppendRequest): void {
    this.inFlight = this.inFlight.filter((other) => other !== request);
    // The next request with this `w` was silent because it waited behind this request, so it is not hedged at
    // once.
    const next = this.oldestLike(request);
    if (next !== undefined && next.number > request.number) next.excusedUntil = this.nodes.clock.now() + LOST_AFTER_MS;
    const open = request.appends.filter(({ isSettled }) => !isSettled);
    if (open.length > 0) this.queue = [...open, ...this.queue].sort((a, b) => a.order - b.order);
  }

  /** Sends a request, and then settles each of its appends or queues it again. Never rejects. */
  private async send(request: AppendRequest): Promise<void> {
    const after = this.predecessor;
    const failures: RlogError[] = [];
    const tell = (append: PendingAppend, outcome: Receipt | BulkReceipt | RlogError): void => {
      if (!(outcome instanceof RlogError)) return this.succeed(append, outcome, request);
      // `returned` only notes how this attempt has ended, and whether it may have stored the entry. The call
      // stays unsettled.
      append.call.returned(outcome);
      if (request.isRefusedForOthers(append, outcome)) {
        // The refusal may concern another call's resume token, so this call is sent again without that call.
        append.isSuspect = true;
        return;
      }
      if (mayDifferOnRetry(outcome)) failures.push(outcome);
      // An `out-of-order` is normally due to an earlier request or line, so it does not count against this
      // call's retry budget. It counts only for the first line of a request without a predecessor.
      // (`hasAdvanced` means that earlier lines of this call were acknowledged in this attempt.)
      const hasNothingAhead = after === undefined && append === request.first && !append.hasAdvanced;
      if (!isOutOfOrder(outcome) || hasNothingAhead) this.retryOrFail(append, outcome, request);
    };
    this.inFlight.push(request);
    const failure = await request.send(this.nodes, {
      order: this.orderOf(request.appends, request.number, after?.number),
      tell,
      mayCopy: () => this.oldestLike(request) === request && this.nodes.clock.now() >= request.excusedUntil,
      orderOfCopy: (mayAppend) => this.orderOfCopy(request, after, mayAppend),
    });
    for (const { newest } of request.appends) this.recordAcknowledged(newest, request);
    // If the request was recalled meanwhile, its calls have already been queued again.
    if (!this.inFlight.includes(request)) return;
    const unanswered = request.appends.slice(request.answered);
    // The master may have refused the request as too large. `learnFrom` then adapts the later requests, and
    // the calls are sent again without using up their retry budgets.
    if (this.gathering.learnFrom(failure, request)) {
      this.failedAt = this.nodes.clock.now();
      for (const { call } of unanswered) call.returned(failure);
    } else if (failure !== null) for (const append of unanswered) tell(append, failure);
    this.gathering.recordRoute(request.isForwarded, failures.some(isOutOfOrder));
    if (failures[0] === undefined) this.recordDelivered();
    else this.recordFailure(failures[0], request, after);
    this.retire(request);
    // If a copy has won, the later requests that were sent before the copy have probably taken the same bad
    // route as the original. They are sent again.
    const { replacedAt } = request;
    if (replacedAt !== null) this.recall(({ number, sentAt }) => number > request.number && sentAt < replacedAt);
    this.wake();
  }

  /**
   * Returns the order headers for a copy of `request`.
   *
   * A copy gets a number above those of all requests so far. If the master accepted the copy of an older
   * request, it would conclude that it has also accepted the requests in between. So only the copy of the
   * newest request may store entries. Any other copy names a predecessor that is never sent, and can thus
   * only wait for entries that are already stored.
   *
   * @param mayAppend false if even the newest request's copy must store nothing. For example, the master may
   * have refused one line of the original and stored the later lines, and the copy could then store that line
   * out of order.
   */
  private orderOfCopy(request: AppendRequest, after: AppendRequest | undefined, mayAppend: boolean): OrderHeaders {
    // One number is skipped, to serve as the predecessor that is never sent.
    this.counts.requests += 2;
    const { requests: number, lastOriginal } = this.counts;
    if (mayAppend && request.number === lastOriginal) return this.orderOf(request.appends, number, after?.number);
    return this.orderOf(request.appends, number, number - 1);
  }

  /**
   * Builds the headers `Rlog-Order` and `Rlog-Holds` for the request with this number and the predecessor
   * `after`.
   */
  private orderOf(appends: readonly PendingAppend[], number: number, after: number | undefined): OrderHeaders {
    const parts = [`producer=${this.producer}`, `request=${number}`];
    if (after !== undefined) parts.push(`after=${after}`);
    else if (this.isFailStop) parts.push('failStop=true');
    const holds = new Holds();
    holds.add(this.newestToken);
    for (const { content } of appends) holds.add(content.holds);
    const { tokens } = holds;
    // The master compares this seq and epoch too. They guard the append if `newest` has no token, or if a
    // proxy drops `Rlog-Holds`.
    const follows = this.newest ?? tokens[0];
    if (follows !== undefined && follows.seq > 0) parts.push(`seq=${follows.seq}`, `epoch=${follows.epoch}`);
    const text = tokens.map(({ text }) => text).join(', ');
    return { 'Rlog-Order': parts.join(', '), ...(text !== '' && { 'Rlog-Holds': text }) };
  }

  private succeed(append: PendingAppend, receipt: Receipt | BulkReceipt, request: AppendRequest): void {
    append.succeed(receipt);
    this.recordAcknowledged(receipt, request);
    if (this.lastResult !== 'failed') return;
    // The outage is over for the calls that wait behind this one, too.
    this.lastResult = 'none';
    for (const { call } of [...this.queue, ...this.inFlight.flatMap(({ appends }) => appends)]) call.retries.reset();
  }

  /**
   * Records an acknowledged entry of a fail-stop appender. Later requests name the newest such entry, so only
   * a log that holds it accepts them.
   */
  private recordAcknowledged(receipt: Receipt | BulkReceipt | null, { head: masterToken }: AppendRequest): void {
    if (!this.isFailStop || receipt?.epoch === undefined) return;
    const position = this.own.positionOf(receipt);
    if (position.seq <= (this.newest?.seq ?? 0)) return;
    this.newest = position;
    // The entry's token is derived from the token of the master's last entry. That fails for a repeated entry
    // of an earlier epoch, and the previous token then stays. The master takes `newest` for an entry of the
    // log that the token names. So after a restore or a force, a token with seq 0 at least names the right
    // log.
    const isSameLog = masterToken === null || masterToken.log === this.newestToken?.log;
    this.newestToken =
      deriveToken(position, masterToken) ??
      (isSameLog ? this.newestToken : undefined) ??
      deriveToken({ seq: 0, epoch: masterToken?.epoch }, masterToken) ??
      undefined;
  }

  /** Fails the append if it may not be retried, and otherwise starts the backoff before the next request. */
  private retryOrFail(append: PendingAppend, error: RlogError, { number }: AppendRequest): void {
    if (append.isSettled) return;
    const pauseMs = append.call.pauseAfter(error);
    const now = this.nodes.clock.now();
    if (pauseMs === null) return this.fail(append, error);
    // A pause for the rotation of one user's token would hold up the calls of all the other users.
    if (pauseMs > 0 && isDenial(error) && append.token?.isOneOfSeveral) return this.fail(append, error);
    append.token?.renew();
    // A node's timeout that came before this call's deadline is no reason to delay the other calls.
    if (error instanceof TimeoutError) return;
    if (this.pausedUntil > now || this.pausedBy === number) return;
    this.pausedUntil = now + pauseMs;
    this.pausedBy = number;
  }

  private recordDelivered(): void {
    this.lastResult = 'delivered';
    this.counts.overdue = 0;
    this.gathering.size.recordDelivered();
  }

  private recordFailure(error: RlogError, request: AppendRequest, after: AppendRequest | undefined): void {
    this.lastResult = 'failed';
    this.failedAt = this.nodes.clock.now();
    // The client has abandoned the request without knowing a better node, so the request counts as lost.
    if (error instanceof MovedError && error.to === null) this.counts.overdue += 1;
    if (isOutOfOrder(error)) {
      if (after !== undefined) this.recallOverdue(after);
      return;
    }
    if (error instanceof UnreachableError && error.stored !== false) this.gathering.size.recordLost(request.length);
    // Requests that fail together count once.
    if (request.number <= this.counts.atFailure) return;
    this.counts.atFailure = this.counts.requests;
    this.nodes.recordFailure(request.attempt);
    // The outage also counts against the retry budgets of the queued calls. Otherwise each request's worth of
    // calls would wait out a budget of its own, one after the other.
    const cause = request.first.call.causeOf(error);
    const unsent = new UnreachableError(`not sent, as the appends before it fail: ${cause.message}`, false, { cause });
    // A refused token says nothing about the calls that have another token.
    const isAffected = ({ token }: PendingAppend): boolean =>
      !isDenial(error) || token === null || token.value === request.token;
    for (const append of this.queue)
      if (isAffected(append) && append.call.retries.isSpentAfter(error)) this.fail(append, unsent);
  }

  /**
   * Returns how long a request may stay unknown to the master before it counts as lost. The time is longer
   * unless the master has promptly answered a probe (transport/evidence.ts). Without that evidence, the
   * request is probably queued at an overloaded master, where a new request would be queued too.
   */
  private overdueMs({ sentAt }: AppendRequest): number {
    return isMasterPrompt(this.nodes.cluster, sentAt, this.nodes.clock.now())
      ? LOST_AFTER_MS
      : SLOW_LINK_FACTOR * LOST_AFTER_MS;
  }

  /**
   * Handles a predecessor that the master does not know. That request is still on its way, was lost, or waits
   * at a former master. Once it is overdue, it is recalled together with all earlier requests.
   */
  private recallOverdue(request: AppendRequest): void {
    request.wasOvertaken = true;
    const silenceMsMax =
      (this.overdueMs(request) + request.length / SLOW_LINK_LENGTH_PER_MS) * 2 ** this.counts.overdue;
    if (!this.inFlight.includes(request) || this.failedAt - request.sentAt < silenceMsMax) return;
    this.counts.overdue += 1;
    this.recall(({ number }) => number <= request.number);
  }
}

function stoppedBy(cause: unknown): AbortedError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new AbortedError(`an earlier append of this writer failed: ${reason}`, false, { cause });
}

/** Whether the request still awaits answers, although all its calls have ended, for example by a timeout. */
function isAbandoned({ appends, answered }: AppendRequest): boolean {
  return answered < appends.length && appends.every(({ isSettled }) => isSettled);
}

function isOutOfOrder(error: RlogError): boolean {
  return error instanceof RefusedError && error.kind === 'out-of-order';
}

/** Returns 24 random hex digits. `crypto.randomUUID` is the faster source, but pages without TLS lack it. */
export function randomName(): string {
  const uuid = crypto.randomUUID?.();
  // The slices leave out the groups that contain the UUID's version and variant.
  if (uuid !== undefined) return uuid.slice(0, 8) + uuid.slice(9, 13) + uuid.slice(24);
  const bytes = crypto.getRandomValues(new Uint8Array(12));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
