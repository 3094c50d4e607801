/**
 * Checks that a healthy cluster keeps working when all of its disks and links become equally slow at once.
 * simulation.ts runs the check on some converged clusters. The rules are (see also README.md):
 *
 * - L5: While no node fails, the master stays.
 * - L6: Each append is acknowledged within a time limit, and no member fetches its entries twice. A failover
 *   also has a time limit. That limit holds even if the *heir*, the node whose turn to campaign comes first,
 *   lacks megabytes.
 *
 * The limits are computed from the speed of the model's disks and links, not from anything that the nodes
 * measure. A *hop* is one trip between a node and the broker, so a round trip between two nodes has four.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Clients } from '../model/clients';
import { CALM, msFor } from '../model/faults';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import type { Course } from '../playback';
import { Violation } from './violation';

const STEP_MS = 50;
const RETRY_MS = 200;
const MB = 1_000_000;
/** The allowance for ticks, the wait before a fetch, and the hops and syncs of a fast cluster. */
const APPEND_SLACK_MS = 1_000;
/** The allowance for a failover, which also includes an election timeout and a role change. */
const FAILOVER_SLACK_MS = 2_500;

/** A set of concurrent appends. Each append is given as the sizes of its entries, in bytes. */
type Load = readonly (readonly number[])[];

const SMALL: Load = [[0]];
const LARGE: readonly Load[] = [[[MB], [MB], [MB]], [[2 * MB]], [Array.from({ length: 40 }, () => MB / 10)]];

interface Parts {
  readonly world: World;
  readonly clients: Pick<Clients, 'appendOnce'>;
  readonly random: SeededRandom;
  /** Ends a node's process. */
  readonly kill: (node: string) => void;
  /** Returns the number of masters that were elected so far. */
  readonly leaderships: () => number;
}

export class Slowness {
  constructor(private readonly parts: Parts) {}

  /**
   * Slows the cluster down, runs the loads and restores the speed. Throws a `Violation` if L5 or L6 is
   * broken. Each `yield` lets the simulation run until the yielded time.
   */
  *check(master: MasterProcess): Course {
    const { world, random } = this.parts;
    // A round trip has to stay well below the shortest election timeout (docs/operations/availability.md).
    const timeoutMs = Math.min(1_000, ...Object.values(world.options.timers ?? {}).map(electionTimeoutMs));
    Object.assign(world.faults, {
      syncMs: random.pick([0, 0, 100, 500, 1_500]),
      diskMsPerMb: random.pick([0, 100, 1_000]),
      linkMs: random.pick([0, 10, Math.floor(timeoutMs / 20)]),
      linkMsPerMb: random.pick([0, 400, 800, 2_000]),
    });
    world.trace.note(world.now, `slow: ${this.pace}`);
    for (const load of [SMALL, random.pick(LARGE), SMALL]) yield* this.append(master, load, 'all');
    if (world.options.isPromotable === true && master.machine.view.voters.length >= 3) yield* this.failOver(master);
    Object.assign(world.faults, CALM);
  }

  private *append(master: MasterProcess, load: Load, w: 'all' | 'majority'): Course {
    const { world, clients, leaderships } = this.parts;
    const bytes = load.flat().reduce((sum, size) => sum + size, 0);
    const what = `${bytes} bytes with ${this.pace}`;
    const before = { now: world.now, leaderships: leaderships(), servedBytes: master.servedBytes };
    const open = new Set(load);
    for (const sizes of load) clients.appendOnce(master, w, () => open.delete(sizes), [...sizes]);
    while (open.size > 0) {
      yield world.now + STEP_MS;
      const hasStayed =
        master.isAlive && master.machine.view.phaseName === 'leader' && leaderships() === before.leaderships;
      if (!hasStayed) throw new Violation('L5', `the master is deposed by ${what}`);
      if (world.now - before.now > this.appendMs(bytes))
        throw new Violation('L6', `not acknowledged within ${this.appendMs(bytes)} ms: ${what}`);
    }
    // This count may include an answer for the previous load that was still in flight.
    const servedBytes = master.servedBytes - before.servedBytes;
    if (bytes > 0 && servedBytes > 1.1 * bytes * master.machine.view.members.length)
      throw new Violation('L6', `${servedBytes} bytes are fetched for ${what}`);
  }

