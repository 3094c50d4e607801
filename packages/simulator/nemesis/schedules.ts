/**
 * Starts the schedule of a run, and defines the schedules that any run may draw. A *schedule* lines up a
 * sequence of faults that random acts would hardly ever produce:
 *
 * - `swizzle`: Nodes are cut off one by one, and return in another order (FoundationDB's swizzle-clogging).
 * - `chosen order`: All nodes are cut off or killed, and a chosen few return first.
 * - `short reigns`: Each new leader is killed, frozen or disconnected a moment after it begins to lead.
 * - `wipe after ack`: A node loses its store while only a bare majority holds the newest entries, and the
 *   master fails.
 * - `figure 8`: Two masters take turns, each with a slow disk and a few followers (figure 8 of the Raft
 *   paper).
 *
 * `bit rot` and `fallback lock` are described below. The other schedules are in border-schedules.ts,
 * memory-schedules.ts and unsynced-schedule.ts.
 *
 * `nemesis.plan` runs a step after a delay in milliseconds. `when` runs a step once a condition holds or a
 * timeout has passed, so the step cannot rely on the condition. Neither runs its step after the cluster is
 * healed, which ends the schedules' recursion. `nemesis.cut` keeps a node off the broker, and `world.allow`
 * lets it back.
 */

import { includesVoter } from '#protocol/voters';
import { Violation } from '../checks/violation';
import { isElected, leadingMaster, when } from '../checks/watching';
import { bootstraps, configurationChanges, lostMajority, splitVotes } from './border-schedules';
import { restarts, restartsAfterFailover } from './memory-schedules';
import type { Nemesis } from './nemesis';
import type { Schedule } from './profile';
import { unsyncedGroups } from './unsynced-schedule';

/** Starts a schedule. It acts on the timeline, at the latest until the nemesis heals the cluster. */
export function follow(schedule: Schedule, nemesis: Nemesis): void {
  switch (schedule) {
    case 'random':
      return nemesis.startRandom();
    case 'swizzle':
      return swizzle(nemesis);
    case 'chosen order':
      return chosenOrder(nemesis);
    case 'short reigns':
      return shortLeaderships(nemesis);
    case 'wipe after ack':
      return wipeAfterAck(nemesis);
    case 'figure 8':
      return figure8(nemesis);
    case 'list changes':
      return configurationChanges(nemesis);
    case 'births':
      return bootstraps(nemesis);
    case 'split votes':
      return splitVotes(nemesis);
    case 'lost majority':
      return lostMajority(nemesis);
    case 'bit rot':
      return bitRot(nemesis);
    case 'fallback lock':
      return fallbackLock(nemesis);
    case 'unsynced':
      return unsyncedGroups(nemesis);
    case 'restarts':
      return restarts(nemesis);
    case 'restarts after failover':
      return restartsAfterFailover(nemesis);
  }
}

function swizzle(nemesis: Nemesis): void {
  const { random, world, nodes } = nemesis;
  const chosen = random.shuffle(nodes).slice(0, random.between(1, nodes.length));
  let at = 0;
  for (const node of chosen) {
    at += random.below(400);
    nemesis.plan(at, () => nemesis.cut(node));
  }
  for (const node of random.shuffle(chosen)) {
    at += random.below(400);
    nemesis.plan(at, () => world.allow(node));
  }
  nemesis.plan(at + 1 + random.below(3_000), () => swizzle(nemesis));
  if (random.chance(0.3)) nemesis.startRandom(nemesis.profile.calmMs * 3);
}

function chosenOrder(nemesis: Nemesis): void {
  const { random, world, nodes } = nemesis;
  const first = random.shuffle(nodes).slice(0, random.between(1, nodes.length));
  for (const node of nodes) {
    if (random.chance(0.3)) nemesis.kill(node);
    else nemesis.cut(node);
  }
  let at = random.below(500);
  for (const node of [...first, ...random.shuffle(nodes.filter((each) => !first.includes(each)))]) {
    at += random.chance(0.3) ? random.between(500, 3_000) : random.below(100);
    nemesis.plan(at, () => {
      world.allow(node);
      nemesis.start(node);
    });
  }
  nemesis.plan(at + random.between(200, 3_000), () => chosenOrder(nemesis));
}

function shortLeaderships(nemesis: Nemesis): void {
  const { random, profile } = nemesis;
  nemesis.plan(20, () => {
    const leader = leadingMaster(nemesis);
    if (leader === null) return shortLeaderships(nemesis);
    const leadMs = random.chance(0.2) ? random.below(2_500) : random.below(120);
    nemesis.plan(leadMs, () => {
      nemesis.act(random.pick(['kill', 'cut', 'cut', 'freeze', 'blink']), leader);
      if (random.chance(0.3)) nemesis.act(random.pick(['kill', 'cut', 'slow disk']), random.pick(profile.secondaries));
      shortLeaderships(nemesis);
    });
  });
}

/**
 * Cuts off half of the secondaries, so that a bare majority holds the newly acknowledged entries. Then one of
 * the holders loses its store, while the master and the other holders fail. The nodes that never had the
 * entries return, together with the node that lost them. These nodes alone must not be able to elect a
 * master.
 */
