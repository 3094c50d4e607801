/**
 * Controls the canvas that shows each node's log as a row (a *lane*). The stage decides which part of the log
 * is visible (the *window*), and repaints when something changes. It is in one of two modes:
 *
 * - Following: The newest entries stay at the right edge. The width of an entry (the *scale*) adapts to the
 *   append rate, unless the user has zoomed.
 * - Free: The user has scrolled away. The window stays in place until `follow()` is called, or until the user
 *   scrolls to the end again.
 *
 * The lanes grow with the page's font size. Lengths are therefore in *lane pixels* of 1/16 rem, which equal
 * CSS pixels at the default font size. Only `resize`, `scrollBy`, `zoomBy` and `cellAt` take CSS pixels.
 *
 * The stage paints in animation frames, and requests a further frame only while something moves.
 */

import { signal } from '@preact/signals';
import type { Entry } from '#console/model/source';
import type { ClusterView, NodeView, SeqRange } from '#console/model/view';
import type { Cell } from '../state/console-state';
import { isShownActive } from '../state/node-states';
import { Motion } from './motion';
import { AXIS_HEIGHT, type Palette, paint, ROW_HEIGHT, type Row } from './paint';
import {
  clamp,
  type Extent,
  followedScale,
  newest,
  reveal,
  SCALE_MAX,
  scroll,
  seqAt,
  type Window,
  zoom,
} from './window';

/** The time constant of an animated zoom, in milliseconds. After this time, 1 − 1/e of the change is done. */
const ZOOM_MS = 70;

/** One frame advances the zoom by at most this time, however long ago the last paint was. */
const FRAME_MS_MAX = 50;

const LANE_PIXELS_PER_REM = 16;

interface StageParts {
  /** Returns false if the user prefers reduced motion. */
  readonly isSmooth: () => boolean;
  /** Returns the entry of a cell, or null if it is not available. */
  readonly entryOf: (node: NodeView, seq: number) => Entry | null;
}

export class Stage {
  /** Whether the window follows the end of the log. */
  readonly isFollowing = signal(true);
  /**
   * The position of the scrollbar: `left` is the first visible seq, and `max` is the highest possible `left`.
   */
  readonly position = signal({ left: 1, max: 1 });

  private canvas: HTMLCanvasElement | null = null;
  private nodes: readonly NodeView[] = [];
  private head = 0;
  private perSecond = 0;
  private window: Window = { left: 1, scale: SCALE_MAX };
  /** The width of an entry that the user has chosen, or null if the width adapts to the append rate. */
  private chosenScale: number | null = null;
  /** The width of an entry that suits the append rate. It is used while `chosenScale` is null. */
  private followedScale = SCALE_MAX;
  private width = 0;
  /** The number of CSS pixels per lane pixel. */
  private magnification = 1;
  private palette: Palette | null = null;
  private cell: Cell | null = null;
  private readonly motion: Motion;
  /** The id of the requested animation frame, or 0 if none is pending. */
  private frame = 0;
  /** The time of the last paint. The value 0 makes the next paint skip the zoom animation. */
  private paintedAt = 0;

  constructor(private readonly parts: StageParts) {
    this.motion = new Motion(parts.isSmooth);
  }

  /** Shows a new state. `nodes` are in the order of their rows, and `perSecond` is the append rate. */
  show(nodes: readonly NodeView[], { head }: ClusterView, perSecond: number): void {
    const hasRowCountChanged = nodes.length !== this.nodes.length;
    this.nodes = nodes;
    this.head = head;
    this.perSecond = perSecond;
    const nodePositions = nodes.flatMap(({ id, applied, commit }) => [
      [`applied ${id}`, applied] as const,
      [`commit ${id}`, commit] as const,
    ]);
    this.motion.move(new Map([['head', head], ['last', this.last], ...nodePositions]), performance.now());
    if (hasRowCountChanged) this.resize(this.width * this.magnification);
    this.updatePosition();
    this.repaint();
  }

