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
  const isApart = (a: Point, b: Point, c: Point, d: Point) => side(a, b, c) * side(a, b, d) < 0;
  return isApart(from, to, BROKER, node) && isApart(BROKER, node, from, to);
}

/** Returns the distance from `point` to the connection between the broker and the node at `node`. */
export function distanceTo(point: Point, node: Point): number {
  const along = { x: node.x - BROKER.x, y: node.y - BROKER.y };
  const to = { x: point.x - BROKER.x, y: point.y - BROKER.y };
  const share = (to.x * along.x + to.y * along.y) / (along.x ** 2 + along.y ** 2);
  const nearest = Math.min(1, Math.max(0, share));
  return Math.hypot(to.x - nearest * along.x, to.y - nearest * along.y);
}

/** Returns a number whose sign says on which side of the line through `a` and `b` the point lies. */
function side(a: Point, b: Point, point: Point): number {
  return (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x);
}
