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

  /**
   * Takes `count` slots. One free slot is enough, so the total can exceed `max`. Throws a `ProblemError` (503
   * `overloaded`) if no slot is free.
   */
  take(count = 1): void {
    if (this.taken >= this.max) throw new ProblemError(overloaded(`${this.max} ${this.what} already`));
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
 * Creates the node-wide limit on waiting requests. These include reads that wait for a seq or a read round,
 * requests for an entry's replication, membership changes and trims. Appends do not count.
 */
export function waitingLimit(max: number): ConcurrencyLimit {
  return new ConcurrencyLimit(max, 'requests wait here');
}

/** Returns the problem (503) for a request that exceeds a limit of this node. `detail` names the limit. */
export function overloaded(detail: string): Problem {
  return { kind: PROBLEM_KINDS.overloaded, detail: `${detail}, which is the limit`, headers: { 'Retry-After': '1' } };
}