  /** The highest seq that any lane shows, not counting the lanes of foreign nodes. It is at least 1. */
  private get last(): number {
    const ends = this.nodes
      .filter(({ foreignLog }) => foreignLog === null)
      .flatMap(({ applied, truncated, buffered }) => [applied, truncated?.to ?? 0, buffered.at(-1)?.to ?? 0]);
    return Math.max(1, this.head, ...ends);
  }

  private get extent(): Extent {
    return { width: this.width, last: this.last };
  }

  /** Paints on this canvas from now on, until `end()`. */
  attach(canvas: HTMLCanvasElement): void {
    this.canvas = canvas;
  }

  setPalette(palette: Palette): void {
    this.palette = palette;
    this.repaint();
  }

  /** @param width in CSS pixels */
  resize(width: number): void {
    const { canvas } = this;
    if (canvas === null) return;
    this.magnification = Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / LANE_PIXELS_PER_REM;
    const height = (this.nodes.length * ROW_HEIGHT + AXIS_HEIGHT) * this.magnification;
    this.width = width / this.magnification;
    canvas.width = Math.round(width * devicePixelRatio);
    canvas.height = Math.round(height * devicePixelRatio);
    canvas.style.height = `${height}px`;
    // While the window follows the log, `draw` moves it to the end instead.
    if (!this.isFollowing.value) this.window = clamp(this.window, this.extent);
    this.updatePosition();
    // A resize changes the scale at once, without a zoom animation.
    this.paintedAt = 0;
    // Resizing has cleared the canvas. It is painted at once, so that the user never sees it empty.
    this.draw(performance.now());
  }

  setCell(cell: Cell | null): void {
    this.cell = cell;
    this.repaint();
  }

  /** Shows the newest entries from now on. */
  follow(): void {
    this.chosenScale = null;
    this.isFollowing.value = true;
    this.updatePosition();
    this.repaint();
  }

  scrollBy(dx: number): void {
    this.move(scroll(this.window, dx / this.magnification, this.extent));
  }

  /** Scrolls so that `seq` is at the left edge. */
  scrollTo(seq: number): void {
    this.move(clamp({ ...this.window, left: seq }, this.extent));
  }

  /**
   * Zooms around `x`, which stays in place. The default is the right edge while the window follows the log,
   * and the middle otherwise.
   */
  zoomBy(factor: number, x?: number): void {
    const defaultX = this.isFollowing.value ? this.width : this.width / 2;
    const zoomed = zoom(this.window, factor, x === undefined ? defaultX : x / this.magnification, this.extent);
    this.chosenScale = zoomed.scale;
    this.move(zoomed);
  }

  /** Centres the range in the window, and zooms out if the range does not fit. */
  showRange({ from, to }: SeqRange): void {
    const scale = Math.min(this.window.scale, (this.width * 0.9) / (to - from + 1));
    const left = (from + to + 1) / 2 - this.width / scale / 2;
    this.chosenScale = scale;
    this.move(clamp({ scale, left }, this.extent));
  }

  reveal(seq: number): void {
    const window = reveal(this.window, seq, this.extent);
    if (window.left !== this.window.left) this.move(window);
  }

  /** Returns the cell at a point of the canvas, or null if there is none. */
  cellAt(x: number, y: number): Cell | null {
    const node = this.nodes[Math.floor(y / this.magnification / ROW_HEIGHT)];
    const seq = seqAt(this.window, x / this.magnification);
    return node === undefined || seq < 1 || seq > this.last ? null : { node: node.id, seq };
  }

  /**
   * Returns the cell that is `rows` and `seqs` away from the selected cell, or from the head if none is
   * selected.
   */
  neighbour(rows: number, seqs: number): Cell | null {
    const { cell } = this;
    const row = this.nodes.findIndex(({ id }) => id === cell?.node);
    const node = this.nodes[Math.min(this.nodes.length - 1, Math.max(0, row + rows))];
    if (node === undefined) return null;
    const seq = (cell?.seq ?? this.head) + seqs;
    const first = Math.min(...this.nodes.map((each) => each.first));
    return { node: node.id, seq: Math.min(this.last, Math.max(first, seq)) };
  }

