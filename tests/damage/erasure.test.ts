/** Erasures beside damage take nothing else, and leave nothing behind. damage.test.ts replays any seed. */
import { beyondCiSample } from '#tests/support/ci-sample';
import { FIRST_ERASING_SEED, runHistory } from './history';
import { PLANTED_ERASURES } from './planted-erasures';

const SEARCHED_SEEDS = 100;
const offsetsOf = (first: number, count: number): number[] => Array.from({ length: count }, (_, at) => first + at);
const run = (offset: number): Promise<ReadonlySet<string>> => runHistory(FIRST_ERASING_SEED + offset);

test.each([...offsetsOf(0, 12), ...beyondCiSample(...offsetsOf(12, 88))])(
  'the erasing seed %i changes no other entry, leaves no trace, and finishes',
  async (offset) => void (await run(offset)),
);

// After a change to the draws, take seeds whose result of `runHistory` has the situation.
test.each([
  ['a hole is filled with blanks', 5],
  ['a crash leaves a header detached', 19],
  ['an erasure waits for lasting damage', 2],
])('a store keeps its records when %s', async (situation, offset) => {
  expect([...(await run(offset))]).toContain(situation);
});

test.each([
  ['a crash has left the plan of a repair unfinished', 34],
  ['a substitute has blanks of an older window', 145],
  ['a crash has left an empty set-aside folder', 612],
])('a store finishes, and has no trace, although %s', async (_, offset) => {
  expect([...(await run(offset))]).toContain('an erasure is finished');
});

test.each(PLANTED_ERASURES)('the planted bug is detected: %s', async (_, finding, first, plant) => {
  const restore = plant();
  let found = '';
  let offset = first - 1;
  while (!finding.test(found) && offset < first + SEARCHED_SEEDS) found = await run(++offset).then(() => '', String);
  restore();
  expect(found).toMatch(finding);
  // The finding must come from the bug.
  await run(offset);
});
