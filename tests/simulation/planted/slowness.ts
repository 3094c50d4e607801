/** Planted bugs that take a slow disk or a narrow link for a failure. Each is how 0.4.0 behaves. */
import { VotePace } from '#master/core/election/vote-pace';
import { GapRepair } from '#secondary/core/entries/gap-repair';
import { DiskComparison } from '#secondary/core/voting/disk-comparison';
import { PreVote } from '#secondary/core/voting/pre-vote';
import { MasterProcess } from '#simulator/model/master-process';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

const SLOW = { promotable: true, slow: true } as const;
const { grants } = PreVote.prototype;
const { recordFetch } = GapRepair.prototype;

export const PLANTED_SLOWNESS_BUGS: readonly PlantedBug[] = [
  {
    name: 'a slow disk that is not compared with the others',
    seeds: 30,
    ...SLOW,
    rule: 'L5',
    plant: () => replace(DiskComparison.prototype, 'excuses', { value: () => false }),
  },
  {
    name: 'fetched records ahead of the announcements',
    seeds: 60,
    ...SLOW,
    rule: 'L5',
    plant: () =>
      replace(MasterProcess.prototype, 'recordsOutbox', {
        get() {
          return Reflect.get(this, 'outbox');
        },
      }),
  },
  {
    name: 'a fetch of what is still on its way',
    seeds: 30,
    ...SLOW,
    rule: 'L6',
    plant: () =>
      replace(GapRepair.prototype, 'recordFetch', {
        value(...args: Parameters<typeof recordFetch>) {
          recordFetch.apply(this, args);
          return 'fetch';
        },
      }),
  },
  {
    name: 'a candidate whose time runs while the votes are synced',
    seeds: 60,
    ...SLOW,
    rule: 'L6',
    plant: () => replace(VotePace.prototype, 'isWaiting', { value: () => false }),
  },
  {
    name: 'a pre-vote for a laggard',
    seeds: 100,
    ...SLOW,
    rule: 'L6',
    plant: () =>
      replace(PreVote.prototype, 'grants', {
        value(now: number, node: string) {
          return grants.call(this, now, node, false);
        },
      }),
  },
];
