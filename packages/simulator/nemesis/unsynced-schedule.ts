/**
 * Defines the schedule `unsynced`, which holds a leader between the write of a group and the end of its sync.
 * The members get ahead of its disk meanwhile. Then the sync completes, fails on a full disk, or is cut short
 * by a kill or a power loss. Some rounds also shrink the voters to one, and let them grow again.
 */
import { leadingMaster, when } from '../checks/watching';
import type { Nemesis } from './nemesis';

export function unsyncedGroups(nemesis: Nemesis): void {
  const { random, world } = nemesis;
  const syncingLeader = (): string | null => {
    const leader = leadingMaster(nemesis);
    return leader !== null && world.diskOf(leader).unsynced.length > 0 ? leader : null;
  };
  const leader = leadingMaster(nemesis);
  // The longer syncs make it likely that `when` sees one.
  if (leader !== null) nemesis.slowDisk(leader, random.between(30, 120));
  const again = (): void => nemesis.plan(random.between(50, 1_500), () => unsyncedGroups(nemesis));
  when(nemesis, () => syncingLeader() !== null, hold, 1_000);

  function hold(): void {
    const node = syncingLeader();
    if (node === null) return again();
    const disk = world.diskOf(node);
    disk.setStalled(true);
    if (nemesis.profile.openMembership) nemesis.act(random.pick(['remove', 'admit']), random.pick(nemesis.nodes));
    // A member that restarts compares its longer log with the leader's. One that is away misses the group.
    const member = random.pick(nemesis.nodes);
    if (member !== node) nemesis.plan(random.below(60), () => nemesis.act(random.pick(['kill', 'cut']), member));
    const heldMs = random.chance(0.3) ? random.between(500, 3_000) : random.between(10, 200);
    world.timeline.after(heldMs, () => disk.setStalled(false));
    nemesis.plan(heldMs, () => {
      end(node);
      again();
    });
  }

  function end(node: string): void {
    const disk = world.diskOf(node);
    const ending = random.pick(['sync', 'kill', 'kill', 'full disk']);
    nemesis.slowDisk(node, 0);
    if (ending === 'kill') nemesis.act('kill', node);
    if (ending !== 'full disk') return;
    nemesis.act('fill disk', node);
    disk.failSync();
  }
}
