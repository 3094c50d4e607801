/** What a schedule sees of the masters, to act at the right moment. */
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

/** Has the master been elected, whether it takes appends yet or not? */
export function isElected(nemesis: Nemesis, node: string): boolean {
  const machine = nemesis.world.masterOf(node)?.machine;
  return machine !== undefined && machine.view.leadership !== null;
}

/** Looks every few milliseconds until it is so, or too late; then goes on. */
export function when(nemesis: Nemesis, condition: () => boolean, next: () => void, ms = 4_000): void {
  const deadline = nemesis.world.now + ms;
  const look = (): void => {
    if (condition() || nemesis.world.now >= deadline) return next();
    nemesis.plan(5, look);
  };
  nemesis.plan(5, look);
}
