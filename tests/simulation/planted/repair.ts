/** Planted bugs in the repair of damaged records. */
import { Repair, type RepairFacts } from '#protocol/log/repair';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

function withFacts(change: (facts: RepairFacts, repair: Repair) => RepairFacts): () => void {
  const { tick } = Repair.prototype;
  return replace(Repair.prototype, 'tick', {
    value(now: number, facts: RepairFacts) {
      return tick.call(this, now, change(facts, this));
    },
  });
}

export const PLANTED_REPAIR_BUGS: readonly PlantedBug[] = [
  {
    name: 'a repair asks only one voter',
    seeds: 20,
    schedule: 'bit rot',
    plant: () =>
      withFacts((facts, repair) => {
        const voters = facts.outline.newestConfiguration().members?.voters ?? [];
        for (const { node } of voters.filter((voter) => voter.node !== facts.node).slice(1))
          Reflect.get(repair, 'tried').add(node);
        return facts;
      }),
  },
  {
    name: 'a repair drops a damaged record that is retained',
    seeds: 20,
    schedule: 'bit rot',
    rule: 'S2',
    plant: () => withFacts((facts) => ({ ...facts, first: facts.outline.seqAt(facts.holes[0]?.last ?? 0) + 1 })),
  },
];
