/** Planted bugs that leave the lock with two holders. */
import { ForceOrder } from '#master/core/election/force-order';
import { ExclusiveQueues } from '#simulator/model/exclusive-queues';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

function takesSilenceForNoHolder(): () => void {
  const { probe } = ExclusiveQueues.prototype;
  return replace(ExclusiveQueues.prototype, 'probe', {
    value(...[from, queue, answered]: Parameters<typeof probe>) {
      probe.call(this, from, queue, (state) => answered(state === 'unknown' ? 'none' : state));
    },
  });
}

const FALLBACK = { seeds: 20, schedule: 'fallback lock', rule: 'lock' } as const;

export const PLANTED_LOCK_BUGS: readonly PlantedBug[] = [
  { ...FALLBACK, name: 'an unanswered probe counts as no holder of the lock', plant: takesSilenceForNoHolder },
  {
    ...FALLBACK,
    name: 'a deposed master keeps the lock',
    plant: () => replace(ForceOrder.prototype, 'keepsLock', { value: () => true }),
  },
];
