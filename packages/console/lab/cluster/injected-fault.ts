/** Names the most serious fault that the lab has injected into a running node, for the node's label. */
import type { Faults, NodeView } from '#console/model/view';
import { duration } from '#console/page/format';
import type { World } from '#simulator/model/world';

type Injected = NonNullable<NodeView['injected']>;

const outage = (word: string): Injected => ({ word, isOutage: true });
const impairment = (word: string): Injected => ({ word, isOutage: false });

/**
 * Returns the label, or null if the node is not running or has none of these faults.
 * @param faults the settings of the node's fault injector, or null if it has none
 */
export function injectedFault(id: string, world: World, faults: Faults | null): Injected | null {
  const process = world.processes.get(id);
  if (process === undefined) return null;
  if (process.isFrozen) return outage('Frozen');
  if (world.isBarred(id)) return outage('Cut off');
  if (process.disk.full) return outage('Disk full');
  if (process.disk.extraMs > 0) return impairment('Slow disk');
  if (faults === null) return null;
  if (faults.paused) return impairment('Takes no entries');
  if (faults.dropRate > 0) return impairment('Loses entries');
  if (faults.failRate > 0) return impairment('Fails before its ack');
  return faults.delayMs > 0 ? impairment(`Delayed by ${duration(faults.delayMs)}`) : null;
}
