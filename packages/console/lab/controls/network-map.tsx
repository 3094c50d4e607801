/**
 * Draws a map of the nodes' connections to the broker. Dragging the pointer across a connection cuts it, and
 * a click restores it. The table beside the map (node-controls.tsx) does the same by keyboard, so the map is
 * hidden from screen readers.
 */
import { useRef } from 'preact/hooks';
import type { LabSource } from '../lab-source';
import type { LabStatus, NodeStatus } from '../play/calls';
import { BROKER, crosses, distanceTo, MAP, type Point, pointsOf } from './network-layout';
import { useAct } from './use-act';

interface NetworkMapProps {
  readonly lab: LabSource;
  readonly status: LabStatus;
}

type MapPointerEvent = PointerEvent & { readonly currentTarget: SVGSVGElement };

/** The greatest distance at which a click hits a connection, in the map's units. It allows for a finger. */
const HIT_DISTANCE = 14;

export function NetworkMap({ lab, status: { nodes, broker } }: NetworkMapProps) {
  const act = useAct(lab);
  /** The current drag's last position, and whether it has cut a connection. It is null between drags. */
  const stroke = useRef<{ readonly at: Point; readonly hasCut: boolean } | null>(null);
  const points = pointsOf(nodes.length);
  const nodesWhere = (fits: (node: NodeStatus, point: Point) => boolean) =>
    nodes.filter((node, at) => fits(node, points[at] ?? BROKER));
  const draw = (event: MapPointerEvent) => {
    if (stroke.current === null) return;
    const { at: from, hasCut } = stroke.current;
    const to = pointAt(event);
    const crossed = nodesWhere(({ isCut }, point) => !isCut && crosses(from, to, point));
    for (const { id } of crossed) act(() => lab.perform({ do: 'cut', node: id }));
    stroke.current = { at: to, hasCut: hasCut || crossed.length > 0 };
  };
  const reconnect = (event: MapPointerEvent) => {
    const at = pointAt(event);
    if (stroke.current?.hasCut === false)
      for (const { id } of nodesWhere(({ isCut }, point) => isCut && distanceTo(at, point) < HIT_DISTANCE))
        act(() => lab.perform({ do: 'join', node: id }));
    stroke.current = null;
  };
  return (
    <figure class="lab-map">
      <svg
        viewBox={`0 0 ${MAP.width} ${MAP.height}`}
        aria-hidden="true"
        onPointerDown={(event) => {
          stroke.current = { at: pointAt(event), hasCut: false };
        }}
        onPointerMove={draw}
        onPointerUp={reconnect}
        onPointerLeave={() => {
          stroke.current = null;
        }}
      >
        {nodes.map((node, at) => (
          <Connection key={node.id} node={node} point={points[at] ?? BROKER} />
        ))}
        <g class={broker.isUp ? 'lab-map-broker' : 'lab-map-broker lab-map-down'}>
          <rect x={BROKER.x - 32} y={BROKER.y - 14} width={64} height={28} rx={6} />
          <text x={BROKER.x} y={BROKER.y + 4}>
            broker
          </text>
        </g>
      </svg>
      <figcaption class="quiet">Draw across connections to cut them; click one to restore it.</figcaption>
    </figure>
  );
}

function Connection({ node, point: { x, y } }: { readonly node: NodeStatus; readonly point: Point }) {
  const { id, isCut, isUp } = node;
  return (
    <g class={isUp ? 'lab-map-node' : 'lab-map-node lab-map-down'}>
      <line class={isCut ? 'lab-map-cut' : 'lab-map-line'} x1={BROKER.x} y1={BROKER.y} x2={x} y2={y} />
      <circle cx={x} cy={y} r={7} />
      <text x={x} y={y < BROKER.y ? y - 12 : y + 20}>
        {id}
      </text>
    </g>
  );
}

/** Returns the pointer's position in the map's units. */
function pointAt(event: MapPointerEvent): Point {
  const { left, top, width, height } = event.currentTarget.getBoundingClientRect();
  return {
    x: ((event.clientX - left) / width) * MAP.width,
    y: ((event.clientY - top) / height) * MAP.height,
  };
}
