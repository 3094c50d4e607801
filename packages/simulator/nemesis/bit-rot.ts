/**
 * The `bit rot` schedule damages single committed records, in addition to the random faults (rule R1 in
 * checks/README.md). Each round damages the same record on several nodes. It always leaves an intact copy on
 * a voting secondary, so that the record can be repaired. That copy lasts, because these runs lose no store
 * and remove no member (profile.ts).
 */
import { includesVoter } from '#protocol/voters';
import type { Nemesis } from './nemesis';

export function bitRot(nemesis: Nemesis): void {
  const { random, world, nodes } = nemesis;
  const round = (): void => {
    const { base, hardState } = world.diskOf(random.pick(nodes));
    // Half of the rounds pick one of the newest records, because those are the records that a candidate may
    // lack.
    const index = hardState.commit - random.below(random.chance(0.5) ? 3 : hardState.commit - base + 1);
    for (const node of nodes) if (random.chance(0.7)) flip(nemesis, node, index);
    nemesis.plan(random.between(50, 1_500), round);
  };
  nemesis.startRandom();
  round();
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
