/**
 * Directed schedules for the *borders* of a log's life: its bootstrap, configuration changes, contested
 * elections and forces. Only wild runs (profile.ts) draw them, and schedules.ts starts them.
 *
 * - `list changes`: A leadership ends during a configuration change. The next leader makes a different
 *   change, and then the first leader returns.
 * - `births`: The master that bootstraps the log is killed a moment after its election, several times. The
 *   other nodes may or may not have learned of the log by then.
 * - `split votes`: Two masters request votes at once, and voters are killed a moment after they have voted.
 * - `lost majority`: About half of the nodes or more are away, and an operator forces a configuration with
 *   the rest. Then the absent nodes return, and may continue or be forced without the others.
 *
 * `when(nemesis, condition, next, ms)` calls `next` once the condition holds, or after `ms` even if it does
 * not. `nemesis.cut` cuts a node off from the broker, and `world.allow` lets it connect again. `nemesis.lose`
 * kills a node and wipes or damages its store, but does nothing if the run must keep that store.
 * `world.broker.holder` is the node that holds the lock, or null.
 */
import { majority, nodeCount } from '#protocol/write-concern';
import { isElected, leadingMaster, when } from '../checks/watching';
import type { Nemesis } from './nemesis';

/**
 * Runs the `list changes` schedule. It aims at the known flaw of Raft's single-server changes: unless a
 * leader first commits a record of its own epoch, two leaders can change one configuration in two ways.
 *
 * To cause the changes, a run either removes and admits members, or wipes stores. A run that did both could
 * leave a configuration that is stuck for good.
 */
export function configurationChanges(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  const wipesStores = random.chance(0.5);
  if (profile.secondaries.length >= 4 && random.chance(0.7)) return grow();
  when(
    nemesis,
    () => leadingMaster(nemesis) !== null,
    () => nemesis.plan(random.between(500, 2_500), begin),
    6_000,
  );

  /**
   * Starts with three voters: the master and two `old` secondaries. Cuts the old secondaries off while the
   * master promotes the `young` ones. Then the old secondaries continue with the other master.
   */
  function grow(): void {
    const old = profile.secondaries.slice(0, 2);
    const young = profile.secondaries.slice(2);
    for (const node of young) nemesis.cut(node);
    const voters = () => world.masterOf(leadingMaster(nemesis) ?? '')?.machine.view.voters.length ?? 0;
    when(
      nemesis,
      () => voters() === 3,
      () => nemesis.plan(random.between(100, 1_000), promoteYoung),
      5_000,
    );

    function promoteYoung(): void {
      const first = leadingMaster(nemesis) ?? random.pick(profile.masters);
      const second = profile.masters.find((node) => node !== first) ?? first;
      for (const node of young) world.allow(node);
      nemesis.plan(random.below(600), () => {
        for (const node of old) nemesis.cut(node);
        nemesis.plan(random.between(100, 2_000), () => {
          for (const node of [first, ...young]) nemesis.cut(node);
          for (const node of [second, ...old]) world.allow(node);
          nemesis.plan(random.between(1_500, 4_000), reunite);
        });
      });
    }
  }

  function begin(): void {
    const first = leadingMaster(nemesis) ?? random.pick(profile.masters);
    const second = profile.masters.find((node) => node !== first) ?? first;
    const away = someSecondaries(0.3);
    for (const node of away) nemesis.cut(node);
    change();
    const isUnderWay = (): boolean => configurationIsUnderWay(nemesis, first);
    when(nemesis, isUnderWay, () => nemesis.plan(shortDelayMs(), () => takeOver(first, second, away)), 1_500);
  }

  /** Cuts the first master off, and lets the second be elected by some of the secondaries. */
  function takeOver(first: string, second: string, away: readonly string[]): void {
    nemesis.cut(first);
    for (const node of away) world.allow(node);
    const silent = someSecondaries(0.35);
    for (const node of silent) nemesis.cut(node);
    world.allow(second);
    nemesis.start(second);
    when(
      nemesis,
      () => isElected(nemesis, second),
      () => {
        if (random.chance(0.5)) change();
        const isUnderWay = (): boolean => configurationIsUnderWay(nemesis, second);
        when(nemesis, isUnderWay, () => nemesis.plan(shortDelayMs(), () => comeBack(first, second, silent)), 600);
      },
    );
  }

  /** Kills the second master or cuts it off, and lets a different set of secondaries elect the first. */
  function comeBack(first: string, second: string, silent: readonly string[]): void {
    if (random.chance(0.5)) nemesis.kill(second);
    else nemesis.cut(second);
    for (const node of someSecondaries(0.3)) if (!silent.includes(node)) nemesis.cut(node);
    for (const node of silent) world.allow(node);
    world.allow(first);
    nemesis.start(first);
    when(
      nemesis,
      () => isElected(nemesis, first),
      () => nemesis.plan(random.below(800), reunite),
      3_000,
    );
  }

  function reunite(): void {
    for (const node of nemesis.nodes) {
      world.allow(node);
      nemesis.start(node);
    }
    nemesis.plan(random.between(300, 3_000), begin);
  }

  /** Causes a configuration change. */
  function change(): void {
    const node = random.pick(profile.secondaries);
    if (wipesStores) {
      nemesis.lose(node, 'wipe');
      return nemesis.plan(random.below(200), () => nemesis.start(node));
    }
    const removed = profile.secondaries.filter((each) => isRemoved(nemesis, each));
    if (removed.length > 0 && random.chance(0.6)) for (const each of removed) nemesis.act('admit', each);
    else nemesis.act('remove', node);
  }

  function someSecondaries(rate: number): string[] {
    return profile.secondaries.filter(() => random.chance(rate));
  }

  function shortDelayMs(): number {
    return random.chance(0.6) ? random.below(12) : random.below(250);
  }
}

