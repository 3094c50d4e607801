/** Planted bugs in the readmission of restarted in-memory members. */
import { BrokerLink } from '#master/core/broker-link';
import { Readmission } from '#master/core/members/readmission';
import type { PlantedBug } from './planted-bug';
import { replace } from './planting';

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
];
