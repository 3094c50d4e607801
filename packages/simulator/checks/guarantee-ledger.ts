/**
 * Records which guarantees still apply to a run, so that the checkers skip the rules that may be broken. The
 * nemesis updates the status before an act for which docs/guarantees.md promises less:
 *
 *     guaranteed → given up   a master accepts a request to force; more than a minority of the stores is
 *                             lost; or a second log could be bootstrapped beside the first
 *     any status → set back   a disk is rolled back to an older copy of itself, which may go unnoticed
 *
 * | Status | Main rules that are checked (see README.md) |
 * | --- | --- |
 * | guaranteed | All rules. |
 * | given up | S1, S2, S3, S7, S8 and `bounds`; S5 on each disk; S6 and S9 within each branch of a log. |
 * | set back | S2, S8 and `bounds`. |
 *
 * In every status, no state machine may throw, and a client whose timeout has expired must get an answer.
 *
 * A run that is `given up` may lose or reorder acknowledged appends (S4 at the end, and `order`). Its logs
 * need not converge (L1), and a client without a timeout may wait forever (L2).
 *
 * Within a branch, committed records still never change (S6), however many disks are lost. A replaced store
 * has a new id and cannot vote for the lost one, so the remaining nodes may stall but cannot form a false
 * majority.
 *
 * A node also loses its disk when it gets a different one: another node's, one of another log, or one that
 * was lost earlier. ledger.ts decides which disks may be lost.
 */
export type GuaranteeStatus = 'guaranteed' | 'given up' | 'set back';

export class GuaranteeLedger {
  status: GuaranteeStatus = 'guaranteed';
  /** An operator has forced a configuration, so several branches of one log may be running at once. */
  isForced = false;
  /** The reason why the guarantee ended, or null while it holds. */
  why: string | null = null;

  get isGuaranteed(): boolean {
    return this.status === 'guaranteed';
  }

  /** Whether every disk still remembers its votes and acks, which many rules assume. A rollback ends this. */
  get hasNoRollback(): boolean {
    return this.status !== 'set back';
  }

  giveUp(why: string): void {
    this.why ??= why;
    if (this.status === 'guaranteed') this.status = 'given up';
  }

  force(): void {
    this.isForced = true;
    this.giveUp('a force');
  }

  setBack(node: string): void {
    this.why ??= `${node} is set back`;
    this.status = 'set back';
  }
}
