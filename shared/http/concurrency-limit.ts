/** Bounds how many requests of a kind a node serves at once. */
import { PROBLEM_KINDS, type Problem, ProblemError } from './problem';

/** A limited number of slots, each for one request. */
export class ConcurrencyLimit {
  private taken = 0;

  /** @param what the requests are, in the plural, for the refusal */
  constructor(
    private readonly max: number,
    private readonly what: string,
  ) {}

  /** One free slot admits all `count`. Throws a `ProblemError` (503 `overloaded`) when none is free. */
  take(count = 1): void {
    if (this.taken >= this.max) throw new ProblemError(overloaded(`${this.max} ${this.what} already`));
    this.taken += count;
  }

  /** Gives slots back. */
  give(count = 1): void {
    this.taken -= count;
  }

  /** Runs `work` in a slot of its own, which it has until the promise settles. */
  async within<Result>(work: () => Promise<Result>): Promise<Result> {
    this.take();
    try {
      return await work();
    } finally {
      this.give();
    }
  }
}

/** Creates the node-wide limit on requests that wait for a seq, for replication or for the members. */
export function waitingLimit(max: number): ConcurrencyLimit {
  return new ConcurrencyLimit(max, 'requests wait here');
}

/** A limit of this node is reached; `detail` says which. */
export function overloaded(detail: string): Problem {
  return { kind: PROBLEM_KINDS.overloaded, detail: `${detail}, which is the limit`, headers: { 'Retry-After': '1' } };
}
