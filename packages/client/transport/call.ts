/**
 * One call of the client over all its attempts: its deadline, its signal, its retry budget, and what
 * is known about whether it stored anything. Appends, reads and all other requests share these rules.
 */
import {
  abortedError,
  copyOf,
  RefusedError,
  type RlogError,
  type Stored,
  TimeoutError,
  UnreachableError,
} from '../errors';
import type { Attempt } from './attempt';
import { type Clock, startTimer } from './clock';
import { type Contact, contactOf } from './outages';
import { isNodeSpecific, isRetriable, type Retries, TIMER_MS_MAX } from './retries';
import { whenAborted } from './shared-aborts';

export interface CallOptions {
  /** One deadline over all attempts, in ms. Left out: as long as it takes. */
  readonly timeoutMs?: number | undefined;
  /** Ends the call. An entry that was sent may be appended all the same. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a call that the client makes by itself, for an update or a consumer. */
export interface OwnCallOptions extends CallOptions {
  /**
   * `timeoutMs` stands for `retryMs`, and is no deadline of the caller. So it skips pauses, as `retryMs`
   * does.
   */
  readonly skipsPauses?: boolean;
}

export interface CallKind {
  /** `read` stores nothing, `idempotent` may be sent twice, `once` must not take effect twice. */
  readonly effect: 'read' | 'idempotent' | 'once';
  /** The node is given the remaining time, and answers with what it knows when that has passed. */
  readonly isTimedByNode: boolean;
  /** Of the entries that it appends. */
  readonly ids?: readonly string[];
  /** The caller chose an id, so an earlier call may have stored the entry. */
  readonly hasGivenId?: boolean;
}

/**
 * A call that the node times waits this long beyond its deadline for the node's own timeout answer, which
 * says more than the client's timeout can.
 */
const NODE_TIMEOUT_GRACE_MS = 1_000;
/** Less time than this is not worth another attempt. */
export const ATTEMPT_MS_MIN = 20;

export class Call {
  /** Only for the calls of a consumer or a subscription. */
  readonly contact: Contact | undefined;
  private hasFailed = false;
  private isInFlight = false;
  private sentAt = 0;
  private attempt: Attempt | null = null;
  /** An attempt of this call may have stored the entry. */
  private mayBeStored = false;
  /** The last refusal by a node, and the number of attempts that have failed since. */
  private refusal: { readonly error: RefusedError; later: number } | null = null;
  private deadline: number;
  /** Measures the deadline. Without a clock, the deadline is in real time. */
  private readonly deadlineClock: Clock | undefined;
  private cancelTimer: (() => void) | undefined;
  private unwatch: (() => void) | undefined;

  constructor(
    private readonly kind: CallKind,
    private readonly options: OwnCallOptions,
    readonly retries: Retries,
  ) {
    this.deadlineClock = options.skipsPauses ? retries.clock : undefined;
    this.deadline = (this.deadlineClock ?? performance).now() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
    this.contact = contactOf(options.signal, retries.clock, () => this.attempt?.current?.route.at(-1));
  }

  /** Remaining time in ms, 0 or more; infinite without a deadline. */
  get leftMs(): number {
    return Math.max(0, this.deadline - (this.deadlineClock ?? performance).now());
  }

  /** Calls `interrupt` when the deadline passes or the signal aborts, unless `end` came first. */
  watch(interrupt: (error: RlogError) => void): void {
    const { signal, timeoutMs } = this.options;
    const storedSoFar = (): Stored => (this.isInFlight ? 'unknown' : false);
    const end = (error: RlogError): void =>
      interrupt(error instanceof TimeoutError ? this.withWaitDetails(error) : error);
    const expire = (): void => end(new TimeoutError('no answer came in time', storedSoFar(), null));
    const onDeadline = (): void => {
      if (this.isInFlight && this.kind.isTimedByNode)
        this.cancelTimer = startTimer(expire, NODE_TIMEOUT_GRACE_MS, this.deadlineClock);
      else expire();
    };
    if (signal?.aborted) return interrupt(abortedError(signal, false));
    this.contact?.expectAnswer();
    this.unwatch = signal && whenAborted(signal, () => end(abortedError(signal, storedSoFar())));
    if (timeoutMs === undefined || timeoutMs >= TIMER_MS_MAX) return;
    // A very short timeout asks the node not to wait; the request still needs time to leave.
    const ms = this.kind.isTimedByNode ? Math.max(timeoutMs, NODE_TIMEOUT_GRACE_MS / 4) : timeoutMs;
    this.cancelTimer = startTimer(onDeadline, ms, this.deadlineClock);
  }

  sent(attempt: Attempt): void {
    this.attempt = attempt;
    this.isInFlight = true;
    this.sentAt = this.retries.clock.now();
  }

