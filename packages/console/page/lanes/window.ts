/**
 * Computes which part of the log is visible (the *window*), and maps seqs to pixels. Each node's log is drawn
 * as a *lane*, a row with one cell for each seq, and all lanes share one axis. Seq s covers the axis from s
 * to s + 1. All functions are pure.
 */
import type { SeqRange } from '#console/model/view';

export interface Window {
  /** The seq at the left edge, which may be fractional. */
  readonly left: number;
  /** The width of one entry, in pixels. */
  readonly scale: number;
}

/** The lanes' width in pixels, and the highest seq that any of them shows. */
export interface Extent {
  readonly width: number;
  readonly last: number;
}

/** The greatest width of an entry, which is enough for the beginning of a message. */
export const SCALE_MAX = 96;
/** The usual width of a cell, which is large enough to tap with a finger. */
const SCALE_USUAL = 24;
/**
 * The width of a cell with room for a short message. A log of up to `SHORT_LOG_MAX` entries uses this width
 * in place of `SCALE_USUAL`, even if the lanes must then scroll.
 */
const SCALE_READABLE = 48;
const SHORT_LOG_MAX = 100;
/** While the window follows a growing log, it spans the entries of at least this many seconds. */
const FOLLOWED_S = 5;
/** Entries are widened again only to a width that would still suit an append rate this many times as high. */
const HYSTERESIS = 1.3;

export function xOf(window: Window, seq: number): number {
  return (seq - window.left) * window.scale;
}

export function seqAt(window: Window, x: number): number {
  return Math.floor(window.left + x / window.scale);
}

/** Returns the seqs that are at least partly visible. */
export function shownRange(window: Window, { width, last }: Extent): SeqRange {
  return { from: Math.max(1, Math.floor(window.left)), to: Math.min(last, seqAt(window, width - 0.001)) };
}

/**
 * Returns the nearest valid window. A valid window does not start before seq 1, and extends past the last seq
 * only if the log does not fill the width. Zooming out stops once the whole log fits, or at `SCALE_USUAL` for
 * a short log.
 */
export function clamp({ left, scale }: Window, extent: Extent): Window {
  const width = Math.max(1, extent.width);
  const scaleMin = stepBelow(Math.min(SCALE_USUAL, width / Math.max(1, extent.last)));
  const clamped = Math.min(SCALE_MAX, Math.max(scaleMin, scale));
  const leftMax = Math.max(1, extent.last + 1 - width / clamped);
  return { left: Math.min(leftMax, Math.max(1, left)), scale: clamped };
}

/** Makes entries `factor` times as wide. The entry at `x` stays in place. */
export function zoom(window: Window, factor: number, x: number, extent: Extent): Window {
  const { scale } = clamp({ ...window, scale: window.scale * factor }, extent);
  return clamp({ scale, left: window.left + x / window.scale - x / scale }, extent);
}

/** Moves the window by `dx` pixels. A positive value moves towards newer entries. */
export function scroll({ left, scale }: Window, dx: number, extent: Extent): Window {
  return clamp({ left: left + dx / scale, scale }, extent);
}

/** Returns the window that has the newest entries at its right edge. */
export function newest(scale: number, extent: Extent): Window {
  return clamp({ left: extent.last + 1 - extent.width / scale, scale }, extent);
}

/** Moves the window as little as possible so that the whole cell of `seq` is visible. */
export function reveal(window: Window, seq: number, extent: Extent): Window {
  const leftMin = seq + 1 - extent.width / window.scale;
  return clamp({ ...window, left: Math.min(seq, Math.max(leftMin, window.left)) }, extent);
}

/**
 * Returns the width of an entry while the window follows the end of the log: wide for a short log, and narrow
 * for a log that grows fast. The width changes in steps and with hysteresis, so that it stays the same while
 * the rate fluctuates.
 *
 * @param scale the previous result
 * @param perSecond the current append rate, in entries per second
 */
export function followedScale(scale: number, perSecond: number, { width, last }: Extent): number {
  const idleScale = last <= SHORT_LOG_MAX ? SCALE_READABLE : SCALE_USUAL;
  const idleCount = Math.min(last, width / idleScale);
  const scaleAt = (rateFactor: number): number => {
    const recentCount = Math.min(last, perSecond * FOLLOWED_S * rateFactor);
    return stepBelow(width / Math.max(1, idleCount, recentCount));
  };
  // Entries become narrower at once, but wider only with a margin.
  return scaleAt(1) < scale ? scaleAt(1) : Math.max(scale, scaleAt(HYSTERESIS));
}

/**
 * Rounds `scale` down to a step of the series 96, 72, 48, 36, 24, 18 … The larger steps are whole pixels,
 * which give sharp cells.
 */
function stepBelow(scale: number): number {
  // The main steps halve `SCALE_MAX` repeatedly. The 1e-9 keeps a rounding error from costing a whole step.
  const exponent = Math.min(0, Math.floor(Math.log2(scale / SCALE_MAX) + 1e-9));
  const mainStep = SCALE_MAX * 2 ** exponent;
  const middleStep = mainStep * 1.5;
  return mainStep < SCALE_MAX && middleStep <= scale ? middleStep : mainStep;
}

/**
 * Returns the number of seqs between two labels of the axis. It is the smallest of 1, 2 or 5 × 10ⁿ that keeps
 * the labels at least `spacing` pixels apart.
 */
export function tickStep(scale: number, spacing: number): number {
  const least = Math.max(1, spacing / scale);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].find((factor) => factor * power >= least * 0.999) ?? 10;
  return step * power;
}
