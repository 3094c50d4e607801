/** Planted bugs that take a late or repeated message for news. */
import { SessionOrder } from '#master/core/members/session-order';
import { ReplicaLog } from '#protocol/log/replica-log';
import { Reporter } from '#secondary/core/reporter';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

export const PLANTED_STRAGGLER_BUGS: readonly PlantedBug[] = [
  {
    name: 'a repeated join that counts as a rollback',
    seeds: 20,
    stragglers: true,
    rule: 'S11',
    plant: () => replace(SessionOrder.prototype, 'isAtOrBefore', { value: () => false }),
  },
  {
    name: 'a late join of an ended session that costs the store its id',
    seeds: 400,
    stragglers: true,
    rule: 'S11',
    plant: () => replace(Reporter.prototype, 'isInSession', { value: () => true }),
  },
  {
    name: 'a late `diverged` that truncates fetched records',
    seeds: 400,
    stragglers: true,
    schedule: 'figure 8',
    plant: () => replace(ReplicaLog.prototype, 'isOutdated', { value: () => false }),
  },
];