/** Runs the `births` schedule. */
export function bootstraps(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  const [bootstrapNode = ''] = profile.masters;
  if (profile.secondaries.length >= 4 && random.chance(0.6)) wipeYoungLog();
  else round(random.between(2, 6));

  /**
   * Wipes the bootstrap node while the log is young: some secondaries have never received it. The restarted
   * master hears these blank secondaries first, and forms a majority with them. That alone must not let it
   * bootstrap a second log.
   */
  function wipeYoungLog(): void {
    const blank = random.shuffle(profile.secondaries).slice(0, votesNeeded(profile.secondaries.length));
    const others = profile.secondaries.filter((node) => !blank.includes(node));
    const [first = ''] = blank;
    for (const node of blank) nemesis.cut(node);
    // The removal and the admission write new configurations, in which the other secondaries are voters. The
    // first configuration has only the bootstrap node as a voter.
    nemesis.plan(random.between(2_000, 2_500), () => nemesis.act('remove', first));
    nemesis.plan(random.between(3_000, 3_500), () => nemesis.act('admit', first));
    nemesis.plan(random.between(4_000, 5_000), () => {
      nemesis.lose(bootstrapNode, 'wipe');
      for (const node of others) nemesis.cut(node);
      for (const node of blank) world.allow(node);
      nemesis.plan(random.below(300), () => nemesis.start(bootstrapNode));
      nemesis.plan(random.between(1_000, 5_000), () => {
        for (const node of others) world.allow(node);
        nemesis.plan(random.below(1_000), () => round(2));
      });
    });
  }

  /** Kills the bootstrap node soon after each of its next `count` elections. Then random faults start. */
  function round(count: number): void {
    if (count === 0) return nemesis.startRandom();
    nemesis.slowDisk(bootstrapNode, random.chance(0.6) ? random.between(5, 150) : 0);
    when(
      nemesis,
      () => isElected(nemesis, bootstrapNode),
      () => {
        nemesis.plan(random.chance(0.7) ? random.below(40) : random.below(800), () => {
          nemesis.kill(bootstrapNode);
          if (random.chance(0.2)) nemesis.act('lose broker data', bootstrapNode);
          for (const node of profile.secondaries) if (random.chance(0.3)) takeAway(node);
          nemesis.plan(random.below(1_200), () => nemesis.start(bootstrapNode));
          nemesis.plan(random.below(2_500), () => round(count - 1));
        });
      },
    );
  }

  function takeAway(node: string): void {
    if (random.chance(0.3)) nemesis.lose(node, 'wipe');
    else nemesis.cut(node);
    nemesis.plan(random.below(2_000), () => {
      world.allow(node);
      nemesis.start(node);
    });
  }
}

/** Runs the `split votes` schedule. */
export function splitVotes(nemesis: Nemesis): void {
  const { random, world, profile } = nemesis;
  nemesis.plan(random.between(800, 3_000), next);

  function next(): void {
    if (random.chance(0.5)) contestElection();
    else forgetVotes();
  }

  /**
   * Kills a master and its voters as soon as it is elected, while the voters are slow to save their hard
   * state. A vote that was granted before it was durable would be forgotten. Then the other master asks all
   * voters.
   */
  function forgetVotes(): void {
    const first = leadingMaster(nemesis) ?? random.pick(profile.masters);
    const second = profile.masters.find((node) => node !== first) ?? first;
    const voters = profile.secondaries.filter((node) => node !== first && node !== second);
    const electors = random.shuffle(voters).slice(0, votesNeeded(voters.length));
    for (const node of [first, second]) nemesis.kill(node);
    for (const node of voters) {
      if (electors.includes(node)) world.diskOf(node).hardStateMs = random.between(50, 400);
      else nemesis.cut(node);
    }
    nemesis.start(first);
    const isFirstElected = (): boolean => isElected(nemesis, first);
    when(nemesis, isFirstElected, () => {
      nemesis.kill(first);
      for (const node of electors) nemesis.kill(node);
      for (const node of voters) {
        world.diskOf(node).hardStateMs = 0;
        world.allow(node);
        nemesis.start(node);
      }
      nemesis.start(second);
      nemesis.plan(random.between(1_500, 3_500), () => {
        nemesis.start(first);
        nemesis.plan(random.between(500, 2_000), next);
      });
    });
  }

  function contestElection(): void {
    // A `blink` severs a node's connections but lets it reconnect, so the masters compete for the lock.
    for (const node of profile.masters) nemesis.act('blink', node);
    for (const node of profile.secondaries) nemesis.slowDisk(node, random.chance(0.7) ? random.between(5, 120) : 0);
    when(
      nemesis,
      () => world.broker.holder !== null,
      () => startRivalCampaign(random.between(1, 3)),
      2_000,
    );
  }

  /** Makes the broker forget the lock, so that the other master campaigns while the first still holds it. */
  function startRivalCampaign(times: number): void {
    const epochs = profile.secondaries.map((node) => world.secondaryOf(node)?.machine.epoch ?? 0);
    world.broker.forgetLock();
    const hasSavedEpoch = (): boolean =>
      profile.secondaries.some((node, at) => (world.secondaryOf(node)?.machine.epoch ?? 0) > (epochs[at] ?? 0));
    when(nemesis, hasSavedEpoch, () => nemesis.plan(random.below(40), () => killAfterVote(times)), 1_500);
  }

  function killAfterVote(times: number): void {
    for (const node of profile.secondaries) {
      if (!random.chance(0.6)) continue;
      nemesis.kill(node);
      nemesis.plan(random.below(100), () => nemesis.start(node));
    }
    if (times > 1) return nemesis.plan(random.below(500), () => startRivalCampaign(times - 1));
    nemesis.plan(random.between(500, 2_500), next);
  }
}

