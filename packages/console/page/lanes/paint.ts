/**
 * Paints the lanes on a canvas: a row for each node, and the axis of seqs below. If entries are wide enough,
 * each is painted as a cell. Otherwise neighbours with the same state form one bar, so the cost depends on
 * the width of the canvas and not on the length of the log.
 *
 * States differ in height and shape, not only in colour.
 */
import type { Entry } from '#console/model/source';
import { sliceWhole } from '#console/model/text';
import { count } from '../format';
import { type CellState, isPositionKnown, type Lane, type Segment, segmentsOf } from './cells';
import { seqAt, shownRange, tickStep, type Window, xOf } from './window';

export const ROW_HEIGHT = 34;
export const AXIS_HEIGHT = 22;
export const CELL_HEIGHT = 24;
const CELL_TOP = (ROW_HEIGHT - CELL_HEIGHT) / 2;
/** From this width on, each entry is a cell of its own. */
const CELL_WIDTH_MIN = 5;
/** From this width on, a cell shows the beginning of its message. */
const TEXT_WIDTH_MIN = 34;
/**
 * A cell shows the epoch beside its message only if this width, about six characters, remains for the
 * message.
 */
const BOTH_WIDTH_MIN = 50;
/** From this width on, a cell that is too narrow for its message shows its epoch. */
const EPOCH_WIDTH_MIN = 22;
/** The usual width of the slash at the right end of a cell that differs from the master's. */
const SLASH_WIDTH = 15;
/** The minimum gap between two labels of the axis, in pixels. */
const TICK_GAP = 18;
const FONT = '11px ui-monospace, "SF Mono", Menlo, Consolas, monospace';
const CHARACTER_WIDTH = 6.7;

export const COLOUR_NAMES = [
  'cell',
  'cell-soft',
  'on-cell',
  'ink',
  'quiet',
  'line-strong',
  'column',
  'focus',
  'warning-mark',
  'bad-mark',
  'odd-mark',
] as const;

export type Palette = Readonly<Record<(typeof COLOUR_NAMES)[number], string>>;

export interface Row extends Lane {
  /** Whether the node is silent, so that the row shows its last known positions. Such a row is faded. */
  readonly isSilent: boolean;
  /** The newest epoch in the node's log if that epoch has no entry yet. Only the lab sets this field. */
  readonly emptyEpoch?: number | null;
}

export interface Scene {
  readonly rows: readonly Row[];
  /** The highest seq in the master's log. */
  readonly head: number;
  /** The highest seq that any row shows. */
  readonly last: number;
  readonly window: Window;
  readonly width: number;
  /** The selected cell, with the index of its row, or null if no cell is selected. */
  readonly cell: { readonly row: number; readonly seq: number } | null;
  /** Returns the entry of a cell, or null if it is not available. */
  readonly entryOf: (row: number, seq: number) => Entry | null;
}

type Brush = CanvasRenderingContext2D;

interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
}

/**
 * Repaints the whole canvas. The caller has scaled the context for the screen's density and the page's font
 * size (see stage.ts).
 */
export function paint(brush: Brush, scene: Scene, palette: Palette): void {
  const { rows, window, width, cell } = scene;
  brush.clearRect(0, 0, width, rows.length * ROW_HEIGHT + AXIS_HEIGHT);
  brush.font = FONT;
  brush.textBaseline = 'middle';
  if (cell !== null) paintColumn(brush, scene, cell.seq, palette);
  const shown = shownRange(window, scene);
  for (const [rowIndex, row] of rows.entries()) {
    brush.globalAlpha = row.isSilent ? 0.45 : 1;
    for (const segment of segmentsOf(row, scene.head, shown))
      paintSegment(brush, scene, { rowIndex, segment }, palette);
    paintTruncationMark(brush, scene, { rowIndex, row }, palette);
    paintEmptyEpoch(brush, scene, { rowIndex, row }, palette);
    brush.globalAlpha = 1;
    if (!isPositionKnown(row)) paintUnknown(brush, rowIndex, palette);
  }
  paintAxis(brush, scene, palette);
  if (cell !== null) paintFocus(brush, scene, cell, palette);
}

/** Labels an empty lane, which would otherwise look like an empty log. */
function paintUnknown(brush: Brush, rowIndex: number, palette: Palette): void {
  brush.fillStyle = palette.quiet;
  brush.fillText('unknown', 3, (rowIndex + 0.5) * ROW_HEIGHT + 0.5);
}

