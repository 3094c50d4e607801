/**
 * Records what a run is still guaranteed to survive. A run starts with the status `guaranteed`, and loses it
 * with the first act after which docs/guarantees.md guarantees less:
 *
 *     guaranteed → given up   a force is prepared or begun; more than a minority is lost; a second log may be
 *                             bootstrapped beside a young one
 *                → set back   a disk is set back to an older copy of itself, which nobody can notice
 *
 * | status | what is checked |
 * | --- | --- |
 * | guaranteed | everything |
 * | given up | S1, S2, S3, S5 on each disk, S6 and S9 within each branch of a log, S7, S8, bounds, no machine throws; a client whose time is up is answered |
 * | set back | S2, S8, bounds, no machine throws; a client whose time is up is answered |
 *
 * What is not checked when given up: S4 at the end, the order of what was acknowledged, L1, and L2
 * for those who wait for ever. Store ids keep S6 within a branch however many disks are lost: a
 * lost store never votes, so what is left can stop, but not decide without those who know better.
 *
 * A disk that is swapped, or replaced by one of another log or of a former life, counts as a lost
 * one (ledger.ts says which may be lost).
 */
export type GuaranteeStatus = 'guaranteed' | 'given up' | 'set back';

export class GuaranteeLedger {
  status: GuaranteeStatus = 'guaranteed';
  /** An operator has forced a configuration, so branches of one log may go on beside each other. */
  isForced = false;
  /** The reason why the guarantee ended, or null while it holds. */
  why: string | null = null;

  get isGuaranteed(): boolean {
    return this.status === 'guaranteed';
  }

  /** Does a rule hold that needs every disk to remember what it has said? */
  get remembers(): boolean {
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
