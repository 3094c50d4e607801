/**
 * Operators who wait: each request for a change of the members, or for a force, goes to the machine
 * as an event, and waits for its answer.
 */

import type { ForcePlan } from '../core/election/force';
import type { ChangeMember, MemberChange, Transfer, Trim, TrimWay, Upgrade } from '../core/events';
import { PendingRequests, type RequestPort } from './pending-requests';

interface OperatorRequestsOptions extends RequestPort {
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
  readonly changes: PendingRequests<MemberChange>;
  readonly forces: PendingRequests<ForcePlan>;
  readonly trims: PendingRequests<Trim>;
  readonly upgrades: PendingRequests<Upgrade>;
  readonly transfers: PendingRequests<Transfer>;

  constructor(private readonly options: OperatorRequestsOptions) {
    this.changes = new PendingRequests(options);
    this.forces = new PendingRequests(options);
    this.trims = new PendingRequests(options);
    this.upgrades = new PendingRequests(options);
    this.transfers = new PendingRequests(options);
  }

  /** Resolves when the list that says so is committed, or with the reason why it is not. */
  changeMember(type: ChangeMember['type'], node: string): Promise<MemberChange> {
    return this.changes.ask((request) => ({ type, request, node }));
  }

  /** Resolves with what the machine does. Nothing is forced unless the broker confirms the lock. */
  async force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan> {
    if (!(await this.options.confirmLock())) return UNCONFIRMED;
    return this.forces.ask((request) => ({ type: 'force', request, begin, approved, at: new Date().toISOString() }));
  }

  /** Resolves when readers see the log from `before` on, or with the reason why they do not. */
  trim(before: number, published?: number, way: TrimWay = {}): Promise<Trim> {
    return this.trims.ask((request) => ({ type: 'trim', request, before, published, ...way }));
  }

  /** Resolves when the format record is committed, or with the reason why it is not. */
  upgrade(): Promise<Upgrade> {
    return this.upgrades.ask((request) => ({ type: 'upgrade', request }));
  }

  /** Resolves when the successor holds everything, or with the reason why there is none. */
  transfer(to: string | null): Promise<Transfer> {
    return this.transfers.ask((request) => ({ type: 'transfer', request, to }));
  }
}