function paintSegment(
  brush: Brush,
  { window, width, entryOf }: Scene,
  { rowIndex, segment }: { readonly rowIndex: number; readonly segment: Segment },
  palette: Palette,
): void {
  const y = rowIndex * ROW_HEIGHT + CELL_TOP;
  const { from, to, state } = segment;
  const { scale } = window;
  if (scale < CELL_WIDTH_MIN) {
    const x = Math.max(0, xOf(window, from));
    const end = Math.min(width, xOf(window, to + 1));
    // The minimum width keeps a single entry among a million visible.
    return paintBar(brush, { x, y, width: Math.max(1.5, end - x) }, state, palette);
  }
  const gap = scale < 12 ? 1 : 2;
  for (let seq = from; seq <= to; seq += 1) {
    const box = { x: xOf(window, seq), y, width: scale - gap };
    paintCell(brush, box, state, palette);
    const entry = scale >= EPOCH_WIDTH_MIN ? entryOf(rowIndex, seq) : null;
    if (entry === null) continue;
    // The cells of a silent node are faded, but their text is not.
    const { globalAlpha } = brush;
    const isOnDark = globalAlpha === 1 && (state === 'committed' || state === 'other');
    brush.globalAlpha = 1;
    brush.fillStyle = isOnDark ? palette['on-cell'] : palette.ink;
    paintEntry(brush, state === 'other' ? { ...box, width: box.width - slashWidthOf(box.width) } : box, entry);
    brush.globalAlpha = globalAlpha;
  }
}

/** Writes the message, and the epoch at the right end if there is room. A narrow cell has only the epoch. */
function paintEntry(brush: Brush, { x, y, width }: Box, { epoch, message }: Entry): void {
  const epochText = `e${epoch}`;
  const epochX = width - epochText.length * CHARACTER_WIDTH - 4;
  const showsEpoch = width < TEXT_WIDTH_MIN || epochX >= BOTH_WIDTH_MIN;
  const middle = y + CELL_HEIGHT / 2 + 0.5;
  if (showsEpoch && epochX >= 0) brush.fillText(epochText, x + epochX, middle);
  const textWidth = (showsEpoch ? epochX - 4 : width) - 5;
  // The last argument condenses characters that are wider than usual, such as emoji, to the cell's width.
  if (width >= TEXT_WIDTH_MIN) brush.fillText(fitting(message, textWidth), x + 3, middle, textWidth);
}

/**
 * Marks the start of an epoch that has no entry yet, except for the first epoch. The record that starts an
 * epoch has no seq and thus no cell, but it decides elections.
 */
function paintEmptyEpoch(
  brush: Brush,
  { window }: Scene,
  { rowIndex, row }: { readonly rowIndex: number; readonly row: Row },
  palette: Palette,
): void {
  const { emptyEpoch = null, applied, truncated } = row;
  if (emptyEpoch === null || emptyEpoch === 1) return;
  const x = xOf(window, applied + 1);
  brush.fillStyle = palette['odd-mark'];
  brush.fillRect(x, rowIndex * ROW_HEIGHT + CELL_TOP, 3, CELL_HEIGHT);
  // The label is placed after any truncated cells, so that it does not overlap them.
  const textX = xOf(window, Math.max(applied, truncated?.to ?? 0) + 1) + 7;
  brush.fillText(`e${emptyEpoch} starts`, textX, (rowIndex + 0.5) * ROW_HEIGHT + 0.5);
}

/** Returns as much of a message as fits in `width`, with a dot in place of each unprintable character. */
export function fitting(message: string, width: number): string {
  const length = Math.floor(width / CHARACTER_WIDTH);
  const text = message.length > length ? `${sliceWhole(message, 0, Math.max(2, length - 1))}…` : message;
  // The zero-width joiner holds an emoji together.
  return text.replace(/(?!\u200d)\p{C}/gu, '·');
}

/**
 * Paints the shape of one cell, without text. The legend also uses it for its samples.
 *
 * | State | Meaning | Shape |
 * | --- | --- | --- |
 * | `committed` | The node holds the entry, and knows that it is committed. | solid |
 * | `held` | The node holds the entry, but does not know it to be committed. | pale, outlined |
 * | `buffered` | The node has received the entry, but lacks earlier entries. | half height |
 * | `fetching` | The node lacks the entry, and is catching up. | thin bar |
 * | `missing` | The master holds the entry, but the node does not. | outline |
 * | `cut` | The entry was truncated, and none has replaced it yet. | outline, struck through |
 * | `other` | The entry belongs to another log, or differs from the master's. | solid, with a slash |
 */
export function paintCell(brush: Brush, { x, y, width }: Box, state: CellState, palette: Palette): void {
  const outline = (colour: string, line = 1.5) => {
    brush.strokeStyle = colour;
    brush.lineWidth = line;
    brush.strokeRect(x + line / 2, y + line / 2, width - line, CELL_HEIGHT - line);
  };
  const fill = (colour: string, height: number) => {
    brush.fillStyle = colour;
    brush.fillRect(x, y + (CELL_HEIGHT - height) / 2, width, height);
  };
  switch (state) {
    case 'committed':
      return fill(palette.cell, CELL_HEIGHT);
    case 'held':
      fill(palette['cell-soft'], CELL_HEIGHT);
      return outline(palette.cell);
    case 'buffered':
      return fill(palette['warning-mark'], CELL_HEIGHT / 2);
    case 'fetching':
      return fill(palette.cell, 4);
    case 'missing':
      return outline(palette['line-strong'], 1);
    case 'cut':
      outline(palette['bad-mark']);
      return paintLine(brush, [x + 1, y + CELL_HEIGHT - 1, x + width - 1, y + 1]);
    case 'other':
      fill(palette['odd-mark'], CELL_HEIGHT);
      brush.strokeStyle = palette['on-cell'];
      brush.lineWidth = 1.5;
      return paintLine(brush, [
        x + Math.max(1, width - slashWidthOf(width)),
        y + CELL_HEIGHT - 1,
        x + width - 1,
        y + 1,
      ]);
    default:
      return state satisfies never;
  }
}

