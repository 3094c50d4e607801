/**
 * Runs one hedged request (Dean and Barroso, "The Tail at Scale"). The original stays open beside its latest
 * copy, and the first final answer wins. failover.ts decides when a copy is sent, and where to.
 *
 * Any outcome of the original is final. For a copy, the `Sender` decides: a copy without a final answer is
 * dropped, and the original keeps waiting.
 */
import { RefusedError, type RlogError, TimeoutError } from '../errors';
import type { Attempt } from './attempt';
import type { Clock, Timer } from './clock';
import { type RequestSpec, waitRankOf } from './request-spec';
import { mayDifferOnRetry } from './retries';
import type { Waiting } from './waiting';

/** The grace periods for which a copy's final answer is held back, so that the original can still win. */
export const GRACE_MS = {
  none: 0,
  /**
   * For an answer that says less than the original's would, such as a receipt that reports the entry as
   * repeated. If both requests have waited for the same event, such as the entry's commit, the node has
   * answered both at once. The original's answer then needs only a moment to arrive.
   */
  short: 1_000,
  /** For a refusal or a timeout, where the original may still get a different answer. */
  long: 2_000,
} as const;
/**
 * A copy is delayed by the time that the body's upload takes at this rate, because a proxy may hold a request
 * back until all of it has arrived.
 */
const UPLOAD_BYTES_PER_MS = 100;

/** The final answer to a copy. */
export interface CopyAnswer<Result> {
  readonly graceMs: number;
  /**
   * Returns the copy's result. It is called only if the copy wins, after the original is aborted. It may
   * return a rejected promise, but must not throw.
   */
  readonly take: () => Result | Promise<Result>;
}

/**
 * Turns a copy's error into a final answer if the error is a node's timeout, or a refusal that every node
 * would give. Returns null for other errors.
 */
export function refusedCopy(error: unknown): CopyAnswer<never> | null {
  const isFinal =
    error instanceof TimeoutError || (error instanceof RefusedError && error.status < 500 && !mayDifferOnRetry(error));
  return isFinal ? { graceMs: GRACE_MS.long, take: () => Promise.reject(error) } : null;
}

/**
 * Sends a request and its copies. The client's token function, if any, has already been called, and `spec`
 * carries the access token that it returned. The `spec` of a copy also has the copy's address in `baseUrl`.
 */
export interface Sender<Result> {
  mayCopy(): boolean;
  send(spec: RequestSpec, original: Attempt): Promise<Result>;
  /** Resolves with null if the copy gets no final answer. Never rejects. */
  copy(spec: RequestSpec, copy: Attempt): Promise<CopyAnswer<Result> | null>;
}

/**
 * Returns the two values that decide how long a request waits at a silent address:
 *
 * - `moves` counts the attempts that the call has abandoned since its last progress, in order to send the
 *   request again. Each of them doubles the tolerated silence.
 * - `retries` is the call's retry budget. The request stays open until the silence has spent that budget.
 *   With null, it fails after `UNRESPONSIVE_AFTER_MS` (waiting.ts).
 *
 * A request that `baseUrl` pins to one address cannot move, so it gets null. The pin holds for this attempt
 * only, so the call then has budget left to try another node.
 */
export function waitLimitsOf({ baseUrl }: RequestSpec, attempt: Attempt): Waiting['attempt'] {
  return baseUrl === undefined ? attempt : { moves: attempt.moves, retries: null };
}

/**
 * The race between an original and its copies. liveness.ts watches it as a `Waiting` request (waiting.ts),
 * and calls `sendCopy`, `withdrawCopy` and `end`. The original and each copy run in a *branch*: a child of
 * the call's `Attempt` that can be aborted alone.
 */