/** Runs the `lost majority` schedule. */
export function lostMajority(nemesis: Nemesis): void {
  const { random, world, nodes } = nemesis;
  const { masters, secondaries } = nemesis.profile;
  when(
    nemesis,
    () => leadingMaster(nemesis) !== null,
    () => nemesis.plan(random.between(800, 3_000), random.chance(0.4) ? forceAtStaleMaster : begin),
    6_000,
  );

  /**
   * Forces the log at a master that was cut off while the other master led. Before the force, all other nodes
   * but one secondary are killed.
   */
  function forceAtStaleMaster(): void {
    const first = leadingMaster(nemesis) ?? random.pick(masters);
    const second = masters.find((node) => node !== first) ?? first;
    nemesis.cut(first);
    nemesis.start(second);
    const survivor = random.pick(secondaries);
    if (random.chance(0.5)) nemesis.cut(survivor);
    nemesis.plan(random.between(4_000, 6_000), () => {
      world.allow(survivor);
      for (const node of nodes) if (node !== first && node !== survivor) nemesis.kill(node);
      world.allow(first);
      const isBack = (): boolean => world.broker.holder === first && world.masterOf(first)?.isUp === true;
      when(nemesis, isBack, () => {
        nemesis.act('force', '');
        nemesis.plan(random.between(4_000, 7_000), () =>
          otherSide(nodes.filter((node) => ![first, survivor].includes(node))),
        );
      });
    });
  }

  function begin(): void {
    const leader = leadingMaster(nemesis);
    const gone = random.shuffle(nodes).slice(0, Math.floor(nodes.length / 2) + random.below(2));
    if (leader !== null && random.chance(0.4) && !gone.includes(leader)) gone.push(leader);
    for (const node of gone) {
      if (random.chance(0.15)) nemesis.lose(node, 'wipe');
      else if (random.chance(0.5)) nemesis.kill(node);
      else nemesis.cut(node);
    }
    nemesis.plan(random.between(50, 1_500), () => nemesis.act('force', ''));
    nemesis.plan(random.between(4_000, 7_000), () => otherSide(gone));
  }

  /**
   * Brings back the nodes that missed the force, at times without the others, and may force the log again.
   */
  function otherSide(gone: readonly string[]): void {
    if (random.chance(0.5)) for (const node of nodes) if (!gone.includes(node)) nemesis.cut(node);
    for (const node of gone) {
      world.allow(node);
      nemesis.start(node);
    }
    if (random.chance(0.5)) nemesis.plan(random.below(2_000), () => nemesis.act('force', ''));
    nemesis.plan(random.between(500, 5_000), () => {
      for (const node of nodes) {
        world.allow(node);
        nemesis.start(node);
      }
      nemesis.plan(random.between(500, 3_000), begin);
    });
  }
}

/** Returns how many of its secondaries a master needs for a majority. */
function votesNeeded(secondaryCount: number): number {
  return majority(nodeCount(secondaryCount)) - 1;
}

/** Whether the node is a master whose newest configuration comes after its last committed entry. */
function configurationIsUnderWay({ world }: Nemesis, node: string): boolean {
  const machine = world.masterOf(node)?.machine;
  return (
    machine !== undefined &&
    machine.view.outline.newestConfiguration().index > (machine.view.outline.indexOf(machine.view.commit) ?? 0)
  );
}

function isRemoved({ world, profile }: Nemesis, node: string): boolean {
  return profile.masters.some((master) => world.masterOf(master)?.machine.view.removed.includes(node) === true);
}
