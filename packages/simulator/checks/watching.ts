/** Lets the schedules of the nemesis observe the masters, so that they can strike at the right moment. */
import type { Nemesis } from '../nemesis/nemesis';

/** Returns the master that leads and has the lock, or null if there is none. */
export function leadingMaster(nemesis: Nemesis): string | null {
  const { world, profile } = nemesis;
  const isLeader = (node: string): boolean => {
    const process = world.masterOf(node);
    return process?.isUp === true && process.machine.view.phaseName === 'leader' && world.broker.holder === node;
  };
  return profile.masters.find(isLeader) ?? null;
}

/** Whether the node is an elected master, even if it does not take appends yet. */
export function isElected(nemesis: Nemesis, node: string): boolean {
  const machine = nemesis.world.masterOf(node)?.machine;
  return machine !== undefined && machine.view.leadership !== null;
}

/**
 * Polls `condition`, and calls `next` once it holds or `ms` have passed. So `next` cannot rely on the
 * condition. Polling ends without a call when the nemesis heals the cluster.
 */
export function when(nemesis: Nemesis, condition: () => boolean, next: () => void, ms = 4_000): void {
  const deadline = nemesis.world.now + ms;
  const poll = (): void => {
    if (condition() || nemesis.world.now >= deadline) return next();
    nemesis.plan(5, poll);
  };
  nemesis.plan(5, poll);
}
