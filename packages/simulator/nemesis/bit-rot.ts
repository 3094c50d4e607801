/**
 * Flips bits in single committed records, on several nodes and beside the random faults. It aims at records
 * that are damaged elsewhere already, and leaves one intact copy on a node that will be a member in the end.
 */
import { includesVoter } from '#protocol/voters';
import type { Nemesis } from './nemesis';

export function bitRot(nemesis: Nemesis): void {
  const { random, world, nodes } = nemesis;
  const again = (): void => {
    const { base, hardState } = world.diskOf(random.pick(nodes));
    // The newest records are those that a candidate lacks.
    const index = hardState.commit - random.below(random.chance(0.5) ? 3 : hardState.commit - base + 1);
    for (const node of nodes) if (random.chance(0.7)) flip(nemesis, node, index);
    nemesis.plan(random.between(50, 1_500), again);
  };
  nemesis.startRandom();
  again();
}

function flip(nemesis: Nemesis, node: string, index: number): void {
  const { world, profile } = nemesis;
  const disk = world.diskOf(node);
  if (index <= disk.base || index > disk.hardState.commit) return;
  const voters = disk.outline.newestConfiguration().members?.voters ?? [];
  const keepsCopy = (other: string): boolean => {
    const { store, hardState, damaged } = world.diskOf(other);
    return (
      other !== node &&
      includesVoter(voters, { node: other, store }) &&
      hardState.commit >= index &&
      !damaged.has(index)
    );
  };
  if (!profile.secondaries.some(keepsCopy)) return;
  nemesis.note('flip a bit', `${node} ${index}`);
  disk.damaged.add(index);
}
