/**
 * Injects the faults of a whole host, which carries one broker of the cluster and some nodes. The other hosts
 * are not notified of a fault. The nemesis and checks/availability.ts use these faults.
 */
import type { World } from '../model/world';

export const HOST_FAULTS = [
  'power loss',
  'freeze',
  'partition',
  'one-way link',
  'partial partition',
  'stalled disk',
] as const;
export type HostFault = (typeof HOST_FAULTS)[number];

/**
 * Starts the fault, and returns a function that ends it.
 * @param kill ends a node's process
 */
export function breakHost(world: World, host: number, fault: HostFault, kill: (node: string) => void): () => void {
  const { broker } = world;
  const nodes = broker.hosts.nodesOn(host);
  world.trace.note(world.now, `${fault} of the host of ${nodes.join(', ')}`);
  if (fault !== 'stalled disk') broker.hosts.setFault({ host, since: world.now, drops: dropsOf(fault, host) });
  if (fault === 'power loss' || fault === 'freeze') broker.silenceHost(host);
  for (const node of nodes) {
    if (fault === 'power loss') kill(node);
    if (fault === 'freeze') world.processes.get(node)?.freeze();
    if (fault === 'stalled disk') world.diskOf(node).setStalled(true);
  }
  return () => {
    world.trace.note(world.now, `the host of ${nodes.join(', ')} is back`);
    broker.restoreHost();
    for (const node of nodes) {
      if (fault === 'power loss') world.start(node);
      if (fault === 'freeze') world.processes.get(node)?.thaw();
      if (fault === 'stalled disk') world.diskOf(node).setStalled(false);
    }
  };
}

/** Returns a function that says whether the fault drops the packets from one host to another. */
function dropsOf(fault: HostFault, host: number): (from: number, to: number) => boolean {
  if (fault === 'one-way link') return (_, to) => to === host;
  const other = host === 0 ? 1 : 0;
  if (fault === 'partial partition') return (from, to) => [from, to].every((end) => end === host || end === other);
  return (from, to) => from === host || to === host;
}
