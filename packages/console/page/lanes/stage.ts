/**
 * The lanes' canvas: decides which part of the log is seen, and paints it when something has changed.
 *
 *     following   the newest entries stay at the right edge; the width of an entry follows the rate
 *     free        the user has scrolled; the window rests until `follow()`, or until it is scrolled
 *                 to the end again
 *
 * Lengths are pixels at a font size of 16, so the lanes grow with the page's text. Only `resize` and the
 * pointer's methods take CSS pixels.
 *
 * It paints in animation frames, and asks for the next one only while something moves.
 */

import { signal } from '@preact/signals';
import type { Entry } from '#console/model/source';
import type { ClusterView, NodeView, SeqRange } from '#console/model/view';
import type { Cell } from '../state/console-state';
import { isHeard } from '../state/node-states';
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

/** Of the change of an entry's width, in ms: the part 1 − 1/e is done after it. */
const ZOOM_MS = 70;

const FONT_SIZE = 16;

interface StageParts {
  /** False for people who asked for less motion. */
  readonly isSmooth: () => boolean;
  /** An entry, where it is known. */
  readonly entryOf: (node: NodeView, seq: number) => Entry | null;
}

export class Stage {
  /** The newest entries are seen, and stay so. */
  readonly isFollowing = signal(true);
  /** Where the window is: the first seq that is seen, and the highest that the first one can be. */
  readonly position = signal({ left: 1, max: 1 });

  private canvas: HTMLCanvasElement | null = null;
  private nodes: readonly NodeView[] = [];
  private head = 0;
  private perSecond = 0;
  private window: Window = { left: 1, scale: SCALE_MAX };
  /** Chosen by the user; null: it follows the rate. */
  private chosenScale: number | null = null;
  private followedScale = SCALE_MAX;
  private width = 0;
  /** CSS pixels for each of the lanes' own. */
  private magnification = 1;
  private palette: Palette | null = null;
  private cell: Cell | null = null;
  private readonly motion: Motion;
  private frame = 0;
  private paintedAt = 0;

  constructor(private readonly parts: StageParts) {
    this.motion = new Motion(parts.isSmooth);
  }

  /** @param nodes in the order of their rows */
  show(nodes: readonly NodeView[], { head }: ClusterView, perSecond: number): void {
    const isTaller = nodes.length !== this.nodes.length;
    this.nodes = nodes;
    this.head = head;
    this.perSecond = perSecond;
    const own = nodes.flatMap(({ id, applied, commit }) => [
      [`applied ${id}`, applied] as const,
      [`commit ${id}`, commit] as const,
    ]);
    this.motion.move(new Map([['head', head], ['last', this.last], ...own]), performance.now());
    if (isTaller) this.resize(this.width * this.magnification);
    this.report();
    this.repaint();
  }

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
    this.magnification = Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / FONT_SIZE;
    const height = (this.nodes.length * ROW_HEIGHT + AXIS_HEIGHT) * this.magnification;
    this.width = width / this.magnification;
    canvas.width = Math.round(width * devicePixelRatio);
    canvas.height = Math.round(height * devicePixelRatio);
    canvas.style.height = `${height}px`;
    // At the end it stays there.
    if (!this.isFollowing.value) this.window = clamp(this.window, this.extent);
    this.report();
    // Another width is no reason for a zoom that moves.
    this.paintedAt = 0;
    // A canvas that was resized is empty: it must not be seen so.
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
    this.report();
    this.repaint();
  }

  scrollBy(dx: number): void {
    this.move(scroll(this.window, dx / this.magnification, this.extent));
  }

  /** @param seq of the left edge */
  scrollTo(seq: number): void {
    this.move(clamp({ ...this.window, left: seq }, this.extent));
  }

  /** @param x stays where it is; the middle, or the end while it is followed, if left out */
  zoomBy(factor: number, x?: number): void {
    const usual = this.isFollowing.value ? this.width : this.width / 2;
    const zoomed = zoom(this.window, factor, x === undefined ? usual : x / this.magnification, this.extent);
    this.chosenScale = zoomed.scale;
    this.move(zoomed);
  }

  /** Moves so that the range is seen, as far as it fits. */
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

  /** The cell at a place on the canvas; null: there is none. */
  cellAt(x: number, y: number): Cell | null {
    const node = this.nodes[Math.floor(y / this.magnification / ROW_HEIGHT)];
    const seq = seqAt(this.window, x / this.magnification);
    return node === undefined || seq < 1 || seq > this.last ? null : { node: node.id, seq };
  }

  /** The cell that is `rows` and `seqs` away from the one that is looked at, or from the newest entry. */
  neighbour(rows: number, seqs: number): Cell | null {
    const { cell } = this;
    const row = this.nodes.findIndex(({ id }) => id === cell?.node);
    const node = this.nodes[Math.min(this.nodes.length - 1, Math.max(0, row + rows))];
    if (node === undefined) return null;
    const seq = (cell?.seq ?? this.head) + seqs;
    const first = Math.min(...this.nodes.map((each) => each.first));
    return { node: node.id, seq: Math.min(this.last, Math.max(first, seq)) };
  }

  /** Number of entries that fit. */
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
    // Half an entry: the end is reached by a pointer, not by arithmetic.
    this.isFollowing.value = window.left >= end.left - 0.5;
    this.report();
    this.repaint();
  }

  private report(): void {
    const max = Math.ceil(newest(this.window.scale, this.extent).left);
    const left = this.isFollowing.value ? max : Math.round(this.window.left);
    const { value } = this.position;
    if (value.left !== left || value.max !== max) this.position.value = { left, max };
  }

  /** Something has changed that is seen. */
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

  /** Moves the window to the end of the log. Returns whether the entries' width still changes. */
  private followEnd(last: number, now: number): boolean {
    const extent = { width: this.width, last };
    const { scale } = this.window;
    this.followedScale = followedScale(this.followedScale, this.perSecond, this.extent);
    const wanted = this.chosenScale ?? this.followedScale;
    const isNear = Math.abs(Math.log(wanted / scale)) < 0.01 || !this.parts.isSmooth() || this.paintedAt === 0;
    // A frame's time is that of its beginning, and may lie before that of a resize.
    const passedMs = Math.min(50, Math.max(0, now - this.paintedAt));
    const part = 1 - Math.exp(-passedMs / ZOOM_MS);
    this.window = newest(isNear ? wanted : scale * (wanted / scale) ** part, extent);
    return !isNear;
  }

  /** On whole pixels of the screen, so that cells have sharp edges. */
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

/** Positions are rounded up: a new entry is seen in the frame in which it is known. */
function rowOf(node: NodeView, shown: ReadonlyMap<string, number>): Row {
  const at = (name: string, known: number) => Math.ceil(shown.get(`${name} ${node.id}`) ?? known);
  return {
    ...node,
    applied: at('applied', node.applied),
    commit: at('commit', node.commit),
    isSilent: !isHeard(node),
  };
}
