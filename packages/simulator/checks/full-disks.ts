/**
 * Checks that a trim is the way out of full disks (L4). Some nodes of a healthy cluster get disks of unequal
 * size, which appends then fill; a node may restart or die meanwhile. An operator trims what is committed.
 * The trim must succeed, and appends must reach every node that is up, while the disks keep their size.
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
/** An election among full nodes begins five seconds late, and a refused batch is retried after as many. */
const RECOVERY_MS = 20_000;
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

  /** Throws a `Violation`. */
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
    const down = mayStayDown && master.machine.view.outline.format === 3 && random.chance(0.5) ? victim : null;
    if (victim !== null) kill(victim);
    yield world.now + STEP_MS;
    if (victim !== null && down === null) world.start(victim);
    yield* this.recover(down === null ? 'all' : 'majority');
    for (const node of small) world.diskOf(node).size = null;
    if (down !== null) world.start(down);
  }

  /** With w=1 the master gets ahead of the nodes that are full. */
  private *fill(): Course {
    const { world, clients, random } = this.parts;
    for (const end = world.now + FILL_MS; world.now < end; ) {
      const { master } = this;
      for (let count = random.below(8); master !== null && count > 0; count -= 1) clients.appendOnce(master, 1);
      yield world.now + STEP_MS;
    }
  }

  private *recover(w: 'all' | 'majority'): Course {
    const { world, clients, trimmer, random } = this.parts;
    const purge = w === 'all' && random.chance(0.3);
    const seen = { isTrimmed: false, isAcknowledged: false };
    const since = world.now;
    while (!seen.isAcknowledged) {
      const { master } = this;
      if (master !== null) {
        const trimmed = (): void => void Object.assign(seen, { isTrimmed: true });
        const { commit, fullNodes } = master.machine.view;
        // Needless purges would keep replacing the snapshot that a lagging node is taking.
        if (!seen.isTrimmed || fullNodes.length > 0) trimmer.ask(master, commit + 1, { purge }, trimmed);
        // The only full node may be the one that is down.
        if (seen.isTrimmed || (w !== 'all' && fullNodes.length === 0))
          clients.appendOnce(master, w, () => Object.assign(seen, { isAcknowledged: true }));
      }
      yield world.now + TRIM_EVERY_MS;
      if (world.now - since <= RECOVERY_MS) continue;
      const what = seen.isTrimmed ? `no append with w=${w} is acknowledged` : 'no trim succeeds';
      throw new Violation('L4', `${what} for ${RECOVERY_MS} ms while disks are full`);
    }
  }

  /** The newest master that takes trims. */
  private get master(): MasterProcess | null {
    const { world } = this.parts;
    const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
    const elected = masters.filter(({ machine }) => machine.view.canTrim);
    return elected.sort((a, b) => b.machine.view.epoch.epoch - a.machine.view.epoch.epoch)[0] ?? null;
  }
}
