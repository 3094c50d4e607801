/**
 * Places the nodes and the broker's objects in the flow diagram, and routes messages between them.
 * Coordinates are percentages of the diagram's width and height.
 *
 *       ┌───────────── control ────┐
 *     master ── exchange ── queue ── secondary ─┐
 *       └───────────── replies ─────────────────┘
 */
import type { ClusterView, NodeView } from '#console/model/view';
import { inOrder } from '../state/node-states';

export type Point = readonly [x: number, y: number];

/** One direction of a node's connection to one of the broker's objects. */
export interface Leg {
  readonly node: string;
  readonly via: 'entries' | 'replies' | 'control';
  readonly isToBroker: boolean;
  /**
   * Whether a delivery has waited in the node's queue. Its route then starts at the queue instead of the
   * exchange.
   */
  readonly hasWaited?: boolean;
}

/**
 * The centres of the columns. A `…Bus` column holds a vertical wire. `shared` holds the boxes `control` and
 * `replies`, and the wire that fans out to the queues. The widths of the boxes are in flow.css.
 */
const X = {
  master: 10,
  masterBus: 19,
  exchange: 33,
  shared: 43,
  queue: 55,
  controlBus: 68,
  secondary: 84,
  replyBus: 99,
};

export class FlowLayout {
  /**
   * The node in the master's place: the leader, or else the holder of the lock, or else any node in the
   * master's role. It is null if there is no such node.
   */
  readonly master: NodeView | null;
  readonly others: readonly NodeView[];
  readonly masterPoint: Point = [X.master, 50];
  readonly exchange: Point = [X.exchange, 50];

  constructor({ nodes, master }: Pick<ClusterView, 'nodes' | 'master'>) {
    const shown = inOrder(nodes.filter(({ state }) => state !== 'removed'));
    this.master =
      shown.find(({ id }) => id === master) ??
      shown.find(({ holdsLock }) => holdsLock) ??
      shown.find(({ role }) => role === 'master') ??
      null;
    this.others = shown.filter((node) => node !== this.master);
  }

  get rows(): number {
    return Math.max(this.others.length, 1) + 2;
  }

  get control(): Point {
    return [X.shared, this.yOf(0)];
  }

  get replies(): Point {
    return [X.shared, this.yOf(this.rows - 1)];
  }

  nodePoint(id: string): Point {
    const row = this.others.findIndex((node) => node.id === id);
    return row < 0 ? this.masterPoint : [X.secondary, this.yOf(row + 1)];
  }

  queuePoint(id: string): Point {
    return [X.queue, this.nodePoint(id)[1]];
  }

  /** Returns the points of the line that a message follows on a leg, in the direction of travel. */
  route({ node, via, isToBroker, hasWaited = false }: Leg): readonly Point[] {
    if (via === 'entries' && isToBroker) return [this.nodePoint(node), this.exchange];
    if (via === 'entries' && hasWaited) return [this.queuePoint(node), this.nodePoint(node)];
    const points = this.toBroker(node, via);
    return isToBroker ? points : points.reverse();
  }

  private toBroker(node: string, via: Leg['via']): Point[] {
    const start = this.nodePoint(node);
    const [, y] = start;
    const isMaster = start === this.masterPoint;
    if (via === 'entries' && isMaster) return [start, this.exchange];
    if (via === 'entries') return [start, this.queuePoint(node), [X.shared, y], [X.shared, 50], this.exchange];
    const end = this[via];
    const secondaryBus = via === 'control' ? X.controlBus : X.replyBus;
    const bus = isMaster ? X.masterBus : secondaryBus;
    return [start, [bus, y], [bus, end[1]], end];
  }

  private yOf(row: number): number {
    return ((row + 0.5) / this.rows) * 100;
  }
}
