/**
 * Models the messages that a broker delivers out of order: a late copy of a message that has arrived already,
 * or a message that arrives only late. Any type of message can straggle, on the way to any queue. It may
 * arrive after its sender has ended, and at a later owner of the queue's name.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import type { Envelope } from './envelope';
import type { Faults } from './faults';

/** The types that make up nearly all of the traffic. */
const FREQUENT: ReadonlySet<string> = new Set(['entries', 'ack', 'heartbeat', 'announce']);
/**
 * The frequent types straggle at this share of the rate. At one rate for all, a run would either have no late
 * `join` or `diverged`, or spend its time on late acks.
 */
const FREQUENT_SHARE = 0.05;
/** The share of the stragglers that are copies. */
const COPY_SHARE = 0.7;

export class Stragglers {
  /** The number of calls of `loseAll`. A straggler is lost if this number changes while it is under way. */
  private losses = 0;

  constructor(
    private readonly timeline: Timeline,
    private readonly random: SeededRandom,
    private readonly faults: Faults,
  ) {}

  /** Calls `enqueue` now, later, or both. A straggler is lost if the faults end before it arrives. */
  carry({ type }: Envelope, enqueue: () => void): void {
    const { timeline, random, faults, losses } = this;
    if (!random.chance(faults.stragglerRate * (FREQUENT.has(type) ? FREQUENT_SHARE : 1))) return enqueue();
    if (random.chance(COPY_SHARE)) enqueue();
    // The cube favours short delays, which hit the exchange that the message belongs to.
    timeline.after(Math.ceil(random.next() ** 3 * faults.stragglerMs), () => {
      if (faults.stragglerRate > 0 && losses === this.losses) enqueue();
    });
  }

  loseAll(): void {
    this.losses += 1;
  }
}
