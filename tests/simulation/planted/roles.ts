/**
 * Planted bugs in the change of roles, where any node may lead: what a role begins with, who is asked to
 * lead, and whom a master counts.
 *
 * Not here:
 * - A node whose log differs, or that was removed, and leads: no simulated disk changes its records, and a
 *   removed node is rarely first at the lock. See tests/scenario/all-promotable.test.ts.
 * - A former master that takes its tail for checked: every other master has a higher epoch, and so the tail
 *   is checked all the same.
 * - A commit index that begins anew: as after a restart, it may be too low.
 * - A master without the lock that is deaf to vote requests: a pre-vote replaces it all the same.
 */
import { Handover } from '#master/core/leadership/handover';
import { Membership } from '#master/core/members/membership';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { MembersControl } from '#protocol/record';
import type { SecondaryStart } from '#secondary/core/settings';
import { type Cores, REAL_CORES, World } from '#simulator/model/world';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

/** Secondaries that begin with something else than what their disk says. */
function secondariesFrom(change: (start: SecondaryStart) => SecondaryStart): Cores {
  return { ...REAL_CORES, secondary: (settings, start) => REAL_CORES.secondary(settings, change(start)) };
}

/** The former machine goes on, over the same disk. Once per run: each would change its role again. */
function keepsMachine(): () => void {
  const { changeRole } = World.prototype;
  const affected = new WeakSet<World>();
  return replace(World.prototype, 'changeRole', {
    value(...[process, role, delayMs]: Parameters<typeof changeRole>) {
      const end = process.end.bind(process);
      if (!affected.has(this)) process.end = () => undefined;
      affected.add(this);
      changeRole.call(this, process, role, delayMs);
      process.end = end;
    },
  });
}

/** The nodes that a master replicates to, as `read` takes them from the newest configuration. */
function membersBy(read: (configuration: MembersControl) => readonly string[]): () => () => void {
  const former = Object.getOwnPropertyDescriptor(Membership.prototype, 'members');
  return () =>
    replace(Membership.prototype, 'members', {
      get(): readonly string[] {
        const { members } = Reflect.get(this, 'outline').newestConfiguration();
        return members === null ? former?.get?.call(this) : read(members);
      },
    });
}

export const PLANTED_ROLE_BUGS: readonly PlantedBug[] = [
  {
    name: 'two machines on one store',
    seeds: 20,
    promotable: true,
    plant: keepsMachine,
  },
  {
    name: 'a vote that is forgotten with the role',
    seeds: 100,
    schedule: 'split votes',
    promotable: true,
    cores: secondariesFrom(({ hardState, ...start }) => {
      const { lastEpoch: epoch, lastReign: reign, identity } = start.outline;
      return {
        ...start,
        hardState: { ...NO_HARD_STATE, epoch, reign, log: identity, identity, commit: hardState.commit },
      };
    }),
  },
  {
    name: 'a master that counts itself among the others',
    seeds: 20,
    promotable: true,
    plant: membersBy(({ nodes, members }) => nodes ?? members),
  },
  {
    name: 'a list that drops the former master',
    seeds: 20,
    promotable: true,
    plant: membersBy(({ members }) => members),
  },
  {
    name: 'a handover before the successor holds everything',
    seeds: 100,
    promotable: true,
    plant: () => {
      const { check } = Handover.prototype;
      return replace(Handover.prototype, 'check', {
        value(this: Handover, now: number) {
          return check.call(this, now, true);
        },
      });
    },
  },
];
