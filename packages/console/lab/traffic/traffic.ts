/**
 * Tracks the messages in flight, and drops, delays or duplicates them on request.
 *
 * A *hop* is one message on its way from a node to the broker, or from the broker to a node. Hops are
 * numbered in sending order, so an id means the same hop in every replay.
 */

import type { Leg } from '#console/page/flow/layout';
import { nodeLabel } from '#protocol/node-label';
import type { WireMessage } from '#protocol/wire/messages';
import type { Hop } from '#simulator/model/connection';
import { type Envelope, unpack } from '#simulator/model/envelope';
import type { World } from '#simulator/model/world';
import type { ActOf } from '../cluster/acts';
import { DELAY_MS } from '../cluster/sizes';
import type { Journal } from './journal';
import { describeMessage, fieldsOf, isRoutine, labelOf } from './wording';

/** More messages than this cannot be told apart in the diagram. */
const SHOWN_MAX = 40;

export interface MessageInFlight extends Leg {
  readonly id: number;
  readonly type: WireMessage['type'];
  readonly label: string;
  readonly description: string;
  readonly fields: readonly (readonly [name: string, value: string])[];
  readonly isRoutine: boolean;
  readonly sentAtMs: number;
  readonly arrivesAtMs: number;
}

interface Flight {
  readonly hop: Hop;
  readonly sentAtMs: number;
  readonly arrivesAtMs: number;
}

export class Traffic {
  private readonly flights = new Map<number, Flight>();
  /**
   * The time at which each message reached the broker. A delivery that leaves later has waited in a queue.
   */
  private readonly publishedAtMs = new WeakMap<Envelope, number>();
  private lastId = 0;

  constructor(
    private readonly world: World,
    private readonly journal: Journal,
  ) {
    world.broker.carrier = (hop) => this.send(hop);
  }

  /**
   * Whether a message other than a heartbeat or an announce is travelling. A delayed message counts only just
   * before it arrives.
   */
  get isBusy(): boolean {
    const { now, faults } = this.world;
    const normalHopMsMax = faults.hopMs;
    return [...this.flights.values()].some(({ hop, arrivesAtMs }) => {
      const arrivesSoon = arrivesAtMs - now <= normalHopMsMax;
      return !hop.connection.isSevered && !isRoutine(hop.cargo.envelope.type) && arrivesSoon;
    });
  }

  get inFlight(): readonly MessageInFlight[] {
    const alive = [...this.flights].filter(([, { hop }]) => !hop.connection.isSevered);
    return alive.slice(0, SHOWN_MAX).flatMap(([id, { hop, ...times }]) => {
      const message = unpack(hop.cargo.envelope);
      if (message === null) return [];
      const publishedAtMs = this.publishedAtMs.get(hop.cargo.envelope);
      return {
        id,
        ...times,
        node: hop.connection.node,
        via: hop.cargo.via,
        isToBroker: hop.isToBroker,
        hasWaited: publishedAtMs !== undefined && times.sentAtMs > publishedAtMs,
        type: message.type,
        label: labelOf(message),
        description: describeMessage(message),
        fields: fieldsOf(message),
        isRoutine: isRoutine(message.type),
      };
    });
  }

  /** Drops, delays or duplicates a hop. If the hop is not in flight, only notes that in the journal. */
  tamper({ hop: id, how }: ActOf<'tamper'>): void {
    const flight = this.flights.get(id);
    const message = flight === undefined ? null : unpack(flight.hop.cargo.envelope);
    if (flight === undefined || message === null) return this.journal.note(`There is no such message to ${how}.`);
    const { hop, arrivesAtMs } = flight;
    const direction = hop.isToBroker ? 'from' : 'to';
    this.journal.note(
      `You ${how} ${describeMessage(message)} on its way ${direction} ${nodeLabel(hop.connection.node)}.`,
    );
    switch (how) {
      case 'drop':
        this.flights.delete(id);
        return hop.cargo.onDropped?.();
      case 'delay':
        return this.schedule(id, { ...flight, arrivesAtMs: arrivesAtMs + DELAY_MS });
      case 'duplicate':
        if (hop.cargo.duplicate !== undefined) return hop.cargo.duplicate();
        return this.send({ ...hop, arrivesAtMs: arrivesAtMs + 1 });
    }
  }

  /**
   * Lets the messages that the node has sent reach the broker now, unless the user has delayed them. Returns
   * their number.
   */
  deliverFrom(node: string): number {
    const sent = [...this.flights].filter(([, { hop, arrivesAtMs }]) => {
      return hop.isToBroker && hop.connection.node === node && hop.arrivesAtMs === arrivesAtMs;
    });
    for (const [id, flight] of sent) this.arrive(id, flight);
    return sent.length;
  }

  private send(hop: Hop): void {
    this.lastId += 1;
    this.schedule(this.lastId, { hop, sentAtMs: this.world.now, arrivesAtMs: hop.arrivesAtMs });
  }

  private schedule(id: number, flight: Flight): void {
    this.flights.set(id, flight);
    this.world.timeline.at(flight.arrivesAtMs, () => {
      // The hop may have arrived or been dropped already, or may have been delayed and have another timer.
      if (this.flights.get(id) === flight) this.arrive(id, flight);
    });
  }

  private arrive(id: number, { hop }: Flight): void {
    this.flights.delete(id);
    if (hop.isToBroker) this.publishedAtMs.set(hop.cargo.envelope, this.world.now);
    hop.arrive();
  }
}
