/**
 * Tells the page what becomes of the appends that it has sent. An append is known by its act, which every
 * replay reuses. Its id would not do, because a retry or another timeline may use the same id.
 */
import type { AppendOutcome } from '#console/model/source';
import type { Act } from '../cluster/acts';
import { LabCluster } from '../cluster/lab-cluster';
import type { Stage } from '../cluster/stage';
import type { FromWorker } from './calls';

interface PageAppend {
  /** The number of the page's call that has performed the act. */
  readonly call: number;
  /** The stage that has reported the outcome which the page shows, or null while the append waits. */
  endedIn: Stage | null;
}

export class PageAppends {
  private readonly appends = new Map<Act, PageAppend>();

  constructor(private readonly post: (message: FromWorker) => void) {}

  add(act: Act, call: number): void {
    this.appends.set(act, { call, endedIn: null });
  }

  ended(act: Act, outcome: AppendOutcome, stage: Stage): void {
    const append = this.appends.get(act);
    if (append === undefined) return;
    append.endedIn = stage;
    this.post({ type: 'outcome', call: append.call, outcome });
  }

  /**
   * Takes back all that has not happened on this stage. A rewind builds a new stage, so this must be called
   * once its replay has ended.
   */
  reconcile(stage: Stage): void {
    const performed = new Set(stage instanceof LabCluster ? stage.acts.map(({ act }) => act) : []);
    for (const [act, append] of this.appends) {
      const { call, endedIn } = append;
      if (!performed.has(act)) {
        this.appends.delete(act);
        this.post({ type: 'discarded', call });
      } else if (endedIn !== null && endedIn !== stage) {
        append.endedIn = null;
        this.post({ type: 'outcome', call, outcome: null });
      }
    }
  }
}
