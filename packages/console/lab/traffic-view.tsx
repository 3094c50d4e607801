/**
 * Draws the messages in flight on the flow diagram, and lets the user inspect, drop, delay or duplicate one.
 *
 * While the lab replays a run of `npm run sim`, `status.setup` is null. The user can then inspect messages,
 * but cannot send an entry or tamper with a message.
 */

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { nodeLabel } from '#protocol/node-label';
import type { ClusterView } from '../model/view';
import { FlowDiagram, placed } from '../page/flow/flow';
import { FlowLayout, type Point } from '../page/flow/layout';
import { duration, moment } from '../page/format';
import { randomId } from '../page/state/random-id';
import { ClientsView } from './clients-view';
import type { ActOf } from './cluster/acts';
import { DELAY_MS } from './cluster/sizes';
import { useAct } from './controls/use-act';
import type { LabSource } from './lab-source';
import type { LabStatus } from './play/calls';
import type { MessageInFlight } from './traffic/traffic';

type Tampering = ActOf<'tamper'>['how'];

const TAMPERINGS: readonly (readonly [Tampering, string])[] = [
  ['drop', 'Drop'],
  ['delay', `Delay ${duration(DELAY_MS)}`],
  ['duplicate', 'Duplicate'],
];
/** The diagram's typical ratio of height to width. It keeps a message's speed constant around corners. */
const ASPECT = 0.2;

interface TrafficViewProps {
  readonly lab: LabSource;
  readonly status: LabStatus;
  readonly view: ClusterView;
  /** Further buttons for the line below the diagram. */
  readonly children: ComponentChildren;
}

export function TrafficView({ lab, status, view, children }: TrafficViewProps) {
  const act = useAct(lab);
  const [openId, setOpenId] = useState<number | null>(null);
  const opener = useRef<HTMLButtonElement>(null);
  const { inFlight, setup } = status;
  const opened = inFlight.find(({ id }) => id === openId);
  const layout = new FlowLayout(view);
  // Opening a message pauses the simulation. A pointer opens it already when pressed, which stops the moving
  // button. The keyboard opens it through `onClick`.
  const open = (id: number) => {
    setOpenId(id);
    act(() => lab.call('pause'));
  };
  const openNext = () => act(async () => setOpenId(await lab.call('nextMessage', opened?.id ?? 0)));
  const tamper = (hop: number, how: Tampering) => {
    // The pressed button disappears once the message is dropped or has arrived, and would lose the keyboard
    // focus. The focus therefore moves to "Inspect a message".
    opener.current?.focus();
    act(() => lab.perform({ do: 'tamper', hop, how }));
  };
  const send = () => lab.call('sendEntry', randomId());
  return (
    <>
      <FlowDiagram view={view}>
        <ClientsView clients={status.clients} master={layout.master?.id} />
        {inFlight.map((message) => (
          <button
            key={message.id}
            type="button"
            class={`lab-message lab-message-${message.isRoutine ? 'routine' : message.type}`}
            style={placed(pointAlong(layout.route(message), progressOf(message, status.exactMs)))}
            aria-label={`${message.label} ${directionOf(message)}`}
            aria-expanded={message === opened}
            onPointerDown={() => open(message.id)}
            onClick={() => open(message.id)}
          >
            {message.isRoutine ? '' : message.label}
          </button>
        ))}
      </FlowDiagram>
      <div class="lab-line">
        {setup !== null && (
          <button type="button" class="button-small" onClick={() => act(send)}>
            Send an entry
          </button>
        )}
        {children}
        <button type="button" class="button-small" ref={opener} onClick={openNext}>
          Inspect a message
        </button>
        {opened !== undefined &&
          setup !== null &&
          TAMPERINGS.map(([how, word]) => (
            <button
              key={how}
              type="button"
              class="button-small"
              disabled={opened.arrivesAtMs <= status.nowMs}
              onClick={() => tamper(opened.id, how)}
            >
              {word}
            </button>
          ))}
        <div class="lab-opened" aria-live="polite">
          {opened !== undefined && <Opened message={opened} />}
        </div>
      </div>
    </>
  );
}

function Opened({ message }: { readonly message: MessageInFlight }) {
  return (
    <>
      <p>
        This is {message.description}, on its way {directionOf(message)}. It arrives at {moment(message.arrivesAtMs)}.
      </p>
      <dl>
        {message.fields.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </>
  );
}

function directionOf({ isToBroker, node }: MessageInFlight): string {
  return `${isToBroker ? 'from' : 'to'} ${nodeLabel(node)}`;
}

/**
 * Returns how far along its route a message is drawn, as a fraction. The result stays clear of both ends,
 * where the message would cover the name of a box.
 */
function progressOf({ sentAtMs, arrivesAtMs }: MessageInFlight, nowMs: number): number {
  return 0.15 + 0.7 * Math.min(1, (nowMs - sentAtMs) / (arrivesAtMs - sentAtMs));
}

/** Returns the point at the fraction `progress` of a polyline's length on the screen. */
function pointAlong(route: readonly Point[], progress: number): Point {
  const segments = route.slice(1).map(([toX, toY], at) => {
    const [x, y] = route[at] ?? [toX, toY];
    return { x, y, dx: toX - x, dy: toY - y, length: Math.hypot(toX - x, (toY - y) * ASPECT) };
  });
  let rest = progress * segments.reduce((sum, { length }) => sum + length, 0);
  for (const { x, y, dx, dy, length } of segments) {
    if (rest < length) return [x + (dx * rest) / length, y + (dy * rest) / length];
    rest -= length;
  }
  return route.at(-1) ?? [0, 0];
}
