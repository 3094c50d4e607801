/**
 * Schedules in which secondaries with their stores in memory restart together.
 *
 * restarts                 the master keeps its lock, so every guarantee holds and appends must resume
 * restarts after failover  the restarts erase the election of the standby, and each master gets some of
 *                          the new stores; the former master must not commit with them
 */
import { reigningMaster, when } from '../checks/watching';
import type { Nemesis } from './nemesis';

export function restarts(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  whenAllVote(nemesis, (master) => {
    if (world.masterOf(master)?.locksTaken !== 1) return;
    const again = (): void => {
      for (const node of profile.secondaries)
        if (random.chance(0.8)) nemesis.plan(random.below(300), () => restart(nemesis, node, nemesis.some()));
      nemesis.plan(random.between(100, 5_000), again);
    };
    again();
  });
}

export function restartsAfterFailover(nemesis: Nemesis): void {
  const { random, world, profile, ledger } = nemesis;
  whenAllVote(nemesis, (former) => {
    nemesis.cut(former);
    const isReplaced = (): boolean => ![null, former].includes(reigningMaster(nemesis));
    when(nemesis, isReplaced, () => nemesis.plan(random.between(200, 1_500), () => restartAll(former)), 6_000);
  });

  function restartAll(former: string): void {
    ledger.giveUp('all secondaries restart after a failover');
    for (const node of profile.secondaries) restart(nemesis, node, random.below(3_000));
    nemesis.plan(random.below(2_000), () => {
      for (const node of profile.masters) if (node !== former) nemesis.cut(node);
      world.allow(former);
    });
  }
}

/** Goes on only if a master reigns with every node as a voter in time. */
function whenAllVote(nemesis: Nemesis, next: (master: string) => void): void {
  const complete = (): string | null => {
    const master = reigningMaster(nemesis);
    return nemesis.world.masterOf(master ?? '')?.machine.view.isConfigurationComplete === true ? master : null;
  };
  const proceed = (): void => {
    const master = complete();
    if (master !== null) next(master);
  };
  when(nemesis, () => complete() !== null, proceed, 10_000);
}

function restart(nemesis: Nemesis, node: string, downMs: number): void {
  nemesis.note('restart', node);
  nemesis.end(node);
  nemesis.plan(downMs, () => nemesis.start(node));
}
