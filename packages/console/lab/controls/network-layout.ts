/** Computes where the nodes are on the map of the network, and which connections a stroke crosses. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Of the map, in its own units. The broker is in the middle: nodes talk through it alone. */
export const MAP = { width: 360, height: 220 } as const;
export const BROKER: Point = { x: MAP.width / 2, y: MAP.height / 2 };
const RADIUS = { x: 130, y: 84 } as const;

/** The nodes around the broker, the first one on top. */
export function pointsOf(count: number): readonly Point[] {
  return Array.from({ length: count }, (_, at) => {
    const angle = (2 * Math.PI * at) / count - Math.PI / 2;
    return { x: BROKER.x + RADIUS.x * Math.cos(angle), y: BROKER.y + RADIUS.y * Math.sin(angle) };
  });
}

/** Whether the way from `from` to `to` crosses the connection between the broker and a node there. */
export function crosses(from: Point, to: Point, node: Point): boolean {
  const isApart = (a: Point, b: Point, c: Point, d: Point) => side(a, b, c) * side(a, b, d) < 0;
  return isApart(from, to, BROKER, node) && isApart(BROKER, node, from, to);
}

/** How far the connection between the broker and a node is from a point. */
export function distanceTo(point: Point, node: Point): number {
  const along = { x: node.x - BROKER.x, y: node.y - BROKER.y };
  const to = { x: point.x - BROKER.x, y: point.y - BROKER.y };
  const share = (to.x * along.x + to.y * along.y) / (along.x ** 2 + along.y ** 2);
  const nearest = Math.min(1, Math.max(0, share));
  return Math.hypot(to.x - nearest * along.x, to.y - nearest * along.y);
}

/** On which side of the line through `a` and `b` the point is: the sign. */
function side(a: Point, b: Point, point: Point): number {
  return (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x);
}