/** Returns the width of a cell's slash, which is steeper if it would otherwise displace the message. */
function slashWidthOf(cellWidth: number): number {
  return cellWidth >= TEXT_WIDTH_MIN ? Math.min(SLASH_WIDTH, Math.max(5, cellWidth - TEXT_WIDTH_MIN)) : SLASH_WIDTH;
}

function paintLine(brush: Brush, [x1, y1, x2, y2]: readonly [number, number, number, number]): void {
  brush.beginPath();
  brush.moveTo(x1, y1);
  brush.lineTo(x2, y2);
  brush.stroke();
}

/** The height and colour of each state's bar, which is used when entries are too narrow for cells. */
const BARS: Readonly<Record<CellState, readonly [height: number, colour: keyof Palette]>> = {
  committed: [CELL_HEIGHT, 'cell'],
  held: [CELL_HEIGHT, 'cell-soft'],
  buffered: [CELL_HEIGHT / 2, 'warning-mark'],
  fetching: [4, 'cell'],
  missing: [1.5, 'line-strong'],
  cut: [6, 'bad-mark'],
  other: [CELL_HEIGHT, 'odd-mark'],
};

function paintBar(brush: Brush, { x, y, width }: Box, state: CellState, palette: Palette): void {
  const [height, colour] = BARS[state];
  brush.fillStyle = palette[colour];
  brush.fillRect(x, y + (CELL_HEIGHT - height) / 2, width, height);
  if (state !== 'held') return;
  brush.fillStyle = palette.cell;
  brush.fillRect(x, y, width, 1.5);
  brush.fillRect(x, y + CELL_HEIGHT - 1.5, width, 1.5);
}

/** Underlines the entries that have replaced truncated entries. */
function paintTruncationMark(
  brush: Brush,
  { window }: Scene,
  { rowIndex, row }: { readonly rowIndex: number; readonly row: Row },
  palette: Palette,
): void {
  if (row.truncated === null || row.truncated.from > row.applied) return;
  const x = xOf(window, row.truncated.from);
  const end = xOf(window, Math.min(row.truncated.to, row.applied) + 1);
  brush.fillStyle = palette['bad-mark'];
  brush.fillRect(x, (rowIndex + 1) * ROW_HEIGHT - CELL_TOP + 1.5, Math.max(2, end - x - 2), 2);
}

function paintAxis(brush: Brush, { rows, head, window, width, last }: Scene, palette: Palette): void {
  const isEmpty = head === 0 && last <= 1;
  if (isEmpty) return;
  const top = rows.length * ROW_HEIGHT;
  const step = tickStep(window.scale, count(last).length * CHARACTER_WIDTH + TICK_GAP);
  const first = Math.max(1, Math.floor(window.left / step) * step);
  brush.fillStyle = palette.quiet;
  brush.textAlign = 'center';
  // The labels are the multiples of `step`, with 1 in place of 0.
  const nextMultiple = (seq: number): number => seq - (seq % step) + step;
  for (let seq = first; seq <= Math.min(last, seqAt(window, width)); seq = nextMultiple(seq)) {
    const x = xOf(window, seq + 0.5);
    const text = count(seq);
    const half = (text.length * CHARACTER_WIDTH) / 2;
    if ((x - half < 0 && seq !== 1) || x + half > width) continue;
    brush.fillRect(x - 0.5, top, 1, 4);
    brush.fillText(text, Math.max(half, x), top + AXIS_HEIGHT / 2 + 3);
  }
  brush.textAlign = 'start';
}

function paintColumn(brush: Brush, { rows, window }: Scene, seq: number, palette: Palette): void {
  brush.fillStyle = palette.column;
  brush.fillRect(xOf(window, seq) - 1, 0, Math.max(3, window.scale), rows.length * ROW_HEIGHT);
}

function paintFocus(brush: Brush, { window }: Scene, { row, seq }: NonNullable<Scene['cell']>, palette: Palette): void {
  const width = Math.max(5, window.scale - (window.scale < 12 ? 1 : 2));
  brush.strokeStyle = palette.focus;
  brush.lineWidth = 2;
  brush.strokeRect(xOf(window, seq) - 1, row * ROW_HEIGHT + CELL_TOP - 2, width + 2, CELL_HEIGHT + 4);
}
