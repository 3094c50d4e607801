/**
 * Shows the "Entries" panel. Each node has a *lane*, a row of cells on a common axis of seqs, and each *cell*
 * shows what the node holds at one seq. The lanes are painted on a canvas, which takes pointer and keyboard
 * input. The *stage* (stage.ts) scrolls, zooms and repaints that canvas. An inspector describes the selected
 * cell, and a table repeats the positions as text.
 */
import { effect } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ClusterView } from '#console/model/view';
import { colours, theme } from '../parts/colours';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { appearanceOf, inOrder } from '../state/node-states';
import { throughput } from '../state/samples';
import { listen } from './input';
import { Inspector } from './inspector';
import { useLanes } from './lane-state';
import { Legend } from './legend';
import { COLOUR_NAMES } from './paint';
import { PositionsTable } from './positions-table';
import type { Stage } from './stage';

const HELP =
  'Arrow keys go from entry to entry and from node to node, with Shift ten entries. Plus and minus zoom. Home and End go to the first and the newest entry.';

export function Lanes({ view }: { readonly view: ClusterView }) {
  const state = useConsole();
  const lanes = useLanes();
  const { stage } = lanes;
  const nodes = inOrder(view.nodes.filter((node) => node.state !== 'removed'));
  const perSecond = throughput(state.samples.value).at(-1) ?? 0;
  // `show` resizes the canvas if the number of nodes has changed. A layout effect does that before the
  // browser paints, so the canvas is always as tall as the list of names beside it.
  useLayoutEffect(() => lanes.show(nodes, view, perSecond), [lanes, view]);
  // Another panel, possibly in another view, may have asked to show a range. This effect must follow the one
  // above, which gives the stage its entries. It clears the request, so that the range is shown only once.
  const requestedRange = state.shown.value;
  useLayoutEffect(() => {
    if (requestedRange !== null) stage.showRange(requestedRange);
    state.shown.value = null;
  }, [stage, state, requestedRange]);
  return (
    <Panel title="Entries" area="area-lanes" aside={<Controls stage={stage} />}>
      <div class="lanes">
        <ul class="lane-names" aria-hidden="true">
          {nodes.map((node) => (
            <li key={node.id} title={node.id}>
              <StateMark tone={appearanceOf(node).tone} />
              <bdi>{node.id}</bdi>
            </li>
          ))}
        </ul>
        <LaneCanvas stage={stage} />
        <Scrollbar stage={stage} />
      </div>
      <Inspector nodes={nodes} view={view} lanes={lanes} />
      <Legend />
      <PositionsTable nodes={nodes} head={view.quorum === null ? null : view.head} />
    </Panel>
  );
}

function LaneCanvas({ stage }: { readonly stage: Stage }) {
  const state = useConsole();
  const frame = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  useLayoutEffect(() => {
    const element = frame.current;
    const canvasElement = canvas.current;
    if (element === null || canvasElement === null) return undefined;
    stage.attach(canvasElement);
    stage.resize(element.clientWidth);
    const observer = new ResizeObserver(() => stage.resize(element.clientWidth));
    observer.observe(element);
    const cleanups = [
      () => observer.disconnect(),
      listen(element, stage, state),
      effect(() => {
        // Reading the signal subscribes to it, so the colours are read again when the theme changes.
        theme.value;
        stage.setPalette(colours(COLOUR_NAMES));
      }),
      effect(() => stage.setCell(state.cell.value)),
      () => stage.end(),
    ];
    return () => {
      for (const cleanUp of cleanups) cleanUp();
    };
  }, [stage, state]);
  return (
    <div
      class="lane-canvas"
      ref={frame}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: it takes the keys that its description names.
      tabIndex={0}
      role="application"
      aria-label="Entries of each node"
      aria-description={HELP}
    >
      <canvas ref={canvas} />
    </div>
  );
}

const ZOOM = 2;

function Controls({ stage }: { readonly stage: Stage }) {
  return (
    <span class="controls">
      <button type="button" class="button-small" aria-label="Zoom out" onClick={() => stage.zoomBy(1 / ZOOM)}>
        −
      </button>
      <button type="button" class="button-small" aria-label="Zoom in" onClick={() => stage.zoomBy(ZOOM)}>
        +
      </button>
      <button type="button" class="button-small" aria-pressed={stage.isFollowing.value} onClick={() => stage.follow()}>
        Newest
      </button>
    </span>
  );
}

function Scrollbar({ stage }: { readonly stage: Stage }) {
  const { left, max } = stage.position.value;
  return (
    <input
      class="lane-scroll"
      type="range"
      aria-label="First entry that is shown"
      min={1}
      max={max}
      value={left}
      disabled={max <= 1}
      onInput={(event) => stage.scrollTo(event.currentTarget.valueAsNumber)}
    />
  );
}
