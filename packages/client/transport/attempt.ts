import type { Retries } from './retries';

/**
 * One attempt of a call. Each retry is a new attempt. Aborting an attempt closes its connections.
 *
 * hedge.ts gives the original request and each copy a child `Attempt`, called a *branch*, so that the loser
 * can be aborted alone.
 */
export class Attempt extends AbortController {
  /**
   * The addresses that the latest request went to: first the chosen address, then the targets of redirects.
   */
  route: string[] = [];
  /**
   * The time at which the latest request was sent, or began to wait for the next chunk of its response body.
   */
  waitingSince = 0;
  /**
   * The node has refused the request because of its load. New connections would add to that load, so the
   * client keeps its open connections.
   */
  isShed = false;
  /** A copy of the request was sent. The copy may take effect even if the original is refused. */
  isHedged = false;
  /**
   * The branch that carries the latest request: the original, or a copy that has won. It is null before the
   * first request.
   */
  current: Attempt | null = null;
  private branches: readonly Attempt[] = [];

  /**
   * @param moves the number of attempts since the call's last progress that the client has abandoned in order
   * to send the request again (`MovedError`). Each of them doubles the tolerated silence, because the network
   * path may simply be slow.
   * @param retries the call's retry budget. A request stays open at a silent address until that budget is
   * spent. With null, the request fails there after `UNRESPONSIVE_AFTER_MS`.
   */
  constructor(
    readonly moves: number = 0,
    readonly retries: Pick<Retries, 'spentAt'> | null = null,
  ) {
    super();
  }

  /** Returns a new branch, which is aborted together with this attempt and can also be aborted alone. */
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
