/** Damage costs only what is damaged. `RLOG_TEST_DAMAGE_SEEDS=FIRST-LAST` replays or widens the search. */
import { Filling } from '#storage/disk/repair/filling';
import { beyondCiSample } from '#tests/support/ci-sample';
import { runHistory } from './history';
import { PLANTED } from './planted';

const seedsOf = (first = 1, last = first) => Array.from({ length: last - first + 1 }, (_, at) => first + at);

const DEFAULT_SEEDS = seedsOf(1, 150);
const range = process.env.RLOG_TEST_DAMAGE_SEEDS;
const FILES = [
  ...['*.log', 'synced', 'ids/*.ids', 'streams/*.ids'],
  ...['store', 'promise', 'checkpoint', 'controls', 'base', 'base.spare'].map((name) => `${name}.json`),
];

const metBySeed = new Map<number, ReadonlySet<string>>();

test.each(
  range ? seedsOf(...range.split('-').map(Number)) : [...seedsOf(1, 75), ...beyondCiSample(...DEFAULT_SEEDS.slice(75))],
)(
  'seed %i loses no intact record, gives no false answer, and heals',
  async (seed) => void metBySeed.set(seed, await runHistory(seed)),
);

test('the default seeds damage each kind of file', async () => {
  const spared = new Set(FILES);
  for (const seed of DEFAULT_SEEDS)
    if (spared.size > 0) for (const kind of metBySeed.get(seed) ?? (await runHistory(seed))) spared.delete(kind);
  expect([...spared]).toEqual([]);
});

// After a change to the draws, take seeds whose result of `runHistory` has the situation.
test.each([
  ['a misplaced sector begins the segment after a hole', [51, 196]],
  ['a misplaced frame reaches past the end of the file', [11, 49]],
  ['misplaced frames end exactly with the file', [258, 101_178]],
  ['misplaced frames follow a trimmed hole', [198, 257, 323, 920_019]],
  ["a trimmed hole lies behind the other nodes' base", [29, 100_003]],
  ['a crash interrupts the rewriting of an unreadable header', [421, 1_452]],
  ['a crash interrupts a set-aside', [23]],
  ['a crash follows the renaming of an unreadable segment', [493, 544]],
  ['a damaged store is opened on a full disk', [5]],
  ['a store is opened while reads fail', [2]],
  ['an open refuses a failing disk', [27]],
])('a store keeps its records and heals when %s', async (situation, seeds) => {
  for (const seed of seeds) expect([`seed ${seed}`, ...(await runHistory(seed))]).toContain(situation);
});

test.each([
  ['misplaced frames', 100_118],
  ['a lost segment', 104_478],
])('a store keeps its records when a copy does not fit its hole, because of %s', async (_, seed) => {
  const widen = jest.spyOn(Filling.prototype, 'widen');
  await runHistory(seed);
  expect(widen).toHaveBeenCalled();
  widen.mockRestore();
});

test('a store heals when the copy of a segment reads a sector that failed before', async () => {
  await expect(runHistory(201_448)).resolves.toContain('*.log');
});

test('a store heals when the repair of another hole cures an erratic sector', async () => {
  await expect(runHistory(920_018)).resolves.toContain('*.log');
});

test('a store keeps its records when a torn repair leaves a sector unreadable', async () => {
  await expect(runHistory(1_588)).resolves.toContain('*.log');
});

test.each(PLANTED)('the planted bug is detected: %s', async (_, finding, plant) => {
  const restore = plant();
  let found = '';
  for (const seed of DEFAULT_SEEDS) if (!finding.test(found)) found = await runHistory(seed).then(() => '', String);
  restore();
  expect(found).toMatch(finding);
});
