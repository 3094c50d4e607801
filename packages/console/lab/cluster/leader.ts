/** Finds out who leads in a simulated world, as an observer who sees all nodes. */
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';

/**
 * The master that has the lock, unless a later one leads without it. While none has it: one of the
 * newest epoch, if possible one that takes itself for the leader. Null: no master is up.
 */
export function foremostMaster(world: World): MasterProcess | null {
  const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
  const holder = masters.find(({ node }) => node === world.broker.holder);
  const newest = Math.max(...masters.map(epochOf));
  const latest = masters.filter((master) => epochOf(master) === newest);
  const leader = latest.find(({ machine }) => machine.view.phaseName === 'leader');
  return (world.options.isPromotable === true ? (leader ?? holder) : (holder ?? leader)) ?? latest[0] ?? null;
}

function epochOf({ machine }: MasterProcess): number {
  return machine.view.epoch.epoch;
}
