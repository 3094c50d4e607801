/** What a node holds of each seq, and that runs of seqs say the same as each of them. */
import * as fc from 'fast-check';
import { type CellState, type Lane, missingOf, segmentsOf, stateOf } from '#console/page/lanes/cells';

const LANE: Lane = {
  first: 1,
  applied: 5,
  commit: 3,
  buffered: [],
  truncated: null,
  isCatchingUp: false,
  foreignLog: null,
  differsAt: null,
};

const HEAD = 9;

/** A letter for each seq from 1 on. */
const LETTERS: Readonly<Record<CellState, string>> = {
  committed: 'c',
  held: 'h',
  buffered: 'b',
  fetching: 'f',
  missing: '.',
  cut: 'x',
  other: 'o',
};

function drawn(lane: Lane): string {
  const letters = Array.from({ length: 12 }, (_, at) => stateOf(lane, HEAD, at + 1));
  return letters
    .map((state) => (state === null ? ' ' : LETTERS[state]))
    .join('')
    .trimEnd();
}

test.each<[name: string, lane: Partial<Lane>, cells: string]>([
  ['what is committed, held and missing', {}, 'ccchh....'],
  ['entries that came too early', { buffered: [{ from: 7, to: 8 }] }, 'ccchh.bb.'],
  ['what a node fetches', { isCatchingUp: true }, 'ccchhffff'],
  ['entries that were cut and not replaced, beyond the head too', { truncated: { from: 5, to: 11 } }, 'ccchhxxxxxx'],
  ['another log', { foreignLog: '60c249b3' }, 'ooooo....'],
  ['a log that differs from some seq on', { differsAt: 4 }, 'cccoo....'],
  ['a log that differs from an unknown seq on', { differsAt: 0 }, 'ccchh....'],
  ['nothing of what was trimmed', { first: 3 }, '  chh....'],
  ['the longer tail of a former master', { applied: 11 }, 'ccchhhhhhhh'],
])('a lane shows %s', (_, lane, cells) => {
  expect(drawn({ ...LANE, ...lane })).toBe(cells);
});

const seq = fc.integer({ min: 1, max: 40 });
const range = fc.tuple(seq, seq).map(([a, b]) => ({ from: Math.min(a, b), to: Math.max(a, b) }));
const lane: fc.Arbitrary<Lane> = fc.record({
  first: fc.integer({ min: 1, max: 20 }),
  applied: fc.nat(40),
  commit: fc.nat(40),
  buffered: fc.array(range, { maxLength: 4 }),
  truncated: fc.option(range),
  isCatchingUp: fc.boolean(),
  foreignLog: fc.option(fc.constant('60c249b3')),
  differsAt: fc.option(fc.nat(40)),
});

test('segments are the states of their seqs, in order, and as few as possible', async () => {
  await fc.assert(
    fc.property(lane, fc.nat(40), range, (lane, head, shown) => {
      const segments = segmentsOf(lane, head, shown);
      const states = new Map(
        segments.flatMap(({ from, to, state }) =>
          Array.from({ length: to - from + 1 }, (_, at) => [from + at, state] as const),
        ),
      );
      for (let at = shown.from; at <= shown.to; at += 1) expect(states.get(at) ?? null).toBe(stateOf(lane, head, at));
      for (const [at, segment] of segments.entries()) {
        const next = segments[at + 1];
        if (next !== undefined) expect(next.from > segment.to + 1 || next.state !== segment.state).toBe(true);
      }
    }),
  );
});

test('a run of a million entries is one segment', () => {
  const whole = { ...LANE, applied: 1_000_000, commit: 1_000_000 };
  expect(segmentsOf(whole, 1_000_000, { from: 1, to: 1_000_000 })).toEqual([
    { from: 1, to: 1_000_000, state: 'committed' },
  ]);
});

test('missing is what lies before, between and behind the entries that came too early', () => {
  const buffered = [
    { from: 9, to: 9 },
    { from: 7, to: 7 },
  ];
  expect(missingOf({ ...LANE, buffered }, 10)).toEqual([
    { from: 6, to: 6 },
    { from: 8, to: 8 },
    { from: 10, to: 10 },
  ]);
});