  /** The attempt in flight ended with this error; null: it was abandoned without an answer. */
  returned(error: RlogError | null): void {
    if (this.isInFlight && error !== null && this.endsWait(error)) this.retries.recordServed(this.sentAt);
    this.isInFlight = false;
    if (error !== null) this.contact?.recordFailure(error);
    this.mayBeStored ||= error === null || mayHaveStored(error);
    if (error instanceof RefusedError && isNodeSpecific(error)) this.refusal = { error, later: 0 };
    else if (this.refusal !== null) this.refusal.later += 1;
  }

  /** A copy of the attempt may take effect, whatever the answer says. */
  hedged(): void {
    this.mayBeStored = true;
  }

  /** The attempt in flight has done a part of the call. */
  advanced(): void {
    this.isInFlight = false;
  }

  /** The pause before the next attempt, in ms; null: the call ends with this error. */
  pauseAfter(error: RlogError): number | null {
    if (this.kind.effect === 'once' && this.mayBeStored) return null;
    // A node may have a shorter time limit than the caller.
    const timedOutEarly = error instanceof TimeoutError && this.kind.effect === 'idempotent';
    const pauseMs = isNodeSpecific(error) || timedOutEarly ? this.retries.afterFailure(error) : null;
    if (pauseMs === null || (pauseMs === 0 && !timedOutEarly)) return pauseMs;
    return this.hasTimeAfter(pauseMs) ? pauseMs : null;
  }

  hasTimeAfter(pauseMs: number): boolean {
    return pauseMs + ATTEMPT_MS_MIN < this.leftMs;
  }

  /** The caller has begun to receive a stream, and from now on sets the pace. */
  liftDeadline(): void {
    this.deadline = Number.POSITIVE_INFINITY;
    this.cancelTimer?.();
  }

  /** The error for the caller: with `stored` over all attempts, and the ids to retry with. */
  errorFor(error: RlogError): RlogError {
    this.hasFailed = true;
    return this.causeOf(error).withStored(this.storedAfter(error), this.kind.ids);
  }

  /**
   * Returns the failure that best explains why the call ends with `error`. A round over the nodes may end at
   * one that is down, while another has said why the log is unavailable, or has kept the call waiting.
   */
  causeOf(error: RlogError): RlogError {
    const { refusal } = this;
    const { denial, silence, nodes } = this.retries;
    if (denial !== null && isRetriable(error)) return denial.error;
    const isOfThisRound = refusal !== null && refusal.later > 0 && refusal.later < nodes;
    const cause = isOfThisRound && error instanceof UnreachableError ? refusal.error : error;
    if (silence === null || !(isRetriable(cause) || cause instanceof TimeoutError)) return cause;
    return cause instanceof UnreachableError ? silence : copyOf(cause, `${cause.message}; ${silence.message}`);
  }

  end(): void {
    this.cancelTimer?.();
    this.unwatch?.();
    this.contact?.end(!this.hasFailed);
  }

  /** Whether a node has ended a wait that it was serving: at its own limit, its shutdown or a failover. */
  private endsWait(error: RlogError): boolean {
    if (!this.kind.isTimedByNode) return false;
    if (error instanceof RefusedError) return error.kind === 'shutting-down' || error.kind === 'deposed';
    // Only the budget ends the timeouts of an append without a deadline.
    return error instanceof TimeoutError && (this.kind.effect === 'read' || Number.isFinite(this.deadline));
  }

  /** Adds to a timeout where the request in flight has waited, and for how long the client has listened. */
  private withWaitDetails(timeout: TimeoutError): TimeoutError {
    const { route = [], heardAt = 0 } = this.attempt?.current ?? {};
    const address = route.at(-1);
    if (!this.isInFlight || address === undefined) return timeout;
    const seconds = Math.round((this.retries.clock.now() - heardAt) / 100) / 10;
    return copyOf(timeout, `${timeout.message}; the request has waited at ${address} for ${seconds} s`);
  }

  private storedAfter(error: RlogError): Stored {
    if (this.kind.effect === 'read') return false;
    if (mayHaveStored(error)) return error.stored;
    if (this.mayBeStored) return 'unknown';
    if (this.kind.hasGivenId !== true) return false;
    // Only a node can say that an id is not in the log. With `ids-known`, a part of a bulk append is.
    const isVerdict = error instanceof RefusedError && error.kind !== '' && error.kind !== 'ids-known';
    return isVerdict ? error.stored : 'unknown';
  }
}

/** Whether the attempt itself may have stored something, whatever earlier ones did. */
function mayHaveStored(error: RlogError): boolean {
  return error.stored !== false && !(error instanceof RefusedError && error.problem.appended === false);
}
