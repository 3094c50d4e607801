/**
 * Planted bugs in the rule by which a master confirms that it still leads (read-rounds.ts), and in
 * the rule by which a secondary serves a linearizable read (reads.ts).
 */
import { ReadRounds } from '#master/core/leadership/read-rounds';
import type { Voter } from '#protocol/record';
import { LinearizableReads } from '#secondary/core/reads';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

export const PLANTED_READ_BUGS: readonly PlantedBug[] = [
  {
    name: 'a linearizable read that asks nobody',
    seeds: 100,
    schedule: 'short reigns',
    plant: () => replace(ReadRounds.prototype, 'hasAnswered', { value: () => true }),
  },
  {
    name: 'an answer to an earlier round confirms a later read',
    seeds: 200,
    schedule: 'short reigns',
    plant: () => {
      const { recordAnswer } = ReadRounds.prototype;
      return replace(ReadRounds.prototype, 'recordAnswer', {
        value(voter: Voter) {
          recordAnswer.call(this, voter, Number.POSITIVE_INFINITY);
        },
      });
    },
  },
  {
    name: 'a secondary that reuses a reply for reads that arrived after the request',
    seeds: 200,
    rule: 'linearizable',
    plant: () =>
      replace(LinearizableReads.prototype, 'coveredBy', {
        value() {
          return this.waiting;
        },
      }),
  },
  {
    name: 'a secondary that answers a read without waiting for the confirmed record',
    seeds: 200,
    rule: 'linearizable',
    plant: () => replace(LinearizableReads.prototype, 'shows', { value: () => true }),
  },
];
