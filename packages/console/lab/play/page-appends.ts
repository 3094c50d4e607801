/**
 * Tells the page what becomes of the appends that it has sent. An append is known by its act, which every
 * replay reuses. Its id would not do, because a retry or another timeline may use the same id.
 */
import type { AppendOutcome } from '#console/model/source';
import type { Act } from '../cluster/acts';
import type { FromWorker } from './calls';

interface PageAppend {
  /** The number of the page's call that has performed the act. */
  readonly call: number;
  /** The simulated time of the outcome, or else of the act, in milliseconds. */
  atMs: number;
}

export class PageAppends {
  private readonly appends = new Map<Act, PageAppend>();

  constructor(private readonly post: (message: FromWorker) => void) {}

  add(act: Act, append: PageAppend): void {
    this.appends.set(act, append);
  }

  ended(act: Act, outcome: AppendOutcome, nowMs: number): void {
    const append = this.appends.get(act);
    if (append === undefined) return;
    append.atMs = nowMs;
    this.post({ type: 'ended', call: append.call, outcome });
  }

  /** Discards the appends that were sent or answered at `fromMs` or later. */
  discard(fromMs: number): void {
    for (const [act, { call, atMs }] of this.appends) {
      if (atMs < fromMs) continue;
      this.appends.delete(act);
      this.post({ type: 'discarded', call });
    }
  }
}
