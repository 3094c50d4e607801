/**
 * Tracks one call of the client over all its attempts: its deadline, its abort signal, its retry budget, and
 * whether it may have stored anything. `Call` sends nothing itself. The retry loops in nodes.ts and
 * append/appender.ts report each attempt to it, and ask it whether to retry and which error to throw.
 */
import {
  abortedError,
  copyOf,
  isRefusal,
  RefusedError,
  type RlogError,
  type Stored,
  TimeoutError,
  UnreachableError,
} from '../errors';
import type { Attempt } from './attempt';
import { type Clock, startTimer } from './clock';
import { type Contact, contactOf } from './outages';
import { isRetriable, mayDifferOnRetry, type Retries, TIMER_MS_MAX } from './retries';
import { whenAborted } from './shared-aborts';
import { mayHaveStored, storedAfter, verdictOf } from './stored';

/** The options that limit how long a call may take. */
export interface CallOptions {
  /**
   * The deadline for the whole call, including its retries, in milliseconds. When it passes, the call rejects
   * with a `TimeoutError`. That can take up to 1 s longer, while the client waits for the node to say what is
   * stored. In `read()`, the deadline limits only the wait for the first response.
   *
   * Most calls have no deadline by default, so the wait for `w` is unbounded. Consecutive failures still end
   * the call after `retryMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Aborts the call, which then rejects with an `AbortedError`, or with a `TimeoutError` if the signal is
   * from `AbortSignal.timeout()`. An entry that was already sent may still be appended: see the error's
   * `stored`.
   */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a call that only the client itself sets. */
export interface OwnCallOptions extends CallOptions {
  /**
   * If true, `timeoutMs` does not count the time for which the application is paused (clock.ts). The client
   * sets this where `timeoutMs` stands in for `retryMs` and is not a deadline of the user.
   */
  readonly skipsPauses?: boolean;
  /**
   * The deadline of a linearizable read that has no `timeoutMs`. A master can hold such a read for long
   * without any failure, so the retry budget alone would not end it. This deadline skips pauses too, and
   * holds only until the response begins, because a large entry may take longer on a slow link.
   */
  readonly confirmMs?: number | undefined;
  /** Adds advice to the error of a call that fails before any 2xx response has begun. */
  readonly explain?: ((error: RlogError) => RlogError) | undefined;
}

/** The options with which a read of the application ends in time, and explains its failure. */
export type ReadGuards = Pick<OwnCallOptions, 'confirmMs' | 'explain'>;

export interface CallKind {
  /**
   * A `read` stores nothing. An `idempotent` call may be sent twice, and a `once` call must not take effect
   * twice.
   */
  readonly effect: 'read' | 'idempotent' | 'once';
  /**
   * The request tells the node the remaining time. When that has passed, the node answers with what it knows.
   */
  readonly isTimedByNode: boolean;
  /** The ids of the entries that the call appends. */
  readonly ids?: readonly string[];
  /** The caller chose an id, so an earlier call may have stored the entry. */
  readonly hasGivenId?: boolean;
}

/**
 * A call with `isTimedByNode` waits this long beyond its deadline for the node's own timeout answer. Unlike
 * the client's timeout, that answer says what is stored.
 */
const NODE_TIMEOUT_GRACE_MS = 1_000;
/** Another attempt is made only if more than this time remains. */
export const ATTEMPT_MS_MIN = 20;

export class Call {
  /** Reports outages to a consumer or a subscription. It is undefined for all other calls. */
  readonly contact: Contact | undefined;
  private hasFailed = false;
  private hasResponse = false;
  private isInFlight = false;
  private sentAt = 0;
  private attempt: Attempt | null = null;
  /** An attempt of this call may have stored the entry. */
  private mayBeStored = false;
  /**
   * The last refusal that is worth a retry (`mayDifferOnRetry`), and the number of attempts that have failed
   * since. `causeOf` may report this refusal instead of a later error.
   */
  private refusal: { readonly error: RefusedError; failuresSince: number } | null = null;
  private deadline: number;
  /** The deadline is the option `confirmMs`. */
  private readonly isConfirming: boolean;
  /** Measures the deadline. Without a clock, the deadline is in real time. */
  private readonly deadlineClock: Clock | undefined;
  private cancelTimer: (() => void) | undefined;
  private unwatch: (() => void) | undefined;

