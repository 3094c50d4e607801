/**
 * Places seqs on the lanes' common axis, and decides which part of the log is seen. Pure.
 *
 * Seq s covers the axis from s to s + 1. A window is the seq at the left edge, with its fraction,
 * and the width of one entry.
 */
import type { SeqRange } from '#console/model/view';

export interface Window {
  readonly left: number;
  /** Pixels of one entry. */
  readonly scale: number;
}

/** The lanes' width in pixels, and the highest seq that any of them shows. */
export interface Extent {
  readonly width: number;
  readonly last: number;
}

/** Wide enough for the beginning of a message. */
export const SCALE_MAX = 96;
/** The usual width of a cell: a target for a finger. */
const SCALE_USUAL = 24;
/** Cells with room for a short message. A log of up to `READABLE_LAST_MAX` entries scrolls to keep them. */
const SCALE_READABLE = 48;
const READABLE_LAST_MAX = 100;
/** While the log grows the window has at least so many seconds of entries. */
const FOLLOWED_S = 5;
/** Entries become wider again only if they would stay so at a rate that is higher by this factor. */
const ROOM = 1.3;

export function xOf(window: Window, seq: number): number {
  return (seq - window.left) * window.scale;
}

export function seqAt(window: Window, x: number): number {
  return Math.floor(window.left + x / window.scale);
}

/** The seqs that are seen at least in part. */
export function shownRange(window: Window, { width, last }: Extent): SeqRange {
  return { from: Math.max(1, Math.floor(window.left)), to: Math.min(last, seqAt(window, width - 0.001)) };
}

/** The nearest window that begins in the log, ends with it where that fills the width, and shows it all at most. */
export function clamp({ left, scale }: Window, extent: Extent): Window {
  const width = Math.max(1, extent.width);
  const scaleMin = stepBelow(Math.min(SCALE_USUAL, width / Math.max(1, extent.last)));
  const clamped = Math.min(SCALE_MAX, Math.max(scaleMin, scale));
  const leftMax = Math.max(1, extent.last + 1 - width / clamped);
  return { left: Math.min(leftMax, Math.max(1, left)), scale: clamped };
}

/** Makes entries `factor` times as wide; what is at `x` stays there. */
export function zoom(window: Window, factor: number, x: number, extent: Extent): Window {
  const { scale } = clamp({ ...window, scale: window.scale * factor }, extent);
  return clamp({ scale, left: window.left + x / window.scale - x / scale }, extent);
}

/** Moves by pixels; positive: towards newer entries. */
export function scroll({ left, scale }: Window, dx: number, extent: Extent): Window {
  return clamp({ left: left + dx / scale, scale }, extent);
}

/** The newest entries at the right edge. */
export function newest(scale: number, extent: Extent): Window {
  return clamp({ left: extent.last + 1 - extent.width / scale, scale }, extent);
}

/** Moves as little as possible so that all of `seq` is seen. */
export function reveal(window: Window, seq: number, extent: Extent): Window {
  const leftMin = seq + 1 - extent.width / window.scale;
  return clamp({ ...window, left: Math.min(seq, Math.max(leftMin, window.left)) }, extent);
}

/**
 * The width of an entry while the window follows the end of the log: wide cells for a young log,
 * narrow ones for one that grows fast. It changes in steps, and back only when there is room to
 * spare, so that it rests while the rate wavers.
 *
 * @param scale the last answer
 * @param perSecond entries a second at present
 */
export function followedScale(scale: number, perSecond: number, { width, last }: Extent): number {
  const usual = Math.min(last, width / (last <= READABLE_LAST_MAX ? SCALE_READABLE : SCALE_USUAL));
  const wide = (room: number) => stepBelow(width / Math.max(1, usual, Math.min(last, perSecond * FOLLOWED_S * room)));
  return wide(1) < scale ? wide(1) : Math.max(scale, wide(ROOM));
}

/** 96, 72, 48, 36, 24, 18 …: the widest that is not above `scale`. Whole pixels make sharp cells. */
function stepBelow(scale: number): number {
  const half = SCALE_MAX * 2 ** Math.min(0, Math.floor(Math.log2(scale / SCALE_MAX) + 1e-9));
  return half < SCALE_MAX && half * 1.5 <= scale ? half * 1.5 : half;
}

/** Steps of 1, 2, 5 × 10ⁿ for the axis, so that labels are `spacing` pixels apart at least. */
export function tickStep(scale: number, spacing: number): number {
  const least = Math.max(1, spacing / scale);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].find((factor) => factor * power >= least * 0.999) ?? 10;
  return step * power;
}
