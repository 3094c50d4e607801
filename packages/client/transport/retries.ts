/** Decides when a failed call is tried again, and when it is given up. */
import { MovedError, RefusedError, type RlogError, SilenceError, UnreachableError } from '../errors';
import { Clock, startTimer } from './clock';
import { nextTurn } from './next-turn';

/** A longer timer would fire at once. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;
const BACKOFF_MS = { base: 100, max: 2_000 };
/** So long, a failure may be a failover: all nodes are asked in rounds, with this pause between them. */
const FAILOVER = { lastsMs: 3_000, pauseMs: 60 };
/**
 * Failures that are further apart than this, and than the retry budget, are no series, so the later one
 * starts a new budget.
 */
const FAILURE_GAP_MS_MAX = 60_000;
/**
 * The loss of a connection that has lasted longer than this starts a new retry budget, because a tail or a
 * long wait may lose many sound connections.
 */
const STABLE_CONNECTION_MS_MIN = 6_000;
/** A tail or a wait that a node has kept open so long was a success. Less for a short budget, down to `min`. */
const SERVED_MS = { min: 250, max: 1_000 };

/** Client and node do not see a new token at the same instant: a node polls its file every second. */
const ROTATION = { lastsMs: 5_000, pauseMs: 250 };
/** A sole address may be a balancer, so a token is tried on so many new connections. */
const SOLE_ADDRESS_TRIES = 5;

/** What is known of the client's token. */
export interface TokenFacts {
  /** A function gives it, so it may change. */
  readonly mayRotate: boolean;
  wasAccepted: boolean;
}

/** These may be true of one node only, so the others are tried before `Retry-After` is honoured. */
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

/** Whether another node may answer differently. During a rotation, nodes disagree about the token. */
export function isNodeSpecific(error: RlogError): boolean {
  return isRetriable(error) || isDenial(error);
}

function isDenial(error: RlogError): boolean {
  return error instanceof RefusedError && error.status === 401;
}

function isProxyTimeout(error: RlogError): boolean {
  return error instanceof RefusedError && error.status === 504 && error.kind === '';
}

/** The retries of one call. */
export class Retries {
  /** The last 401, unless a node has accepted the token since, and the attempts from the first one on. */
  denial: { readonly error: RlogError; readonly tries: number; readonly since: number } | null = null;
  /** The longest silence in the current series of failures. */
  silence: SilenceError | null = null;
  private failures = 0;
  /** Those of the failures that came after a failover would have ended. */
  private lateFailures = 0;
  private seriesBeganAt = 0;
  private lastFailureAt = Number.NEGATIVE_INFINITY;
  private calledAt: number;

  constructor(
    /** How long a series of failures may last. */
    private readonly budgetMs: number,
    /** Number of nodes; each is asked once, whatever the budget. */
    readonly nodes: number,
    private readonly token: TokenFacts | null = null,
    readonly clock: Clock = new Clock(),
  ) {
    this.calledAt = clock.now();
  }

  /**
   * Notes the failure of an attempt, as it was thrown. Returns the pause before the next attempt, in
   * ms; null: the budget is spent.
   */
  afterFailure(error: RlogError): number | null {
    if (error instanceof MovedError) return 0;
    const now = this.clock.now();
    // A token that has never worked is probably wrong, so the call does not wait for a node that is down.
    const isDown = error instanceof UnreachableError || (error instanceof RefusedError && error.kind === '');
    const keepsDenial = isDown && !this.token?.wasAccepted;
    const denied = isDenial(error) ? error : keepsDenial && this.denial?.error;
    if (denied) return this.afterDenial(denied, now);
    this.denial = null;
    const wasConnected = (error instanceof UnreachableError && error.stored !== false) || isProxyTimeout(error);
    const failedAt = error instanceof SilenceError ? Math.max(error.silentSince, this.calledAt) : now;
    const gapMsMax = wasConnected ? STABLE_CONNECTION_MS_MIN : Math.max(FAILURE_GAP_MS_MAX, this.budgetMs);
    const beginsSeries = failedAt - this.lastFailureAt > gapMsMax;
    if (beginsSeries) {
      this.failures = 0;
      this.lateFailures = 0;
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

  /** Counts a silence that the call has waited out in another's request. False: the budget is spent. */
  takeOver(error: SilenceError): boolean {
    this.calledAt = error.silentSince;
    return this.afterFailure(error) !== null;
  }

  /** When a silence that began at this time has spent the budget. A token that was refused waits for none. */
  spentAt(silentSince: number): number {
    if (this.denial !== null && !this.token?.wasAccepted) return silentSince;
    const beginsSeries = silentSince - this.lastFailureAt > STABLE_CONNECTION_MS_MIN;
    return (beginsSeries ? silentSince : this.seriesBeganAt) + this.budgetMs;
  }

  private afterDenial(error: RlogError, now: number): number | null {
    const { tries = 0, since = now } = this.denial ?? {};
    this.denial = { error, tries: tries + 1, since };
    if (this.token === null) return null;
    const immediateTries = this.nodes > 1 ? this.nodes : SOLE_ADDRESS_TRIES;
    if (tries + 1 < immediateTries) return 0;
    const endsAt = since + Math.min(this.budgetMs, ROTATION.lastsMs);
    const isRotating = this.token.mayRotate || (this.token.wasAccepted && this.nodes === 1);
    return isRotating && now + ROTATION.pauseMs <= endsAt ? ROTATION.pauseMs : null;
  }

  private roundPauseMs(): number {
    return this.failures % this.nodes === 0 ? jittered(FAILOVER.pauseMs) : 0;
  }

  private backOffMs(): number {
    this.lateFailures += 1;
    return jittered(Math.min(BACKOFF_MS.base * 2 ** this.lateFailures, BACKOFF_MS.max));
  }

  /** As `afterFailure`, for a call that waits behind the failed one; true: the budget is spent. */
  isSpentAfter(error: RlogError): boolean {
    return this.afterFailure(error) === null && (this.failures > 1 || this.denial !== null);
  }

  /** A node has served a tail or a wait since then. One that it drops at once renews nothing, so it cannot loop. */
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
 * Resolves after `ms`, or as soon as the signal aborts.
 * @param clock measures the pause between two attempts. Without a clock, the pause counts real time.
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
