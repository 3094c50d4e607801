/** Planted bugs in the rules by which nodes report ready. */
import { SecondaryView } from '#secondary/core/view';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

export const PLANTED_READINESS_BUGS: readonly PlantedBug[] = [
  {
    name: 'a secondary is ready before it is a voter',
    seeds: 60,
    plant: () => replace(SecondaryView.prototype, 'awaitsPromotion', { get: () => false }),
  },
];
