/**
 * Operators who wait: each request for a change of the members, or for a force, goes to the machine
 * as an event, and waits for its answer.
 */

import type { ForcePlan } from './core/election/force';
import type { ChangeMember, MasterEvent, MemberChange, Transfer, Trim } from './core/events';

interface OperatorRequestsOptions {
  /** A number for the next request; no other request of this node has it. */
  readonly next: () => number;
  readonly dispatch: (event: MasterEvent) => void;
  /** Whether the broker says that this process still has the lock, if this process believes so. */
  readonly confirmLock: () => Promise<boolean>;
}

/** A process that has lost the lock without noticing hears no node: one with a better log may be up. */
const UNCONFIRMED: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The broker does not confirm that this master still has the lock of this log.',
};

export class OperatorRequests {
  private readonly changes = new Map<number, (outcome: MemberChange) => void>();
  private readonly forces = new Map<number, (plan: ForcePlan) => void>();
  private readonly trims = new Map<number, (trim: Trim) => void>();
  private readonly transfers = new Map<number, (transfer: Transfer) => void>();

  constructor(private readonly options: OperatorRequestsOptions) {}

  /** Resolves when the list that says so is committed, or with the reason why it is not. */
  changeMember(type: ChangeMember['type'], node: string): Promise<MemberChange> {
    const request = this.options.next();
    return new Promise((resolve) => {
      this.changes.set(request, resolve);
      this.options.dispatch({ type, request, node });
    });
  }

  /** Resolves with what the machine does. Nothing is forced unless the broker confirms the lock. */
  async force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan> {
    if (!(await this.options.confirmLock())) return UNCONFIRMED;
    const request = this.options.next();
    return new Promise((resolve) => {
      this.forces.set(request, resolve);
      this.options.dispatch({ type: 'force', request, begin, approved, at: new Date().toISOString() });
    });
  }

  /** Resolves when readers see the log from `before` on, or with the reason why they do not. */
  trim(before: number): Promise<Trim> {
    const request = this.options.next();
    return new Promise((resolve) => {
      this.trims.set(request, resolve);
      this.options.dispatch({ type: 'trim', request, before });
    });
  }

  /** Resolves when the successor holds everything, or with the reason why there is none. */
  transfer(to: string | null): Promise<Transfer> {
    const request = this.options.next();
    return new Promise((resolve) => {
      this.transfers.set(request, resolve);
      this.options.dispatch({ type: 'transfer', request, to });
    });
  }

  /** The machine's answer to `changeMember`. */
  answerChange(request: number, outcome: MemberChange): void {
    this.changes.get(request)?.(outcome);
    this.changes.delete(request);
  }

  /** The machine's answer to `force`. */
  answerForce(request: number, plan: ForcePlan): void {
    this.forces.get(request)?.(plan);
    this.forces.delete(request);
  }

  /** The machine's answer to `trim`. */
  answerTrim(request: number, trim: Trim): void {
    this.trims.get(request)?.(trim);
    this.trims.delete(request);
  }

  /** The machine's answer to `transfer`. */
  answerTransfer(request: number, transfer: Transfer): void {
    this.transfers.get(request)?.(transfer);
    this.transfers.delete(request);
  }
}
