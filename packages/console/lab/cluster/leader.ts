/** Picks the master that the lab shows and sends appends to, when several master processes may be up. */
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';

/**
 * Returns the most authoritative master, or null if no master is up.
 *
 * With fixed roles, the holder of the lock is preferred to the leader of the newest epoch. A promotable node
 * can be elected without the lock, so there the leader is preferred. If neither exists, the first master of
 * the newest epoch is returned.
 */
export function foremostMaster(world: World): MasterProcess | null {
  const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
  const holder = masters.find(({ node }) => node === world.broker.holder);
  const newestEpoch = Math.max(...masters.map(epochOf));
  const inNewestEpoch = masters.filter((master) => epochOf(master) === newestEpoch);
  const leader = inNewestEpoch.find(({ machine }) => machine.view.phaseName === 'leader');
  const preferred = world.options.isPromotable === true ? (leader ?? holder) : (holder ?? leader);
  return preferred ?? inNewestEpoch[0] ?? null;
}

function epochOf({ machine }: MasterProcess): number {
  return machine.view.epoch.epoch;
}
