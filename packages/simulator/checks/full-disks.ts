/**
 * Checks that a cluster with full disks recovers through a trim (rule L4 in README.md). simulation.ts runs
 * the check on some converged clusters.
 *
 * Some nodes get small disks of unequal size, and appends fill them. One node may then restart, or stay down.
 * An operator trims all committed entries. The trim must succeed and appends must be acknowledged again,
 * although the disks stay small.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import type { Clients } from '../model/clients';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import type { Trimmer } from '../nemesis/trimmer';
import type { Course } from '../playback';
import { Violation } from './violation';

const STEP_MS = 100;
const FILL_MS = 3_000;
/**
 * The time allowed for the recovery. An election among full nodes begins five seconds late, and the backoff
 * for a refused batch can take another five.
 */
const RECOVERY_MS = 20_000;
/** The longest time for which a candidate may keep the lock without progress, as the manual states it. */
const LOCK_YIELD_MS = 20_000;
const TRIM_EVERY_MS = 1_000;

interface Parts {
  readonly world: World;
  readonly clients: Pick<Clients, 'appendOnce'>;
  readonly trimmer: Pick<Trimmer, 'ask'>;
  readonly random: SeededRandom;
  /** Ends a node's process. */
  readonly kill: (node: string) => void;
}

export class FullDisks {
  constructor(private readonly parts: Parts) {}

  /**
   * Runs the scenario, and throws a `Violation` if the cluster does not recover in time. Each `yield` lets
   * the simulation run until the yielded time.
   */
  *check(master: MasterProcess): Course {
    const { world, random, kill } = this.parts;
    const { nodes, voters } = master.machine.view;
    const small = random.shuffle([...nodes]).slice(0, random.between(1, nodes.length));
    for (const node of small) {
      const disk = world.diskOf(node);
      disk.size = { entries: disk.entries + random.between(3, 40), reserve: random.pick([0, 0, 5, 50]) };
    }
    world.trace.note(world.now, `the disks of ${small.join(', ')} are small`);
    yield* this.fill();
    const victim = random.chance(0.5) ? random.pick(nodes) : null;
    const mayStayDown = voters.length >= 3 && (world.options.isPromotable === true || victim !== master.node);
    const staysDown = mayStayDown && random.chance(0.5);
    const down = staysDown ? victim : null;
    if (victim !== null) kill(victim);
    yield world.now + STEP_MS;
    if (victim !== null && down === null) world.start(victim);
    const { isPromotable = false, masters } = world.options;
    // A standby takes the lock of a killed master. If that master is the only voter, the standby cannot be
    // elected, and the recovery begins only when it releases the lock.
    const standbys = !isPromotable && victim === master.node && voters.length === 1 ? masters.length - 1 : 0;
    yield* this.recover(down === null ? 'all' : 'majority', RECOVERY_MS + standbys * LOCK_YIELD_MS);
    for (const node of small) world.diskOf(node).size = null;
    if (down !== null) world.start(down);
  }

  /** Fills the disks. The appends use w=1, so that the master gets ahead of the nodes that are full. */
  private *fill(): Course {
    const { world, clients, random } = this.parts;
    for (const end = world.now + FILL_MS; world.now < end;) {
      const { master } = this;
      for (let count = random.below(8); master !== null && count > 0; count -= 1) clients.appendOnce(master, 1);
      yield world.now + STEP_MS;
    }
  }

  /** Keeps trimming and appending until an append with write concern `w` is acknowledged. */
  private *recover(w: 'all' | 'majority', allowedMs: number): Course {
    const { world, clients, trimmer, random } = this.parts;
    const purge = w === 'all' && random.chance(0.3);
    const seen = { isTrimmed: false, isAcknowledged: false };
    const since = world.now;
    while (!seen.isAcknowledged) {
      const { master } = this;
      if (master !== null) {
        const onTrimmed = (): void => {
          seen.isTrimmed = true;
        };
        const { commit, fullNodes } = master.machine.view;
        // The trims stop once one has succeeded and no node is full. If they are purges, further ones would
        // keep replacing the snapshot that a lagging node is receiving.
        if (!seen.isTrimmed || fullNodes.length > 0) trimmer.ask(master, commit + 1, { purge }, onTrimmed);
        // Appends normally begin after the trim. But the only full node may be the one that is down, and then
        // no trim is needed.
        if (seen.isTrimmed || (w !== 'all' && fullNodes.length === 0))
          clients.appendOnce(master, w, () => Object.assign(seen, { isAcknowledged: true }));
      }
      yield world.now + TRIM_EVERY_MS;
      if (world.now - since <= allowedMs) continue;
      const what = seen.isTrimmed ? `no append with w=${w} is acknowledged` : 'no trim succeeds';
      throw new Violation('L4', `${what} for ${allowedMs} ms while disks are full`);
    }
  }

  /** The master of the highest epoch among those that accept trims, or null if there is none. */
  private get master(): MasterProcess | null {
    const { world } = this.parts;
    const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
    const elected = masters.filter(({ machine }) => machine.view.canTrim);
    return elected.sort((a, b) => b.machine.view.epoch.epoch - a.machine.view.epoch.epoch)[0] ?? null;
  }
}
