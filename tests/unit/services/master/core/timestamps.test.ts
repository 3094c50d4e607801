import type { MasterEffect } from '#master/core/events';
import { REPEAT_MS_MAX, STEP_WARNING_MS, Timestamps } from '#master/core/timestamps';

const iso = (ms: number) => new Date(Date.UTC(2027, 0, 1) + ms).toISOString();

/** Appends one entry at each of the clock's times. */
function appendAt(...clocks: number[]) {
  const timestamps = new Timestamps();
  const out: MasterEffect[] = [];
  const stamps = clocks.map((ms, at) => {
    const ts = timestamps.next(iso(ms));
    timestamps.recordAppended(at + 1, iso(ms), out);
    return ts;
  });
  return { timestamps, stamps, out };
}

it.each([
  ['a clock that advances is followed', [0, 0, 5], [0, 0, 5]],
  ['the last ts is repeated until the clock has passed it', [0, -60_000, -1, 1], [0, 0, 0, 1]],
  ['a step of exactly an hour is bridged', [0, -REPEAT_MS_MAX], [0, 0]],
  ['a larger step is followed', [0, -REPEAT_MS_MAX - 1, -REPEAT_MS_MAX], [0, -REPEAT_MS_MAX - 1, -REPEAT_MS_MAX]],
  ['one entry that is years ahead freezes nothing', [0, 1e12, 1, 2], [0, 1e12, 1, 2]],
  ['small steps add up', [0, -2_000_000, -4_000_000], [0, 0, -4_000_000]],
])('%s', (_, clocks, due) => {
  expect(appendAt(...clocks).stamps).toEqual(due.map(iso));
});

it('a time for which nothing was appended is not repeated', () => {
  const { timestamps } = appendAt(0);
  timestamps.next(iso(60_000));
  expect(timestamps.next(iso(1))).toBe(iso(1));
});

it('an inherited ts replaces that of a truncated entry', () => {
  const { timestamps } = appendAt(60_000);
  timestamps.inherit(iso(5));
  expect(timestamps.next(iso(0))).toBe(iso(5));
});

it('each run of repeats is logged once, unless it is shorter than a second', () => {
  const { out, timestamps } = appendAt(0, -999, 1, -60_000, -59_000, 2, -5_000);
  expect(out).toMatchObject([4, 7].map((seq) => ({ level: 'info', event: 'clock.behind', facts: { seq } })));
  expect(timestamps.recentStep).toBeNull();
});

it('a large step is logged, and is reported for an hour after the last one', () => {
  const { timestamps, out } = appendAt(1e12, 0, 1);
  const step = { seq: 2, ts: iso(0), previousTs: iso(1e12) };
  expect(out).toMatchObject([{ level: 'warn', event: 'clock.stepped-back', facts: step }]);
  timestamps.tick(0);
  timestamps.tick(STEP_WARNING_MS - 1);
  expect(timestamps.recentStep).toEqual(step);
  timestamps.recordAppended(4, iso(-1e12), out);
  timestamps.tick(STEP_WARNING_MS);
  expect(timestamps.recentStep).toMatchObject({ seq: 4 });
  timestamps.tick(2 * STEP_WARNING_MS);
  expect(timestamps.recentStep).toBeNull();
});