function wipeAfterAck(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  when(
    nemesis,
    () => leadingMaster(nemesis) !== null,
    () => nemesis.plan(random.between(100, 1_500), begin),
    8_000,
  );

  function begin(): void {
    const { secondaries } = profile;
    const away = random.shuffle(secondaries).slice(0, Math.floor(secondaries.length / 2));
    const holders = secondaries.filter((node) => !away.includes(node));
    for (const node of away) nemesis.cut(node);
    nemesis.plan(random.between(50, 900), () => lose(away, holders));
  }

  function lose(away: readonly string[], holders: readonly string[]): void {
    const master = leadingMaster(nemesis);
    const victim = random.pick(random.chance(0.8) && holders.length > 0 ? holders : nemesis.nodes);
    // `nemesis.lose` kills the victim too. If the run must keep that store, it does nothing and returns
    // false.
    const isLost = nemesis.lose(victim, random.chance(0.7) ? 'wipe' : 'damage');
    const failed = holders.filter((node) => node !== victim && random.chance(0.7));
    if (master !== null && random.chance(0.8)) failed.push(master);
    for (const node of failed) {
      if (random.chance(0.5)) nemesis.kill(node);
      else nemesis.cut(node);
    }
    nemesis.plan(random.below(300), () => {
      for (const node of away) world.allow(node);
      if (isLost) nemesis.start(victim);
      const hasSuccessor = (): boolean => {
        const leader = leadingMaster(nemesis);
        return leader !== null && leader !== master;
      };
      when(nemesis, hasSuccessor, () => comeBack(failed), random.between(500, 4_000));
    });
  }

  function comeBack(failed: readonly string[]): void {
    for (const node of failed) {
      world.allow(node);
      nemesis.start(node);
    }
    nemesis.plan(random.between(100, 2_000), () => wipeAfterAck(nemesis));
  }
}

/**
 * Reproduces figure 8 of the Raft paper, in which an entry of an old epoch is overwritten although a majority
 * holds it:
 *
 * 1. The first master is cut off, and keeps a tail that no other node has.
 * 2. The second master is elected, and is cut off before any other node has a record of its epoch.
 * 3. The first master returns with a slow disk, so that its old tail reaches the others before the first
 *    record of its new epoch.
 * 4. The first master fails again, before that record is stored anywhere or a little later.
 * 5. The second master returns.
 */
function figure8(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  when(
    nemesis,
    () => leadingMaster(nemesis) !== null,
    () => nemesis.plan(random.between(50, 1_500), begin),
    6_000,
  );

  function begin(): void {
    const first = leadingMaster(nemesis) ?? random.pick(profile.masters);
    const second = profile.masters.find((node) => node !== first) ?? first;
    if (random.chance(0.5)) for (const node of profile.secondaries) if (random.chance(0.4)) nemesis.cut(node);
    nemesis.plan(random.chance(0.5) ? random.below(60) : random.below(400), () => {
      nemesis.cut(first);
      for (const node of profile.secondaries) nemesis.plan(random.below(400), () => world.allow(node));
      nemesis.plan(random.below(600), () => takeOver(first, second));
    });
  }

  function takeOver(first: string, second: string): void {
    world.allow(second);
    nemesis.start(second);
    nemesis.slowDisk(second, random.chance(0.5) ? random.between(20, 300) : 0);
    when(
      nemesis,
      () => isElected(nemesis, second),
      () => {
        nemesis.plan(random.chance(0.7) ? random.below(30) : random.below(600), () => {
          nemesis.cut(second);
          nemesis.slowDisk(second, 0);
          nemesis.plan(random.below(100), () => comeBack(first, second));
        });
      },
    );
  }

  function comeBack(first: string, second: string): void {
    nemesis.slowDisk(first, random.between(100, 800));
    world.allow(first);
    nemesis.start(first);
    const epoch = world.masterOf(first)?.machine.view.epoch.epoch ?? 0;
    const isBack = (): boolean =>
      isElected(nemesis, first) && (world.masterOf(first)?.machine.view.epoch.epoch ?? 0) > epoch;
    when(nemesis, isBack, () => {
      nemesis.plan(random.chance(0.7) ? random.below(250) : random.below(1_500), () => {
        if (random.chance(0.7)) nemesis.kill(first);
        else nemesis.cut(first);
        nemesis.slowDisk(first, 0);
        world.allow(second);
        nemesis.start(second);
        nemesis.plan(random.between(200, 2_500), () => {
          world.allow(first);
          nemesis.start(first);
          figure8(nemesis);
        });
      });
    });
  }
}

/**
 * The `bit rot` schedule damages single committed records, in addition to the random faults (rule R1 in
 * checks/README.md). Each round damages the same record on several nodes. It always leaves an intact copy on
 * a voting secondary, so that the record can be repaired. That copy lasts, because these runs lose no store
 * and remove no member (profile.ts).
 */
function bitRot(nemesis: Nemesis): void {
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

/** The time that the brokers need to give the host up, and the standby to take the lock. */
const OUTAGE_MS = 20_000;
/** The time that the loser of an election needs to release the lock. */
const SETTLE_MS = 10_000;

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
function fallbackLock(nemesis: Nemesis): void {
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
