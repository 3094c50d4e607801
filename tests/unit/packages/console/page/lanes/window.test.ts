/** Which part of the log is seen. */
import {
  clamp,
  followedScale,
  newest,
  reveal,
  SCALE_MAX,
  scroll,
  seqAt,
  shownRange,
  tickStep,
  xOf,
  zoom,
} from '#console/page/lanes/window';

const LONG = { width: 1200, last: 1_000_000 };

test('a zoom keeps the entry under the pointer where it is', () => {
  const before = { left: 500_000, scale: 24 };
  const after = zoom(before, 0.25, 480, LONG);
  expect(after.scale).toBe(6);
  expect(seqAt(before, 480)).toBe(500_020);
  expect(xOf(after, 500_020)).toBeCloseTo(480);
});

test('zoomed out as far as it goes a million entries are seen, and no more than twice as many', () => {
  const all = zoom({ left: 500_000, scale: 24 }, 0, 600, LONG);
  expect(shownRange(all, LONG)).toEqual({ from: 1, to: 1_000_000 });
  expect(all.scale * 1_000_000).toBeGreaterThan(LONG.width / 2);
});

test('scrolling ends at both ends of the log', () => {
  const window = { left: 10, scale: 24 };
  expect(scroll(window, -5_000, LONG).left).toBe(1);
  expect(scroll(window, 1e9, LONG)).toEqual(newest(24, LONG));
  expect(shownRange(newest(24, LONG), LONG)).toEqual({ from: 999_951, to: 1_000_000 });
});

test('a log that does not fill the width begins at the left edge', () => {
  expect(newest(24, { width: 1200, last: 4 })).toEqual({ left: 1, scale: 24 });
  expect(clamp({ left: -3, scale: 24 }, { width: 1200, last: 4 }).left).toBe(1);
});

test.each([
  ['to the left', 100, 100],
  ['to the right', 200, 151],
  ['not at all', 120, 110],
])('an entry is revealed by moving as little as possible: %s', (_, seq, left) => {
  expect(reveal({ left: 110, scale: 24 }, seq, LONG).left).toBe(left);
});

test('while it follows, cells are wide in a young log, usual in a long one, and narrow in a fast one', () => {
  expect(followedScale(SCALE_MAX, 0, { width: 1200, last: 4 })).toBe(96);
  expect(followedScale(SCALE_MAX, 0, { width: 1200, last: 20 })).toBe(48);
  expect(followedScale(SCALE_MAX, 0, LONG)).toBe(24);
  expect(followedScale(SCALE_MAX, 5_000, LONG)).toBeCloseTo(96 / 2 ** 11);
});

test('a short log keeps cells that are wide enough for their text, also on a phone', () => {
  expect(followedScale(SCALE_MAX, 0, { width: 240, last: 14 })).toBe(48);
});

test('a rate that wavers around a step does not change the width back and forth', () => {
  const at = (scale: number, rate: number) => followedScale(scale, rate, LONG);
  const narrow = at(24, 21);
  expect(narrow).toBe(9);
  expect(at(narrow, 19)).toBe(9);
  expect(at(narrow, 10)).toBe(18);
});

test.each([
  [96, 1],
  [24, 5],
  [2, 50],
  [0.001, 100_000],
])('labels of entries %p px wide are a round number apart: %p', (scale, step) => {
  expect(tickStep(scale, 64)).toBe(step);
});