  constructor(
    private readonly kind: CallKind,
    private readonly options: OwnCallOptions,
    readonly retries: Retries,
  ) {
    const { timeoutMs, confirmMs, skipsPauses } = options;
    this.isConfirming = timeoutMs === undefined && confirmMs !== undefined;
    this.deadlineClock = skipsPauses || this.isConfirming ? retries.clock : undefined;
    this.deadline = (this.deadlineClock ?? performance).now() + (timeoutMs ?? confirmMs ?? Number.POSITIVE_INFINITY);
    this.contact = contactOf(options.signal, retries.clock, () => this.attempt?.current?.route.at(-1));
  }

  /**
   * The time until the deadline, in milliseconds. It is never negative, and it is infinite without a
   * deadline.
   */
  get leftMs(): number {
    return Math.max(0, this.deadline - (this.deadlineClock ?? performance).now());
  }

  /** Calls `interrupt` when the deadline passes or the signal aborts, unless `end` came first. */
  watch(interrupt: (error: RlogError) => void): void {
    const { signal, confirmMs, timeoutMs = confirmMs } = this.options;
    const storedSoFar = (): Stored => (this.isInFlight ? 'unknown' : false);
    const end = (error: RlogError): void =>
      interrupt(error instanceof TimeoutError ? this.withWaitDetails(error) : error);
    const late = this.isConfirming ? 'the read was not confirmed within retryMs' : 'no answer came in time';
    const expire = (): void => end(this.unconfirmedCause() ?? new TimeoutError(late, storedSoFar(), null));
    const onDeadline = (): void => {
      if (this.isInFlight && this.kind.isTimedByNode)
        this.cancelTimer = startTimer(expire, NODE_TIMEOUT_GRACE_MS, this.deadlineClock);
      else expire();
    };
    if (signal?.aborted) return interrupt(abortedError(signal, false));
    this.contact?.expectAnswer();
    this.unwatch = signal && whenAborted(signal, () => end(abortedError(signal, storedSoFar())));
    if (timeoutMs === undefined || timeoutMs >= TIMER_MS_MAX) return;
    // A very short timeout means that the node should not wait. The request still needs time to reach the
    // node.
    const ms = this.kind.isTimedByNode ? Math.max(timeoutMs, NODE_TIMEOUT_GRACE_MS / 4) : timeoutMs;
    this.cancelTimer = startTimer(onDeadline, ms, this.deadlineClock);
  }

  /** Records that an attempt is in flight. */
  sent(attempt: Attempt): void {
    this.attempt = attempt;
    this.isInFlight = true;
    this.sentAt = this.retries.clock.now();
  }

  /**
   * Records that the attempt in flight has failed with `error`. Null means that it was abandoned without an
   * answer.
   */
  returned(error: RlogError | null): void {
    if (this.isInFlight && error !== null && this.endsServedWait(error)) this.retries.recordServed(this.sentAt);
    this.isInFlight = false;
    if (error !== null) this.contact?.recordFailure(error);
    this.mayBeStored ||= error === null || mayHaveStored(verdictOf(error));
    if (this.refusal !== null) this.refusal.failuresSince += 1;
    if (error instanceof RefusedError && mayDifferOnRetry(error) && this.betterThan(error) === null)
      this.refusal = { error, failuresSince: 0 };
  }

  /** Records that a copy was sent. The copy may take effect, whatever the answer to the original says. */
  hedged(): void {
    this.mayBeStored = true;
  }

  /**
   * Records that the attempt in flight has completed a part of the call, and that the rest is still to be
   * sent.
   */
  advanced(): void {
    this.isInFlight = false;
  }

  /**
   * Returns the pause before the next attempt in milliseconds, or null if the call must fail with `error`.
   */
  pauseAfter(error: RlogError): number | null {
    if (this.kind.effect === 'once' && this.mayBeStored) return null;
    // A node may have a shorter time limit than the caller, so its timeout does not end an idempotent call.
    const timedOutEarly = error instanceof TimeoutError && this.kind.effect === 'idempotent';
    const pauseMs = mayDifferOnRetry(error) || timedOutEarly ? this.retries.afterFailure(error) : null;
    // An immediate retry is made however little time remains, except after a node's timeout.
    if (pauseMs === null || (pauseMs === 0 && !timedOutEarly)) return pauseMs;
    return this.hasTimeAfter(pauseMs) ? pauseMs : null;
  }

  hasTimeAfter(pauseMs: number): boolean {
    return pauseMs + ATTEMPT_MS_MIN < this.leftMs;
  }

