/**
 * Defines fault schedules in which secondaries with in-memory stores restart together, so that a majority of
 * the stores is lost at once. They run only when they are requested by name.
 *
 * A restarted secondary has a new store, which is not a voter. A master may replace the lost voters with the
 * new stores only if it can rule out that another master was elected. It must have held the lock without a
 * break, or a read round must have confirmed the master after it took the lock again.
 *
 * - `restarts`: The master meets that condition. So every guarantee holds, and appends must resume.
 * - `restarts after failover`: A standby is elected, and then the secondaries restart and forget that
 *   election. Some of the new stores join the standby, and others join the former master when it takes the
 *   lock again. The former master must not commit with them, even though delayed acks of the old stores then
 *   reach it.
 */
import type { MasterEvent } from '#master/core/events';
import { leadingMaster, when } from '../checks/watching';
import type { Nemesis } from './nemesis';

/** The time that all nodes need to reconnect, and to answer a read round. */
const RECONNECTED_MS = 8_000;

export function restarts(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  whenAllVote(nemesis, (master) => {
    // The schedule begins only if the master has never lost its lock.
    if (world.masterOf(master)?.locksTaken !== 1) return;
    const keepRestarting = (): void => {
      for (const node of profile.secondaries)
        if (random.chance(0.8)) nemesis.plan(random.below(300), () => restart(nemesis, node, nemesis.drawFaultMs()));
      nemesis.plan(random.between(100, 5_000), keepRestarting);
    };
    if (random.chance(0.5)) return keepRestarting();
    // A `blink` severs a node's connections, so the master loses its lock and has to take it again.
    for (const node of [master, ...profile.secondaries]) nemesis.act('blink', node);
    nemesis.plan(RECONNECTED_MS, () => (leadingMaster(nemesis) === master ? keepRestarting() : undefined));
  });
}

export function restartsAfterFailover(nemesis: Nemesis): void {
  const { random, world, profile, ledger } = nemesis;
  // Each secondary's latest ack is recorded until the master is cut off. `deliverDelayedAcks` later replays
  // these acks, whose stores no longer exist by then.
  const lastAcks = new Map<string, MasterEvent>();
  const { onStep } = world;
  world.onStep = (node, stepped, effects) => {
    onStep?.(node, stepped, effects);
    const event = stepped as MasterEvent;
    if (event.type === 'wire' && event.message.type === 'ack') lastAcks.set(event.message.node, event);
  };
  whenAllVote(nemesis, (former) => {
    world.onStep = onStep;
    nemesis.cut(former);
    const isReplaced = (): boolean => {
      const leader = leadingMaster(nemesis);
      return leader !== null && leader !== former;
    };
    when(nemesis, isReplaced, () => nemesis.plan(random.between(200, 1_500), () => restartAll(former)), 6_000);
  });

  function restartAll(former: string): void {
    // A majority of the stores is about to be lost. From here on, the checks allow the loss of acknowledged
    // appends, and no longer require the logs to converge.
    ledger.giveUp('all secondaries restart after a failover');
    for (const node of profile.secondaries) restart(nemesis, node, random.below(3_000));
    nemesis.plan(random.below(2_000), () => {
      // The former master may reach the broker again. The other masters are cut off, so that it can take the
      // lock.
      for (const node of profile.masters) if (node !== former) nemesis.cut(node);
      world.allow(former);
      deliverDelayedAcks(former);
    });
  }

  /**
   * Hands the recorded acks to the former master once it has taken the lock again, or when the wait for that
   * times out.
   */
  function deliverDelayedAcks(former: string): void {
    const master = world.masterOf(former);
    if (master === null) return;
    const { locksTaken } = master;
    const deliver = (): void => {
      for (const ack of lastAcks.values()) master.enter(() => master.dispatch(ack));
    };
    when(nemesis, () => master.locksTaken > locksTaken, deliver, 6_000);
  }
}

/**
 * Calls `next` once a master leads with every node as a voter. If that takes too long, `next` is never
 * called.
 */
function whenAllVote(nemesis: Nemesis, next: (master: string) => void): void {
  const masterWithAllVoters = (): string | null => {
    const master = leadingMaster(nemesis);
    return nemesis.world.masterOf(master ?? '')?.machine.view.isConfigurationComplete === true ? master : null;
  };
  const proceed = (): void => {
    const master = masterWithAllVoters();
    if (master !== null) next(master);
  };
  when(nemesis, () => masterWithAllVoters() !== null, proceed, 10_000);
}

function restart(nemesis: Nemesis, node: string, downMs: number): void {
  nemesis.note('restart', node);
  nemesis.end(node);
  nemesis.plan(downMs, () => nemesis.start(node));
}
