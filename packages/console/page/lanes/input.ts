/**
 * Handles the pointer, the wheel and the keys, with which the user scrolls and zooms the lanes and selects a
 * cell. A *lane* shows one node's log as a row of *cells*, one for each seq.
 */
import type { ConsoleState } from '../state/console-state';
import type { Stage } from './stage';

/** A press that moves less than this many pixels selects a cell instead of dragging. */
const DRAG_MIN = 4;
/** The zoom factor for one key press. */
const ZOOM_KEY = 1.5;
/** The zoom factor for each pixel that the wheel scrolls. */
const ZOOM_WHEEL = 1.004;

/** Adds the event listeners to `frame`, and returns a function that removes them. */
export function listen(frame: HTMLElement, stage: Stage, { cell }: Pick<ConsoleState, 'cell'>): () => void {
  const ended = new AbortController();
  const { signal } = ended;
  let drag: { readonly from: number; last: number; isMoved: boolean } | null = null;

  const pick = ({ offsetX, offsetY }: PointerEvent) => {
    cell.value = stage.cellAt(offsetX, offsetY) ?? cell.value;
  };
  const move = (event: PointerEvent) => {
    if (drag === null) return event.pointerType === 'mouse' ? pick(event) : undefined;
    drag.isMoved ||= Math.abs(event.clientX - drag.from) >= DRAG_MIN;
    if (drag.isMoved) stage.scrollBy(drag.last - event.clientX);
    drag.last = event.clientX;
    return undefined;
  };
  const press = (event: PointerEvent) => {
    if (event.button !== 0) return;
    drag = { from: event.clientX, last: event.clientX, isMoved: false };
    frame.setPointerCapture(event.pointerId);
  };
  const release = (event: PointerEvent) => {
    if (drag?.isMoved === false) pick(event);
    drag = null;
  };
  const wheel = (event: WheelEvent) => {
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    // A plain wheel scrolls the page.
    if (!event.ctrlKey && !event.metaKey && !isSideways) return;
    event.preventDefault();
    if (event.ctrlKey || event.metaKey) stage.zoomBy(ZOOM_WHEEL ** -event.deltaY, event.offsetX);
    else stage.scrollBy(event.deltaX || event.deltaY);
  };
  const key = (event: KeyboardEvent) => {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const act = keyActions(stage, cell)[event.key];
    if (act === undefined) return;
    event.preventDefault();
    act(event.shiftKey ? 10 : 1);
  };

  frame.addEventListener('pointermove', move, { signal });
  frame.addEventListener('pointerdown', press, { signal });
  frame.addEventListener('pointerup', release, { signal });
  frame.addEventListener('pointercancel', () => (drag = null), { signal });
  frame.addEventListener('wheel', wheel, { signal, passive: false });
  frame.addEventListener('keydown', key, { signal });
  return () => ended.abort();
}

type Action = (steps: number) => void;

function keyActions(stage: Stage, cell: ConsoleState['cell']): Readonly<Record<string, Action>> {
  const go = (rows: number, seqs: number) => {
    const next = stage.neighbour(rows, seqs);
    if (next === null) return;
    cell.value = next;
    stage.reveal(next.seq);
  };
  return {
    ArrowLeft: (steps) => go(0, -steps),
    ArrowRight: (steps) => go(0, steps),
    ArrowUp: () => go(-1, 0),
    ArrowDown: () => go(1, 0),
    PageUp: () => go(0, -stage.span),
    PageDown: () => go(0, stage.span),
    Home: () => go(0, Number.NEGATIVE_INFINITY),
    End: () => {
      go(0, Number.POSITIVE_INFINITY);
      stage.follow();
    },
    '+': () => stage.zoomBy(ZOOM_KEY),
    '=': () => stage.zoomBy(ZOOM_KEY),
    '-': () => stage.zoomBy(1 / ZOOM_KEY),
    Escape: () => {
      cell.value = null;
    },
  };
}