  /** The number of entries that fit in the window. */
  get span(): number {
    return Math.max(1, Math.floor(this.width / this.window.scale));
  }

  end(): void {
    cancelAnimationFrame(this.frame);
    this.frame = 0;
    this.canvas = null;
  }

  private move(window: Window): void {
    this.window = window;
    const end = newest(window.scale, this.extent);
    // Scrolling by pointer is imprecise, so a window within half an entry of the end counts as following.
    this.isFollowing.value = window.left >= end.left - 0.5;
    this.updatePosition();
    this.repaint();
  }

  private updatePosition(): void {
    const max = Math.ceil(newest(this.window.scale, this.extent).left);
    const left = this.isFollowing.value ? max : Math.round(this.window.left);
    const { value } = this.position;
    if (value.left !== left || value.max !== max) this.position.value = { left, max };
  }

  /** Schedules a paint for the next animation frame. */
  repaint(): void {
    if (this.frame === 0) this.frame = requestAnimationFrame((now) => this.draw(now));
  }

  private draw(now: number): void {
    cancelAnimationFrame(this.frame);
    this.frame = 0;
    const brush = this.canvas?.getContext('2d') ?? null;
    if (brush === null || this.palette === null || this.width === 0) return;
    const shown = this.motion.at(now);
    const last = shown.get('last') ?? this.last;
    const isZooming = this.isFollowing.value && this.followEnd(last, now);
    this.paintedAt = now;
    const density = devicePixelRatio * this.magnification;
    brush.setTransform(density, 0, 0, density, 0, 0);
    const scene = {
      rows: this.nodes.map((node) => rowOf(node, shown)),
      head: Math.ceil(shown.get('head') ?? this.head),
      last: Math.ceil(last),
      window: this.aligned,
      width: this.width,
      cell: this.shownCell,
      entryOf: (row: number, seq: number) => {
        const node = this.nodes[row];
        return node === undefined ? null : this.parts.entryOf(node, seq);
      },
    };
    paint(brush, scene, this.palette);
    if (isZooming || this.motion.isMoving(now)) this.repaint();
  }

  /** Moves the window to the end of the log. Returns whether the width of the entries is still changing. */
  private followEnd(last: number, now: number): boolean {
    const extent = { width: this.width, last };
    const { scale } = this.window;
    this.followedScale = followedScale(this.followedScale, this.perSecond, this.extent);
    const wanted = this.chosenScale ?? this.followedScale;
    const isAlmostReached = Math.abs(Math.log(wanted / scale)) < 0.01;
    const skipsAnimation = isAlmostReached || !this.parts.isSmooth() || this.paintedAt === 0;
    // A frame's timestamp is the start of that frame, so it may be earlier than the paint of a resize.
    const passedMs = Math.min(FRAME_MS_MAX, Math.max(0, now - this.paintedAt));
    const shareOfZoom = 1 - Math.exp(-passedMs / ZOOM_MS);
    const animatedScale = scale * (wanted / scale) ** shareOfZoom;
    this.window = newest(skipsAnimation ? wanted : animatedScale, extent);
    return !skipsAnimation;
  }

  /** The window, aligned to whole pixels of the screen so that cells have sharp edges. */
  private get aligned(): Window {
    const { left, scale } = this.window;
    const pixels = scale * devicePixelRatio * this.magnification;
    return { left: Math.round(left * pixels) / pixels, scale };
  }

  private get shownCell() {
    const { cell } = this;
    const row = this.nodes.findIndex(({ id }) => id === cell?.node);
    return cell === null || row < 0 ? null : { row, seq: cell.seq };
  }
}

/**
 * Returns a node's row with its interpolated positions. They are rounded up, so that a new entry appears as
 * soon as its movement starts.
 */
function rowOf(node: NodeView, shown: ReadonlyMap<string, number>): Row {
  const at = (name: string, known: number) => Math.ceil(shown.get(`${name} ${node.id}`) ?? known);
  return {
    ...node,
    applied: at('applied', node.applied),
    commit: at('commit', node.commit),
    isSilent: !isShownActive(node),
  };
}
