/** Damage costs only what is damaged. `RLOG_TEST_DAMAGE_SEEDS=FIRST-LAST` replays or widens the search. */

import { crc32 } from 'node:zlib';
import { Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import { replace } from '#simulator/planting';
import { Filling } from '#storage/disk/repair/filling';
import { randomOf } from '#tests/unit/shared/storage/disk/disk-harness';
import { History } from './history';

const [FIRST = 1, LAST = FIRST] = (process.env.RLOG_TEST_DAMAGE_SEEDS || '1-150').split('-').map(Number);
const SEEDS = Array.from({ length: LAST - FIRST + 1 }, (_, at) => FIRST + at);

async function run(seed: number): Promise<void> {
  const history = new History(seed);
  const restore = replace(Math, 'random', { value: randomOf(seed) });
  try {
    await history.run();
  } catch (cause) {
    throw new Error(`${String(cause)}\n${JSON.stringify(history.sizes)}\n${history.steps.join('\n')}`, { cause });
  } finally {
    restore();
  }
}

test.each(SEEDS)('seed %i loses no intact record, gives no false answer, and heals', run);

test.each([
  ['a misplaced sector begins the segment after a hole', [21_448, 23_647]],
  ['a misplaced frame reaches past the end of the file', [21_992]],
  ['misplaced frames end exactly with the file', [23_885]],
  ['misplaced frames follow a trimmed hole', [20_515, 20_534, 23_440, 23_841]],
  ["a trimmed hole lies behind the other nodes' base", [20_177]],
  ['a crash interrupts the rewriting of an unreadable header', [31_160]],
])('a store keeps its records and heals when %s', async (_, seeds) => {
  for (const seed of seeds) await run(seed);
});

function withEffects(change: (effects: RepairEffect[], facts: RepairFacts) => RepairEffect[]) {
  const { tick } = Repair.prototype;
  return replace(Repair.prototype, 'tick', {
    value(now: number, facts: RepairFacts) {
      return change(tick.call(this, now, facts), facts);
    },
  });
}

function trustingCopies() {
  const { take } = Filling.prototype;
  return replace(Filling.prototype, 'take', {
    value(records: readonly LogRecord[]) {
      const hole = Reflect.get(this, 'parts').holes.at(records[0]?.index);
      if (hole !== undefined && hole.after.index - hole.before.index === records.length)
        hole.after = {
          ...hole.after,
          running: records.reduce((sum, { bytes }) => crc32(bytes, sum), hole.before.running),
        };
      return take.call(this, records);
    },
  });
}

test.each([
  [
    'damage in a trimmed record drops everything up to the commit index',
    /dropped: /,
    () =>
      withEffects((effects, { commit }) =>
        effects.map((each) => (each.do === 'drop' ? { ...each, index: commit } : each)),
      ),
  ],
  [
    'a node sets its log aside for an indexed hole',
    /lost: /,
    () => withEffects((effects, { holes: [hole] }) => (hole?.isIndexed ? [{ do: 'setAside', ...hole }] : effects)),
  ],
  ['a copy with the wrong checksum is written', /false( copy)?: /, trustingCopies],
  [
    'a repair asks only one node',
    /not healed: /,
    () => withEffects((effects) => effects.filter((each) => each.do !== 'ask' || each.node === 'a')),
  ],
])('the planted bug is detected: %s', async (_, finding, plant) => {
  const restore = plant();
  let found = '';
  for (let seed = 1; seed <= 60 && !finding.test(found); seed += 1) found = await run(seed).then(() => '', String);
  restore();
  expect(found).toMatch(finding);
});
