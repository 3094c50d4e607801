/** Planted bugs that lose nothing, but stop the log while a host has a fault. */
import { Inboxes } from '#master/core/leadership/inboxes';
import { StallWatch } from '#master/core/leadership/stall-watch';
import { ElectionTimer } from '#secondary/core/voting/election-timer';
import { PreVote } from '#secondary/core/voting/pre-vote';
import { ExclusiveQueues } from '#simulator/model/exclusive-queues';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

/** As in 0.3.0: a candidate needs the lock, and its probe gives up before a silent host's nack comes. */
export function waitsForTheLock(): () => void {
  const { probe } = ExclusiveQueues.prototype;
  const uproots = [
    replace(PreVote.prototype, 'isWon', { value: () => false }),
    replace(ExclusiveQueues.prototype, 'probe', {
      value(...[from, queue, answered]: Parameters<typeof probe>) {
        const { timeline, hosts } = Reflect.get(this, 'parts');
        const to = this.connectionOf(queue);
        if (to === null || hosts.areLinked(from.host, to.host)) probe.call(this, from, queue, answered);
        else timeline.after(1_000, () => answered('unknown'));
      },
    }),
  ];
  return () => {
    for (const uproot of uproots) uproot();
  };
}

const AVAILABILITY = { promotable: true, rule: 'L3' } as const;

export const PLANTED_AVAILABILITY_BUGS: readonly PlantedBug[] = [
  { name: 'an election that waits for the lock', seeds: 20, ...AVAILABILITY, plant: waitsForTheLock },
  {
    name: 'read rounds without end to a dead inbox',
    seeds: 200,
    ...AVAILABILITY,
    plant: () =>
      replace(Inboxes.prototype, 'take', {
        value() {
          return [...Reflect.get(this, 'known').values()].map(({ queue }) => queue);
        },
      }),
  },
  {
    name: 'a master that cannot commit and suppresses elections',
    seeds: 60,
    ...AVAILABILITY,
    plant: () => replace(StallWatch.prototype, 'isStalled', { get: () => false }),
  },
  {
    name: 'a pre-vote that is granted while the master is heard',
    seeds: 100,
    ...AVAILABILITY,
    plant: () => replace(ElectionTimer.prototype, 'isMasterLost', { value: () => true }),
  },
  {
    name: 'a large request that is not announced',
    seeds: 10,
    promotable: true,
    timers: 'fast',
    rule: 'L5',
    plant: () => replace(StallWatch.prototype, 'setBusy', { value: () => undefined }),
  },
];