  /** Records that a 2xx response has begun, which ends the deadline `confirmMs`. */
  responded(): void {
    this.hasResponse = true;
    if (this.isConfirming) this.liftDeadline();
  }

  /**
   * Removes the deadline once a stream has yielded an item, because from then on the caller sets the pace.
   */
  liftDeadline(): void {
    this.deadline = Number.POSITIVE_INFINITY;
    this.cancelTimer?.();
  }

  /**
   * Marks the call as failed, and returns the error for the caller. That error's `stored` covers all
   * attempts, and its `ids` allow a safe retry.
   */
  errorFor(error: RlogError): RlogError {
    this.hasFailed = true;
    const cause = this.causeOf(error).withStored(this.storedAfter(error), this.kind.ids);
    return this.hasResponse ? cause : (this.options.explain?.(cause) ?? cause);
  }

  /**
   * Returns the failure that best explains why the call ends with `error`. The last attempt may have met a
   * node that is down or does not lead. It is more useful to know that another node refused the token, said why the log is
   * unavailable, or kept the call waiting in silence.
   */
  causeOf(error: RlogError): RlogError {
    // `denial` has the last 401, and `silence` is the error for the longest recent silence.
    const { denial, silence } = this.retries;
    if (denial !== null && isRetriable(error)) return denial.error;
    const cause = this.betterThan(error) ?? error;
    if (silence === null || !(isRetriable(cause) || cause instanceof TimeoutError)) return cause;
    return cause instanceof UnreachableError ? silence : copyOf(cause, `${cause.message}; ${silence.message}`);
  }

  end(): void {
    this.cancelTimer?.();
    this.unwatch?.();
    this.contact?.end(!this.hasFailed);
  }

  /**
   * Returns an earlier refusal that says more than `error`, or null. Any refusal says more than an unreachable
   * node, and the master's says more than that of a node which does not lead.
   */
  private betterThan(error: RlogError): RefusedError | null {
    const { refusal, retries } = this;
    // A round tries each address once. A refusal from an earlier round may no longer be true.
    if (refusal === null || refusal.failuresSince === 0 || refusal.failuresSince >= retries.nodes) return null;
    const saysMore = error instanceof UnreachableError || (isOfFollower(error) && !isOfFollower(refusal.error));
    return saysMore ? refusal.error : null;
  }

  /**
   * Returns the recent failure that explains why the deadline `confirmMs` has passed, or null. A master
   * without a quorum holds each attempt before it refuses, so that deadline usually interrupts an attempt.
   */
  private unconfirmedCause(): RlogError | null {
    const { refusal, retries } = this;
    if (!this.isConfirming) return null;
    return refusal !== null && refusal.failuresSince < retries.nodes ? refusal.error : retries.silence;
  }

  /**
   * Whether the error ends a wait that a node was serving normally: the node has reached its own time limit,
   * is shutting down, or was deposed. If such a wait has lasted long enough, it renews the retry budget.
   */
  private endsServedWait(error: RlogError): boolean {
    if (!this.kind.isTimedByNode) return false;
    if (error instanceof RefusedError) return error.kind === 'shutting-down' || error.kind === 'deposed';
    // A write without a deadline must not renew its budget by timing out, or it could retry for ever.
    return error instanceof TimeoutError && (this.kind.effect === 'read' || Number.isFinite(this.deadline));
  }

  /**
   * Adds to a timeout's message the address at which the request waits, and for how long it has been silent.
   */
  private withWaitDetails(timeout: TimeoutError): TimeoutError {
    const { route = [], waitingSince = 0 } = this.attempt?.current ?? {};
    const address = route.at(-1);
    if (!this.isInFlight || address === undefined) return timeout;
    const seconds = Math.round((this.retries.clock.now() - waitingSince) / 100) / 10;
    return copyOf(timeout, `${timeout.message}; the request has waited at ${address} for ${seconds} s`);
  }

  /**
   * Returns the value of `stored` for a call that ends with `error`, taking all its attempts into account.
   */
  private storedAfter(error: RlogError): Stored {
    if (this.kind.effect === 'read') return false;
    return storedAfter(verdictOf(error), { mayBeStored: this.mayBeStored, mayBeRepeat: this.kind.hasGivenId === true });
  }
}

/** Whether the error is the refusal of a node that does not lead, and so cannot know what hinders the master. */
function isOfFollower(error: RlogError): boolean {
  return isRefusal(error, 'no-master') || isRefusal(error, 'standby');
}
