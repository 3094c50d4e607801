/**
 * Decides whether a failed call is tried again, and after which pause.
 *
 * Consecutive failures form a *series*, which may last as long as the *retry budget*, the client's `retryMs`.
 * A series first tries every address without a pause. It then tries them in quick rounds for as long as a
 * failover can take, and after that it backs off exponentially. A node's `Retry-After` replaces the backoff.
 * Progress ends the series.
 *
 * A *silence* (`SilenceError`) means that an address has answered neither the request nor a probe. It counts
 * against the budget from the time at which it began, not from the time at which it was reported.
 *
 * A *denial* is a 401 response. Denials have their own, shorter rules, because a token is either wrong or
 * being rotated.
 */
import { MovedError, RefusedError, type RlogError, SilenceError, UnreachableError } from '../errors';
import { Clock, startTimer } from './clock';
import { nextTurn } from './next-turn';

/** The longest delay that `setTimeout` accepts. A longer timer would fire at once. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;
const BACKOFF_MS = { base: 100, max: 2_000 };
/**
 * For the first `lastsMs` of a series, the cause may be a failover. All addresses are then tried in rounds,
 * with up to `pauseMs` between the rounds.
 */
const FAILOVER = { lastsMs: 3_000, pauseMs: 60 };
/**
 * A failure begins a new series if the time since the previous failure exceeds both this limit and the retry
 * budget.
 */
const FAILURE_GAP_MS_MAX = 60_000;
/**
 * A lost connection begins a new series if the previous failure is longer ago than this. A tail or a long
 * wait may lose many healthy connections over time, and those losses must not add up.
 */
const STABLE_CONNECTION_MS_MIN = 6_000;
/**
 * A tail or a wait counts as progress once a node has kept it open for half the retry budget, clamped to this
 * range.
 */
const SERVED_MS = { min: 250, max: 1_000 };

/**
 * While a token may be rotating, denials are retried for `lastsMs`, with `pauseMs` between the attempts. The
 * client and the nodes do not see a new token at the same instant, because a node polls its token file every
 * second.
 *
 * Behind a least-connections balancer, all nodes must get the new token within `lastsMs`. A node that still
 * rejects the token is idle, so the balancer can send it every retry.
 */
const ROTATION = { lastsMs: 5_000, pauseMs: 250 };
/**
 * If the client has only one address, a denied token is tried there this many times. The address may be a
 * load balancer, so each new connection may reach another node.
 */
const SOLE_ADDRESS_TRIES = 5;

/** The facts about the client's token that decide how a denial is retried. All calls share them. */
export interface TokenFacts {
  /** The token comes from a function, so it may change. */
  readonly mayRotate: boolean;
  wasAccepted: boolean;
}

/**
 * The refusals whose `Retry-After` may be true of one node only. The other nodes are tried before it is
 * honoured.
 */
const NODE_SPECIFIC_REFUSALS = [
  'no-master',
  'no-quorum',
  'recovering',
  'not-ready',
  'standby',
  'deposed',
  'shutting-down',
];

/** Whether the same request may succeed later or at another node. */
export function isRetriable(error: RlogError): boolean {
  if (error instanceof UnreachableError) return true;
  if (!(error instanceof RefusedError)) return false;
  return [408, 429, 502, 503].includes(error.status) || isProxyTimeout(error);
}

/**
 * Whether another attempt may get a different answer: the error is retriable, or it is a denial. During a
 * rotation, the nodes disagree about the token.
 */
export function mayDifferOnRetry(error: RlogError): boolean {
  return isRetriable(error) || isDenial(error);
}

export function isDenial(error: RlogError): boolean {
  return error instanceof RefusedError && error.status === 401;
}

/** Whether the error is a 504 from a proxy. A node's own 504 becomes a `TimeoutError`. */
function isProxyTimeout(error: RlogError): boolean {
  return error instanceof RefusedError && error.status === 504 && error.kind === '';
}

/** The retries of one call. */
export class Retries {
  /**
   * The current run of denials: the last 401, the number of attempts since the first 401 (inclusive), and the
   * time of the first. Progress resets it to null, and so do most other failures (see `afterFailure`).
   */
  denial: { readonly error: RlogError; readonly tries: number; readonly since: number } | null = null;
  /** The longest silence in the current series of failures. */
  silence: SilenceError | null = null;
  private failures = 0;
  /** The number of failures in this series that have led to an exponential backoff. */
  private backoffs = 0;
  private seriesBeganAt = 0;
  private lastFailureAt = Number.NEGATIVE_INFINITY;
  /** The time at which the call began. A silence counts against the budget from this time at the earliest. */
  private calledAt: number;

  constructor(
    /** The longest time that a series of failures may last. */
    private readonly budgetMs: number,
    /**
     * The number of listed addresses. A series may try each of them once, even if that exceeds the budget.
     */
    readonly nodes: number,
    private readonly token: TokenFacts | null = null,
    readonly clock: Clock = new Clock(),
  ) {
    this.calledAt = clock.now();
  }