  private *failOver(master: MasterProcess): Course {
    const { world, clients, random, kill, leaderships } = this.parts;
    // With five voters, a majority remains without both the failed master and the laggard.
    const hasLaggard = master.machine.view.voters.length >= 5 && random.chance(0.7);
    if (hasLaggard) yield* this.leaveHeirBehind(master);
    const boundMs = this.failoverMs(hasLaggard);
    const isHung = random.chance(0.5);
    if (isHung) master.freeze();
    else kill(master.node);
    world.trace.note(world.now, `the master ${master.node} fails`);
    const before = { now: world.now, leaderships: leaderships() };
    const seen = { isAcknowledged: false };
    while (!seen.isAcknowledged) {
      for (const next of world.options.masters.flatMap((node) => world.masterOf(node) ?? []))
        if (next !== master) clients.appendOnce(next, 'majority', () => Object.assign(seen, { isAcknowledged: true }));
      yield world.now + RETRY_MS;
      if (leaderships() > before.leaderships + 1)
        throw new Violation('L5', `a new master is deposed with ${this.pace}`);
      if (!seen.isAcknowledged && world.now - before.now > boundMs)
        throw new Violation('L6', `no append within ${boundMs} ms of the master's failure, with ${this.pace}`);
    }
    if (isHung) master.thaw();
    else world.start(master.node);
  }

  /** Pauses the heir during a large append, so that it lags when the master fails. */
  private *leaveHeirBehind(master: MasterProcess): Course {
    const { world, random } = this.parts;
    // The nodes take their turns in the order of their ids.
    const heir = world.secondaryOf(master.machine.view.members.toSorted()[0] ?? '');
    heir?.dispatch({ type: 'pause', paused: true });
    yield* this.append(master, random.pick(LARGE), 'majority');
    heir?.dispatch({ type: 'pause', paused: false });
  }

  /**
   * Returns the time within which an append must be acknowledged. The bytes pass two disks and two links.
   * Each megabyte takes a sync on both disks, which may each wait for an earlier sync, and two round trips
   * between nodes.
   */
  private appendMs(bytes: number): number {
    const { syncMs, diskMsPerMb, linkMs, linkMsPerMb } = this.parts.world.faults;
    const batchMs = 4 * syncMs + 8 * linkMs;
    return APPEND_SLACK_MS + Math.ceil((bytes + 1) / MB) * batchMs + 2 * msFor(bytes, diskMsPerMb + linkMsPerMb);
  }

  /**
   * Returns the time within which an append must be acknowledged after the master has failed. It allows for:
   *
   * - Ten syncs: two for the commit index on each of two nodes, and two each for the vote, the epoch record
   *   and the append.
   * - Six round trips of four hops: one each for the pre-vote and the vote, and two for each of the two
   *   records.
   * - With a lagging heir, two answers of 2 MB to that node. A probe and a fetch may each wait behind such an
   *   answer on the new master's link.
   */
  private failoverMs(hasLaggard: boolean): number {
    const { syncMs, linkMs, linkMsPerMb } = this.parts.world.faults;
    return FAILOVER_SLACK_MS + 10 * syncMs + 24 * linkMs + (hasLaggard ? 4 * linkMsPerMb : 0);
  }

  private get pace(): string {
    const { syncMs, diskMsPerMb, linkMs, linkMsPerMb } = this.parts.world.faults;
    return `syncs of ${syncMs} ms + ${diskMsPerMb} ms/MB and hops of ${linkMs} ms + ${linkMsPerMb} ms/MB`;
  }
}
