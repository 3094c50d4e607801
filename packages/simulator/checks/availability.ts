/**
 * Checks that a healthy cluster keeps taking appends while one of its hosts has a fault (rule L3 in
 * README.md). simulation.ts runs the check on a converged cluster of promotable nodes. Rules L1 and L2
 * require progress only after every fault is healed, whereas this check leaves the fault in place.
 *
 * The time between two acknowledged appends must never exceed `GAP_MS_MAX`: when the fault begins, while it
 * lasts, and when the host returns. Once appends have resumed, no further master may be elected.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import type { Clients } from '../model/clients';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import { breakHost, HOST_FAULTS } from '../nemesis/host-faults';
import type { Course } from '../playback';
import { Violation } from './violation';

const GAP_MS_MAX = 3_000;
const APPEND_EVERY_MS = 200;
/**
 * Most faults last between `min` and `max`. Some last for `long`, so that the next master has time to take
 * the lock and its queues.
 */
const FAULT_MS = { min: GAP_MS_MAX + 500, max: 6_000, long: 20_000 };
/** The share of the runs that also make linearizable reads, and the number of reads for each append. */
const READS = { share: 0.15, count: 50 };

interface Parts {
  readonly world: World;
  readonly clients: Pick<Clients, 'appendOnce'>;
  readonly random: SeededRandom;
  /** Ends a node's process. */
  readonly kill: (node: string) => void;
  /** Returns the number of masters that were elected so far. */
  readonly leaderships: () => number;
}

export class Availability {
  private acknowledgedAt = 0;
  /** The number of leaderships at the moment when appends resumed, or null if they have not resumed. */
  private leadershipsAtResume: number | null = null;
  private readonly isReading: boolean;

  constructor(private readonly parts: Parts) {
    this.isReading = parts.random.chance(READS.share);
  }

  /**
   * Breaks a random host and later heals it, and throws a `Violation` if L3 is broken. Does nothing if the
   * host carries half of the voters or more, because the rest would be no majority.
   */
  *check(master: MasterProcess): Course {
    const { world, random, kill } = this.parts;
    const { hosts } = world.broker;
    const host = random.chance(0.6) ? hosts.hostOf(master.node) : random.below(hosts.count);
    const { voters } = master.machine.view;
    if (2 * voters.filter((node) => hosts.hostOf(node) === host).length >= voters.length) return;
    const fault = random.pick(HOST_FAULTS);
    const heal = breakHost(world, host, fault, kill);
    this.acknowledgedAt = world.now;
    yield* this.watch(
      random.chance(0.2) ? FAULT_MS.long : random.between(FAULT_MS.min, FAULT_MS.max),
      `${fault} of a host`,
    );
    heal();
    yield* this.watch(GAP_MS_MAX + 500, `the end of a host's ${fault}`);
  }

  /** Keeps appending for `forMs`, and checks L3. `cause` names the event in the message of a violation. */
  private *watch(forMs: number, cause: string): Course {
    const { world, leaderships } = this.parts;
    for (const end = world.now + forMs; world.now < end;) {
      this.sendLoad();
      yield world.now + APPEND_EVERY_MS;
      if (world.now - this.acknowledgedAt > GAP_MS_MAX)
        throw new Violation('L3', `no append is acknowledged for ${GAP_MS_MAX} ms after ${cause}`);
      const hasElectedSinceResume = leaderships() > (this.leadershipsAtResume ?? leaderships());
      if (hasElectedSinceResume)
        throw new Violation('L3', `appends had resumed, and another master is elected after ${cause}`);
    }
  }

  /** Sends an append, and in some runs reads, to the leader of the highest epoch that is not frozen. */
  private sendLoad(): void {
    const { world, clients, leaderships } = this.parts;
    const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
    const leading = masters.filter(({ isFrozen, machine }) => !isFrozen && machine.view.phaseName === 'leader');
    const [master] = leading.sort((a, b) => b.machine.view.epoch.epoch - a.machine.view.epoch.epoch);
    if (master === undefined) return;
    clients.appendOnce(master, 'majority', () => {
      this.acknowledgedAt = world.now;
      this.leadershipsAtResume ??= leaderships();
    });
    if (!this.isReading) return;
    for (let read = 0; read < READS.count; read += 1)
      master.later((read * APPEND_EVERY_MS) / READS.count, () => master.read(() => undefined));
  }
}
