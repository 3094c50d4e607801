/** Planted bugs in the readmission of restarted in-memory members. */

import { BrokerLink } from '#master/core/broker-link';
import { Readmission } from '#master/core/members/readmission';
import { Leader } from '#master/core/phases/leader';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

/** A lock that was lost and taken again counts as held throughout. */
function forgetsLostLocks(): () => void {
  const { becomeUp } = BrokerLink.prototype;
  return replace(BrokerLink.prototype, 'becomeUp', {
    value() {
      becomeUp.call(this);
      this.locksTaken = 1;
    },
  });
}

/** Every ack counts as the answer to the newest read round. */
function trustsOrdinaryAcks(): () => void {
  const { step } = Leader.prototype;
  return replace(Leader.prototype, 'step', {
    value(...args: Parameters<typeof step>) {
      const [event] = args;
      const { reads } = this.leadership;
      if (event.type === 'fromFollower' && event.message.type === 'ack' && reads.repeatedRound !== null)
        reads.recordAnswer(event.message, reads.repeatedRound);
      step.apply(this, args);
    },
  });
}

export const PLANTED_MEMORY_BUGS: readonly PlantedBug[] = [
  {
    name: 'restarted in-memory members are never readmitted',
    seeds: 20,
    schedule: 'restarts',
    rule: 'L1',
    plant: () => replace(Readmission.prototype, 'propose', { value: () => null }),
  },
  {
    name: 'a master that has lost its lock readmits members',
    seeds: 40,
    schedule: 'restarts after failover',
    rule: 'S6',
    plant: forgetsLostLocks,
  },
  {
    name: 'a new lock is never trusted for a readmission',
    seeds: 40,
    schedule: 'restarts',
    rule: 'L1',
    plant: () => replace(Readmission.prototype, 'trustLock', { value: () => undefined }),
  },
  {
    name: 'ordinary acks confirm a new lock',
    seeds: 40,
    schedule: 'restarts after failover',
    rule: 'S6',
    plant: trustsOrdinaryAcks,
  },
];
