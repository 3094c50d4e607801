/**
 * The `fallback lock` schedule moves the lock to a fallback name, and checks that it has a single holder
 * afterwards (rule `lock` in checks/README.md).
 *
 * The lock is an exclusive queue. When the master's host is lost, the standby skips the dead queue and takes
 * the lock under another name. After a power loss the first name is free again. After a partition both
 * masters hold a name until one of them is deposed.
 *
 * Finally the brokers raise an alarm. It blocks the publish with which a master probes a lock queue, and the
 * master must not conclude from that silence that the lock is free.
 */
import { Violation } from '../checks/violation';
import { leadingMaster, when } from '../checks/watching';
import type { Nemesis } from './nemesis';

/** The time that the brokers need to give the host up, and the standby to take the lock. */
const OUTAGE_MS = 20_000;
/** The time that the loser of an election needs to release the lock. */
const SETTLE_MS = 10_000;

export function fallbackLock(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  when(nemesis, () => leadingMaster(nemesis) !== null, loseHost);

  function loseHost(): void {
    nemesis.breakHostOf(world.broker.holder ?? '', OUTAGE_MS, ['power loss', 'partition']);
    nemesis.plan(OUTAGE_MS + SETTLE_MS, () => {
      // `block` raises the brokers' alarm, and names no node.
      nemesis.act('block', '');
      if (random.chance(0.3)) nemesis.act('kill', random.pick(profile.masters));
      checkHolders();
    });
  }

  function checkHolders(): void {
    // A master is up while it believes that it has the lock.
    const holders = profile.masters.filter((node) => world.masterOf(node)?.isUp);
    if (holders.length > 1) throw new Violation('lock', `${holders.join(' and ')} both hold the lock`);
    nemesis.plan(20, checkHolders);
  }
}
