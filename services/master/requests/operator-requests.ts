/**
 * Passes an operator's requests to the core: changes of membership, forces, trims, erasures and leadership
 * transfers. Each method dispatches an event, and resolves with the core's reply.
 */

import { controlRecord, decodeRecord, type EraseControl } from '#protocol/record';
import type { ForcePlan } from '../core/election/force';
import type { ChangeMember, Erase, MemberChange, Transfer, Trim, TrimOptions } from '../core/events';
import type { PendingRequests } from './pending-requests';

/**
 * The answer to a force if the broker does not confirm the lock. A process that has lost the lock without
 * noticing hears no other node, so it could overlook a node with a better log.
 */
const UNCONFIRMED: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The broker does not confirm that this master still has the lock of this log.',
};

export class OperatorRequests {
  /**
   * @param confirmLock asks the broker whether this process still holds the lock. Without a broker session it
   * resolves with true, because the core then already knows that it has no lock.
   */
  constructor(
    private readonly pending: PendingRequests,
    private readonly confirmLock: () => Promise<boolean>,
  ) {}

  /** Resolves when the configuration with this change is committed, or with the reason why it is not. */
  changeMember(type: ChangeMember['type'], node: string): Promise<MemberChange> {
    return this.pending.ask<'memberChange'>((request) => ({ type, request, node }));
  }

  /**
   * Asks the core to force, and resolves with its plan. Nothing is forced if `confirmLock` returns false.
   * @param begin `best` continues the best log that can be reached, and `new` bootstraps a log where there is
   * none
   * @param approved the id of the plan that the operator has approved. If it is absent, any plan may be
   * carried out.
   */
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

  /**
   * Resolves when readers see the log from `before` on, or with the reason why they do not.
   * @param published the seq up to which entries have reached the committed stream, if that stream is enabled
   */
  trim(before: number, published?: number, options: TrimOptions = {}): Promise<Trim> {
    return this.pending.ask<'trim'>((request) => ({ type: 'trim', request, before, published, ...options }));
  }

  /** Resolves when the erase record is committed, or with the reason why it is not. */
  async erase(control: EraseControl): Promise<Erase> {
    // No member could follow the log past a record that does not decode, so such a record throws here.
    const index = control.upTo + 1;
    decodeRecord(index, controlRecord({ index, epoch: 1, seq: control.upTo }, control).bytes);
    return await this.pending.ask<'erase'>((request) => ({ type: 'erase', request, control }));
  }

  /** Resolves when the successor holds the whole log, or with the reason why the transfer failed. */
  transfer(to: string | null): Promise<Transfer> {
    return this.pending.ask<'transfer'>((request) => ({ type: 'transfer', request, to }));
  }
}
