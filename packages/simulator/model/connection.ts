/**
 * One node's connection to the broker: two ordered ways. A cut is felt by each end when it notices,
 * and until then an end talks into the void. What was on the way is lost.
 *
 *     open ──cut──▶ severed ──the broker notices──▶ its exclusive things are free
 *                      └──the node notices──▶ `closed` is called, the node may connect anew
 */

import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import type { Envelope } from './envelope';
import { type Faults, msFor } from './faults';

/** A wire message on a connection, as opposed to an AMQP method such as a confirm. */
interface Cargo {
  readonly envelope: Envelope;
  readonly via: 'entries' | 'replies' | 'control';
  /** Keeps AMQP's accounting intact if a carrier drops the message. */
  readonly onDropped?: () => void;
  /** Sends a copy, where the same message must not arrive twice. */
  readonly duplicate?: () => void;
}

export interface Hop {
  readonly connection: Connection;
  readonly cargo: Cargo;
  readonly isToBroker: boolean;
  readonly arrivesAtMs: number;
  readonly arrive: () => void;
}

/** Takes over the scheduling of hops. A run is unchanged if it schedules each at its `arrivesAtMs`. */
export type Carrier = (hop: Hop) => void;

interface ConnectionParts {
  readonly carrier: Carrier | null;
  readonly timeline: Timeline;
  readonly random: SeededRandom;
  readonly faults: Faults;
}

export class Connection {
  isSevered = false;
  /** The broker holds it for open: what is exclusive to it is taken. */
  brokerOpen = true;
  nodeOpen = true;
  /** When the last batch reaches each queue, so that none overtakes another. */
  readonly queueAt = new Map<string, number>();
  /** Messages to queues that cannot be reached, and when they are refused. */
  credit = { spent: 0, renewedAt: 0 };
  private upAt = 0;
  private downAt = 0;

  constructor(
    readonly node: string,
    /** The host of its broker. */
    readonly host: number,
    private readonly parts: ConnectionParts,
    /** The node has noticed the end. */
    readonly closed: () => void,
  ) {}

  /** From the node to the broker. */
  up(run: () => void, cargo?: Cargo): void {
    if (!this.nodeOpen) return;
    this.upAt = Math.max(this.upAt, this.arrival()) + this.transferMs(cargo);
    this.schedule(true, cargo, () => {
      if (!this.isSevered && this.brokerOpen) run();
    });
  }

  /** The broker reads nothing more from it before then. */
  blockUntil(at: number): void {
    this.upAt = Math.max(this.upAt, at);
  }

  /** From the broker to the node. */
  down(run: () => void, cargo?: Cargo): void {
    this.downAt = Math.max(this.downAt, this.arrival()) + this.transferMs(cargo);
    this.schedule(false, cargo, () => {
      if (!this.isSevered && this.nodeOpen) run();
    });
  }

  private schedule(isToBroker: boolean, cargo: Cargo | undefined, arrive: () => void): void {
    const { carrier, timeline } = this.parts;
    const arrivesAtMs = isToBroker ? this.upAt : this.downAt;
    if (carrier === null || cargo === undefined) timeline.at(arrivesAtMs, arrive);
    else carrier({ connection: this, cargo, isToBroker, arrivesAtMs, arrive });
  }

  private arrival(): number {
    const { timeline, random, faults } = this.parts;
    const extra = random.chance(faults.slowHopRate) ? random.below(faults.slowHopMs) : 0;
    return timeline.now + 1 + random.below(faults.hopMs) + extra + faults.linkMs;
  }

  private transferMs(cargo: Cargo | undefined): number {
    return msFor(cargo?.envelope.bytes ?? 0, this.parts.faults.linkMsPerMb);
  }
}