  /**
   * Records the failure of an attempt. Returns the pause before the next attempt in milliseconds, or null if
   * the budget is spent.
   * @param error the error as the attempt threw it, before `Call.errorFor` has changed it
   */
  afterFailure(error: RlogError): number | null {
    // The client itself has abandoned this attempt, usually for a better node. That is not a failure.
    if (error instanceof MovedError) return 0;
    const now = this.clock.now();
    if (isDenial(error)) return this.afterDenial(error, now);
    // A token that was denied and has never worked is probably wrong, so the call should not wait for a node
    // that is down. Such a failure therefore counts as one more denial. A refusal without a `kind` is a
    // proxy's.
    const isDown = error instanceof UnreachableError || (error instanceof RefusedError && error.kind === '');
    if (isDown && !this.token?.wasAccepted && this.denial !== null) return this.afterDenial(this.denial.error, now);
    this.denial = null;
    // `stored` is false if the request was not served at all, as after a refused connection. Any other
    // `UnreachableError` counts as a lost connection.
    const wasConnected = (error instanceof UnreachableError && error.stored !== false) || isProxyTimeout(error);
    const failedAt = error instanceof SilenceError ? Math.max(error.silentSince, this.calledAt) : now;
    const gapMsMax = wasConnected ? STABLE_CONNECTION_MS_MIN : Math.max(FAILURE_GAP_MS_MAX, this.budgetMs);
    const beginsSeries = failedAt - this.lastFailureAt > gapMsMax;
    if (beginsSeries) {
      this.failures = 0;
      this.backoffs = 0;
      this.seriesBeganAt = failedAt;
      this.silence = null;
    }
    if (error instanceof SilenceError && error.silentMs > (this.silence?.silentMs ?? 0)) this.silence = error;
    this.lastFailureAt = now;
    this.failures += 1;
    const retryAfterMs = error instanceof RefusedError ? error.retryAfterMs : null;
    const mayBeNodeSpecific =
      retryAfterMs === null || (error instanceof RefusedError && NODE_SPECIFIC_REFUSALS.includes(error.kind));
    if (mayBeNodeSpecific && this.failures < this.nodes) return 0;
    const isFailover = mayBeNodeSpecific && now - this.seriesBeganAt < FAILOVER.lastsMs;
    const pauseMs = isFailover ? this.roundPauseMs() : (retryAfterMs ?? this.backOffMs());
    return now + pauseMs - this.seriesBeganAt > this.budgetMs ? null : pauseMs;
  }

  /**
   * Charges the budget with a silence that the call has already waited out, in a request that it shared with
   * other calls (read/gathered-reads.ts). Returns false if the budget is spent.
   */
  takeOver(error: SilenceError): boolean {
    this.calledAt = error.silentSince;
    return this.afterFailure(error) !== null;
  }

  /**
   * Returns the time at which a silence that began at `silentSince` spends the budget. A call whose token was
   * denied and has never worked has no budget for a silence. Before its first denial, such a call looks like
   * any other, and can spend the whole budget at a frozen node.
   */
  spentAt(silentSince: number): number {
    if (this.denial !== null && !this.token?.wasAccepted) return silentSince;
    const beginsSeries = silentSince - this.lastFailureAt > STABLE_CONNECTION_MS_MIN;
    return (beginsSeries ? silentSince : this.seriesBeganAt) + this.budgetMs;
  }

  /**
   * Records a denial, and returns the pause before the next attempt, or null if the call must fail. Each
   * address is tried at once. After that, the call continues only if the token may be rotating.
   */
  private afterDenial(error: RlogError, now: number): number | null {
    const { tries = 0, since = now } = this.denial ?? {};
    this.denial = { error, tries: tries + 1, since };
    if (this.token === null) return null;
    const immediateTries = this.nodes > 1 ? this.nodes : SOLE_ADDRESS_TRIES;
    if (tries + 1 < immediateTries) return 0;
    const endsAt = since + Math.min(this.budgetMs, ROTATION.lastsMs);
    // Behind a load balancer, another node may still accept a token that has worked before.
    const wasAcceptedAtSoleAddress = this.token.wasAccepted && this.nodes === 1;
    const mayBeRotating = this.token.mayRotate || wasAcceptedAtSoleAddress;
    return mayBeRotating && now + ROTATION.pauseMs <= endsAt ? ROTATION.pauseMs : null;
  }

  private roundPauseMs(): number {
    return this.failures % this.nodes === 0 ? jittered(FAILOVER.pauseMs) : 0;
  }

  private backOffMs(): number {
    this.backoffs += 1;
    return jittered(Math.min(BACKOFF_MS.base * 2 ** this.backoffs, BACKOFF_MS.max));
  }

  /**
   * Records the failure of a request behind which this call is queued, and returns whether the call must fail
   * too. Except for a denial, the first failure of a series never ends a queued call.
   */
  isSpentAfter(error: RlogError): boolean {
    return this.afterFailure(error) === null && (this.failures > 1 || this.denial !== null);
  }

  /**
   * Ends the series if a node has served a tail or a wait for long enough, counted from `since`. A connection
   * that the node drops at once renews nothing, because the call could otherwise loop for ever.
   */
  recordServed(since: number): void {
    const neededMs = Math.max(SERVED_MS.min, Math.min(SERVED_MS.max, this.budgetMs / 2));
    if (this.clock.now() - since >= neededMs) this.reset();
  }

  /** The call made progress, so its next failure begins a new series. */
  reset(): void {
    this.denial = null;
    this.silence = null;
    this.lastFailureAt = Number.NEGATIVE_INFINITY;
  }
}

function jittered(ms: number): number {
  return ms * (0.5 + Math.random() / 2);
}

/**
 * Resolves after `ms`, or as soon as the signal aborts. A pause of 0 waits for the end of the event loop's
 * turn.
 * @param clock the clock that measures the pause. Without a clock, the pause counts real time.
 */
export function pause(ms: number, signal?: AbortSignal, clock?: Clock): Promise<void> {
  const turn = ms === 0 ? nextTurn() : null;
  if (turn !== null) return clock?.during(turn) ?? turn;
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = startTimer(end, Math.min(ms, TIMER_MS_MAX), clock);
    signal?.addEventListener('abort', end, { once: true });
    if (signal?.aborted) end();
  });
}
