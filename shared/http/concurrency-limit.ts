/**
 * Limits how many requests of one kind a node serves at once. A request above the limit gets 503 and is not
 * queued.
 */
import { PROBLEM_KINDS, type Problem, ProblemError } from './problem';

/** A fixed number of slots. A request normally takes one slot, and gives it back when it ends. */
export class ConcurrencyLimit {
  private taken = 0;

  /**
   * @param what describes the requests in the 503's message. With "backups are being sent", the message
   * begins "<max> backups are being sent already".
   */
  constructor(
    private readonly max: number,
    private readonly what: string,
  ) {}

  get isFull(): boolean {
    return this.taken >= this.max;
  }

  /** Returns the error (503 `overloaded`) for a request that finds no free slot. */
  refusal(): ProblemError {
    return new ProblemError(overloaded(`${this.max} ${this.what} already`));
  }

  /**
   * Takes `count` slots. One free slot is enough, so the total can exceed `max`. Throws a `ProblemError` (503
   * `overloaded`) if no slot is free.
   */
  take(count = 1): void {
    if (this.isFull) throw this.refusal();
    this.taken += count;
  }

  /** Gives slots back. */
  give(count = 1): void {
    this.taken -= count;
  }

  /**
   * Runs `work` in one slot, which is given back when the promise settles. Rejects with 503 if no slot is
   * free.
   */
  async within<Result>(work: () => Promise<Result>): Promise<Result> {
    this.take();
    try {
      return await work();
    } finally {
      this.give();
    }
  }
}

/**
 * Gives each kind of request a limit of its own.
 *
 * During an outage, the requests of one kind pile up until their limit is reached. With a shared limit, they
 * would lock out requests that the outage does not affect, and the operator's command that would end it.
 */
export class KindLimits {
  private readonly limits = new Map<string, ConcurrencyLimit>();

  constructor(private readonly max: number) {}

  /**
   * Returns the limit of one kind.
   * @param what names the kind, and describes it as for `ConcurrencyLimit`. Limits are never deleted, so a
   * client must not be able to make up new names.
   */
  of(what: string): ConcurrencyLimit {
    return this.limits.getOrInsertComputed(what, () => new ConcurrencyLimit(this.max, what));
  }
}

/** Returns the problem (503) for a request that exceeds a limit of this node. `detail` names the limit. */
export function overloaded(detail: string): Problem {
  return { kind: PROBLEM_KINDS.overloaded, detail: `${detail}, which is the limit`, headers: { 'Retry-After': '1' } };
}
