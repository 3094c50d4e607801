/**
 * Performs a rolling upgrade during the faults of a run (rule F1 in checks/README.md). It restarts each older
 * node with the current release. Meanwhile it keeps asking the masters to upgrade the log to format 3, which
 * they must refuse while a member runs an older release.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import { Violation } from '../checks/violation';
import type { MasterProcess } from '../model/master-process';
import type { Nemesis } from './nemesis';

/** The mean time between two requests to upgrade the log. */
const INTERVAL_MS = 800;

export function planUpgrade(nemesis: Nemesis, random: SeededRandom): void {
  const { world, profile } = nemesis;
  for (const node of profile.olderNodes) {
    world.olderNodes.add(node);
    nemesis.plan(random.below(profile.troubleMs * 0.7), () => {
      nemesis.note('upgrade node', node);
      nemesis.end(node);
      world.olderNodes.delete(node);
      nemesis.start(node);
    });
  }
  const ask = (): void =>
    nemesis.plan(1 + random.below(2 * INTERVAL_MS), () => {
      // Most requests go to the holder of the lock, and the rest to any master.
      const master = world.masterOf(random.chance(0.8) ? (world.broker.holder ?? '') : random.pick(profile.masters));
      master?.enter(() => upgrade(nemesis, master));
      ask();
    });
  ask();
}

function upgrade(nemesis: Nemesis, master: MasterProcess): void {
  const { view } = master.machine;
  const hadRecord = view.outline.formatIndex !== null;
  master.upgrade(({ outcome }) => {
    if (outcome === 'done' && view.outline.formatAt(view.durableIndex) !== 3)
      throw new Violation('F1', `${master.node} confirms an upgrade without a durable format record`);
  });
  const hasJustUpgraded = !hadRecord && view.outline.formatIndex !== null;
  if (!hasJustUpgraded) return;
  nemesis.note('upgrade log', master.node);
  const older = view.members.find((node) => nemesis.world.olderNodes.has(node));
  if (older !== undefined)
    throw new Violation('F1', `${master.node} upgrades the log while ${older} runs an older release`);
}
