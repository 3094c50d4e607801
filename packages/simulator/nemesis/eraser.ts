/**
 * Erases entries at random times during a run: by stream, by prefix, or by ranges of seqs. Some requests
 * reach beyond the commit, or go to a master that does not lead. Meanwhile it polls the masters for their
 * progress, as `rlog erase` does.
 */
import type { EraseControl } from '#protocol/record';
import type { SeededRandom } from '#simulator/seeded-random';
import type { MasterProcess } from '../model/master-process';
import { CONSUMER } from '../model/stream-clients';
import type { World } from '../model/world';

const POLL_MS = 100;
/** The probability that a poll is followed by a request. */
const REQUEST_RATE = 0.06;
/**
 * The name `quiet-1` is also the beginning of other streams, and the consumer's stream has only positions.
 */
const NAMES = ['account-1', 'quiet-1', CONSUMER.input, CONSUMER.output, CONSUMER.name];

export class Eraser {
  private isActive = true;

  /** @param polled is called with each master at each poll */
  constructor(
    private readonly world: World,
    private readonly random: SeededRandom,
    private readonly polled: (master: MasterProcess) => void,
  ) {}

  start(): void {
    const { world, random } = this;
    world.timeline.after(POLL_MS, () => {
      const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
      for (const master of masters) this.polled(master);
      if (this.isActive && masters.length > 0 && random.chance(REQUEST_RATE)) this.erase(random.pick(masters));
      this.start();
    });
  }

  /** Ends the requests and the slowness of the disks. The polls continue. */
  stop(): void {
    this.isActive = false;
    for (const { erasure } of this.world.disks.values()) erasure.stepRate = 1;
  }

  /**
   * Requests erasures again for a limited time. A master serves no snapshot during an erasure, so endless
   * ones could keep a member from catching up.
   */
  resumeFor(ms: number): void {
    this.isActive = true;
    this.world.timeline.after(ms, () => this.stop());
  }

  private erase(master: MasterProcess): void {
    const { random } = this;
    // Some disks are slow, so that the others finish and can lose their logs while originals are left.
    for (const { erasure } of this.world.disks.values()) erasure.stepRate = random.pick([0.05, 0.3, 1]);
    const upTo = Math.max(1, master.shown.commit + (random.chance(0.6) ? 0 : random.between(-20, 3)));
    const from = random.between(1, upTo);
    const selections: Partial<EraseControl>[] = [
      { streams: [random.pick(NAMES)] },
      { prefixes: [random.pick([...NAMES, 'account-'])] },
      { seqs: [[from, from + random.below(60)]] },
      { seqs: [[Math.max(1, upTo - random.below(30)), upTo]] },
    ];
    master.erase({ control: 'erase', upTo, ...random.pick(selections) }, () => undefined);
  }
}