export class Hedge<Result> implements Waiting {
  readonly copies: { count: number; lastAt: number; readonly uploadMs: number };
  readonly result: Promise<Result>;
  hasCopyWon = false;
  private isOver = false;
  private readonly original: Attempt;
  private copy: Attempt | null = null;
  /** The timer of a copy's answer that is in its grace period. No further copy is sent once it is set. */
  private grace: Timer | undefined;
  private resolve!: (result: Result | Promise<Result>) => void;
  private reject!: (error: unknown) => void;

  /**
   * Sends the original.
   * @param needs the kind of node that can serve the request, or null if the request must stay at its address
   * @param silenceMsMax the silence after which a copy may be sent
   */
  constructor(
    private readonly request: {
      readonly spec: RequestSpec;
      readonly attempt: Attempt;
      readonly sender: Sender<Result>;
    },
    readonly needs: Waiting['needs'],
    readonly silenceMsMax: number,
    private readonly clock: Clock,
  ) {
    const { spec, attempt, sender } = request;
    this.copies = { count: 0, lastAt: 0, uploadMs: (spec.body?.length ?? 0) / UPLOAD_BYTES_PER_MS };
    this.original = attempt.branch();
    attempt.current = this.original;
    this.result = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    sender.send(spec, this.original).then(
      (result) => this.declareWinner(this.original) && this.resolve(result),
      (error: unknown) => this.declareWinner(this.original) && this.reject(error),
    );
  }

  get baseUrl(): string {
    return this.original.route.at(-1) ?? '';
  }

  get since(): number {
    return this.original.waitingSince;
  }

  get attempt(): Waiting['attempt'] {
    return waitLimitsOf(this.request.spec, this.request.attempt);
  }

  /**
   * How likely it is that the request is silent only because it waits for a node that is down, as with
   * `w=all`. A copy would not help then, so requests with a lower rank are preferred for hedging.
   */
  get waitRank(): number {
    return waitRankOf(this.request.spec);
  }

  /** The action after `silenceMsMax` of silence: `hedge` sends a copy, and null sends none. */
  get remedy(): Waiting['remedy'] {
    return this.grace === undefined && this.request.sender.mayCopy() ? 'hedge' : null;
  }

  /** Aborts the current copy if it waits at the original's address, to free its connection for probes. */
  withdrawCopy(): void {
    if (this.copy?.route.at(-1) === this.baseUrl) this.copy?.abort();
  }

  /** Sends a new copy to `baseUrl`, and aborts the previous copy. */
  sendCopy(baseUrl: string): void {
    const { spec, attempt, sender } = this.request;
    this.copy?.abort();
    const copy = attempt.branch();
    this.copy = copy;
    this.copies.count += 1;
    this.copies.lastAt = this.clock.now();
    attempt.isHedged = true;
    // A copy to the original's address needs a new connection, so that a load balancer can pick another node.
    void sender.copy({ ...spec, baseUrl, isFresh: baseUrl === this.baseUrl }, copy).then((answer) => {
      if (answer === null || copy.signal.aborted) return copy.abort();
      const win = (): unknown => this.declareWinner(copy) && this.resolve(answer.take());
      if (answer.graceMs === GRACE_MS.none) win();
      else this.grace = this.clock.setTimer(win, answer.graceMs);
    });
  }

  /** Fails the request with `error` and aborts both branches, unless the race is already over. */
  end(error: RlogError): void {
    // The error becomes the original's outcome, which is always final.
    if (!this.declareWinner(this.original)) return;
    this.original.abort(error);
    this.reject(error);
  }

  /**
   * Ends the race in favour of `winner`, and aborts the other branch. Returns false if the race was already
   * over.
   */
  private declareWinner(winner: Attempt): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.hasCopyWon = winner !== this.original;
    // The retry logic sees only the parent attempt. It needs the winner's addresses (`route`), and whether
    // the node refused the winner because of its load (`isShed`).
    this.request.attempt.current = winner;
    this.request.attempt.route = winner.route;
    this.request.attempt.isShed = winner.isShed;
    this.clock.clearTimer(this.grace);
    (this.hasCopyWon ? this.original : this.copy)?.abort();
    return true;
  }
}
