import type { Retries } from './retries';

/** One attempt of a call, or one copy of its request. Aborting it closes its connections. */
export class Attempt extends AbortController {
  /** The nodes that its last request went to: the first, and those that it was redirected to. */
  route: string[] = [];
  /** When that request was sent, or last got bytes. */
  heardAt = 0;
  /** The node has refused it for its load, to which new connections would only add. */
  isShed = false;
  /** A copy was sent, which may take effect whatever the answer says. */
  isHedged = false;
  /** The branch that carries its latest request: the original, or a copy that has won. */
  current: Attempt | null = null;
  private branches: readonly Attempt[] = [];

  /**
   * @param moves how often the call has moved since its last progress. Each move doubles the tolerated
   * silence, as the path may be slow.
   * @param retries of the call. A request stays open at a silent address until they are spent; null: it has none.
   */
  constructor(
    readonly moves: number = 0,
    readonly retries: Pick<Retries, 'spentAt'> | null = null,
  ) {
    super();
  }

  /** An attempt that is aborted with this one, or alone. */
  branch(): Attempt {
    const branch = new Attempt(this.moves, this.retries);
    if (this.signal.aborted) branch.abort(this.signal.reason);
    this.branches = [...this.branches.filter(({ signal }) => !signal.aborted), branch];
    return branch;
  }

  override abort(reason?: unknown): void {
    super.abort(reason);
    for (const branch of this.branches) branch.abort(reason);
  }
}
