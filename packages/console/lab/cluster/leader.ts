/** Picks the master that the lab shows and sends appends to, and finds masters that have lost the lock. */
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

/**
 * Returns whether the node believes that it holds the lock, although the broker has forgotten that. The lock
 * is also the node's reply queue, so it hears no other node until it reconnects.
 */
export function hasForgottenLock(node: string, world: World): boolean {
  const { hasForgotten, holder } = world.broker;
  const view = world.masterOf(node)?.machine.view;
  if (!hasForgotten || holder === node || view === undefined) return false;
  return view.link.connected && !view.leaderStatus.isLockedOut && !view.leaderStatus.hasReleasedLock;
}

function epochOf({ machine }: MasterProcess): number {
  return machine.view.epoch.epoch;
}
