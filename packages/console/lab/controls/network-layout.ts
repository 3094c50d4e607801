/** Computes the geometry of the network map: where the nodes are, and which connections a pointer touches. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The map's size in SVG units. The broker is in the middle, because nodes talk only through the broker. */
export const MAP = { width: 360, height: 220 } as const;
export const BROKER: Point = { x: MAP.width / 2, y: MAP.height / 2 };
const RADIUS = { x: 130, y: 84 } as const;

/** Returns the positions of `count` nodes on an ellipse around the broker, with the first node on top. */
export function pointsOf(count: number): readonly Point[] {
  return Array.from({ length: count }, (_, at) => {
    const angle = (2 * Math.PI * at) / count - Math.PI / 2;
    return { x: BROKER.x + RADIUS.x * Math.cos(angle), y: BROKER.y + RADIUS.y * Math.sin(angle) };
  });
}

/**
 * Whether the segment from `from` to `to` crosses the connection between the broker and the node at `node`.
 */
export function crosses(from: Point, to: Point, node: Point): boolean {
  // Two segments cross if the ends of each lie on opposite sides of the other.
  return side(from, to, BROKER) * side(from, to, node) < 0 && side(BROKER, node, from) * side(BROKER, node, to) < 0;
}

/** Returns the distance from `point` to the connection between the broker and the node at `node`. */
export function distanceTo(point: Point, node: Point): number {
  const toNode = { x: node.x - BROKER.x, y: node.y - BROKER.y };
  const toPoint = { x: point.x - BROKER.x, y: point.y - BROKER.y };
  // The point is projected onto the connection, where 0 is the broker and 1 is the node.
  const projection = (toPoint.x * toNode.x + toPoint.y * toNode.y) / (toNode.x ** 2 + toNode.y ** 2);
  const nearest = Math.min(1, Math.max(0, projection));
  return Math.hypot(toPoint.x - nearest * toNode.x, toPoint.y - nearest * toNode.y);
}

/** Returns a number whose sign says on which side of the line through `a` and `b` the point lies. */
function side(a: Point, b: Point, point: Point): number {
  return (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x);
}
