import { ConsumerProgress } from '#console/page/streams/progress';

const NOW_MS = 1_000_000;

/** Returns a reader of a consumer's stream, whose entries are given as position and age in seconds. */
function readerOf(entries) {
  const newestFirst = entries.map(([position, ageS]) => ({ position, ts: NOW_MS - ageS * 1000 })).toReversed();
  return { read: jest.fn(() => newestFirst) };
}
const consumer = (position, waitingS) => ({ name: 'mail', position, lag: 5, waitingMs: waitingS * 1000 });

test.each([
  [
    'works off an old backlog',
    600,
    [
      [4, 2],
      [5, 1],
    ],
    false,
  ],
  [
    'has not moved for a minute',
    600,
    [
      [4, 90],
      [5, 60],
    ],
    true,
  ],
  [
    'restarts again and again at one position',
    600,
    [
      [4, 90],
      [5, 60],
      [5, 20],
      [5, 1],
    ],
    true,
  ],
  [
    'was only fenced lately',
    600,
    [
      [5, 60],
      [undefined, 1],
    ],
    true,
  ],
  [
    'was rewound a moment ago',
    600,
    [
      [5, 90],
      [9, 60],
      [5, 2],
    ],
    false,
  ],
  ['was idle, and has just got an entry', 1, [[5, 600]], false],
])('a consumer that %s', async (_, waitingS, entries, isStalled) => {
  const found = await new ConsumerProgress().of([consumer(5, waitingS)], readerOf(entries), NOW_MS);
  expect(found).toMatchObject([{ isStalled }]);
});

test('a position is read once, and a consumer that stays there becomes stalled', async () => {
  const [progress, reader] = [new ConsumerProgress(), readerOf([[5, 10]])];
  expect(await progress.of([consumer(5, 600)], reader, NOW_MS)).toMatchObject([{ isStalled: false }]);
  expect(await progress.of([consumer(5, 620)], reader, NOW_MS + 20_000)).toMatchObject([{ isStalled: true }]);
  expect(reader.read).toHaveBeenCalledTimes(1);
});
