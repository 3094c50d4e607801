/**
 * Operators who wait: each request for a change of the members, or for a force, goes to the machine
 * as an event, and waits for its answer.
 */

import type { ForcePlan } from '../core/election/force';
import type { ChangeMember, MemberChange, Transfer, Trim, TrimWay, Upgrade } from '../core/events';
import type { PendingRequests } from './pending-requests';

/** A process that has lost the lock without noticing hears no node: one with a better log may be up. */
const UNCONFIRMED: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The broker does not confirm that this master still has the lock of this log.',
};

export class OperatorRequests {
  /** @param confirmLock whether the broker says that this process still has the lock, if this process believes so */
  constructor(
    private readonly pending: PendingRequests,
    private readonly confirmLock: () => Promise<boolean>,
  ) {}

  /** Resolves when the configuration with this change is committed, or with the reason why it is not. */
  changeMember(type: ChangeMember['type'], node: string): Promise<MemberChange> {
    return this.pending.ask<'memberChange'>((request) => ({ type, request, node }));
  }

  /** Resolves with what the machine does. Nothing is forced unless the broker confirms the lock. */
  async force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan> {
    if (!(await this.confirmLock())) return UNCONFIRMED;
    return this.pending.ask<'force'>((request) => ({
      type: 'force',
      request,
      begin,
      approved,
      at: new Date().toISOString(),
    }));
  }

  /** Resolves when readers see the log from `before` on, or with the reason why they do not. */
  trim(before: number, published?: number, way: TrimWay = {}): Promise<Trim> {
    return this.pending.ask<'trim'>((request) => ({ type: 'trim', request, before, published, ...way }));
  }

  /** Resolves when the format record is committed, or with the reason why it is not. */
  upgrade(): Promise<Upgrade> {
    return this.pending.ask<'upgrade'>((request) => ({ type: 'upgrade', request }));
  }

  /** Resolves when the successor holds everything, or with the reason why there is none. */
  transfer(to: string | null): Promise<Transfer> {
    return this.pending.ask<'transfer'>((request) => ({ type: 'transfer', request, to }));
  }
}
