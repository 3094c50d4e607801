/**
 * Models one connection between a node and the broker. Messages stay in order in each direction: `up` leads
 * to the broker, and `down` to the node. When the connection is severed, the messages in flight are lost.
 * Each end notices after its own delay, and whatever it sends until then is lost too.
 *
 *     open ──▶ severed ──the broker notices──▶ the connection's exclusive queues are deleted
 *                 └──the node notices──▶ `closed` is called, and the node may reconnect
 */

import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import type { Envelope } from './envelope';
import { type Faults, msFor } from './faults';

/** A wire message on a connection, as opposed to an AMQP method such as a confirm. */
interface Cargo {
  readonly envelope: Envelope;
  readonly via: 'entries' | 'replies' | 'control';
  /**
   * Is called if a `Carrier` drops the message. It settles the delivery, or reports the publish as failed.
   */
  readonly onDropped?: () => void;
  /** Makes the queue deliver a copy under a new tag. Without it, a `Carrier` just calls `arrive` twice. */
  readonly duplicate?: () => void;
}

/** The trip of one wire message from a node to the broker, or from the broker to a node. */
export interface Hop {
  readonly connection: Connection;
  readonly cargo: Cargo;
  readonly isToBroker: boolean;
  readonly arrivesAtMs: number;
  readonly arrive: () => void;
}

/**
 * Takes over the scheduling of hops, so that the console's lab can show, drop, delay or duplicate them. A run
 * is unchanged if the carrier schedules each hop at its `arrivesAtMs`.
 */
export type Carrier = (hop: Hop) => void;

interface ConnectionParts {
  readonly carrier: Carrier | null;
  readonly timeline: Timeline;
  readonly random: SeededRandom;
  readonly faults: Faults;
}

export class Connection {
  isSevered = false;
  /** True while the broker considers the connection open, and so keeps its exclusive queues. */
  brokerOpen = true;
  /** True while the node considers the connection open. */
  nodeOpen = true;
  /** The time at which the last published batch reaches each queue. A later batch must not arrive earlier. */
  readonly queueAt = new Map<string, number>();
  /**
   * The state of RabbitMQ's credit flow (exclusive-queues.ts). `spent` counts the messages that were sent to
   * unreachable queues. At the time `renewedAt`, the broker refuses them and the count starts again.
   */
  credit = { spent: 0, renewedAt: 0 };
  /** The arrival time of the last message to the broker. `downAt` is that of the last message to the node. */
  private upAt = 0;
  private downAt = 0;

  constructor(
    readonly node: string,
    /** The host of the broker that the node is connected to. */
    readonly host: number,
    private readonly parts: ConnectionParts,
    /** Is called when the node notices that the connection has ended. */
    readonly closed: () => void,
  ) {}

  /** Sends from the node to the broker. `run` is called on arrival. */
  up(run: () => void, cargo?: Cargo): void {
    if (!this.nodeOpen) return;
    this.upAt = Math.max(this.upAt, this.arrival()) + this.transferMs(cargo);
    this.schedule(true, cargo, () => {
      if (!this.isSevered && this.brokerOpen) run();
    });
  }

  /** Keeps the broker from reading further messages of this connection before the time `at`. */
  blockUntil(at: number): void {
    this.upAt = Math.max(this.upAt, at);
  }

  /** Sends from the broker to the node. `run` is called on arrival. */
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
