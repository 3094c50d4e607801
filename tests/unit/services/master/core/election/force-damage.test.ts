import type { ForcePlan } from '#master/core/election/force';
import { planWithout } from '#master/core/election/force-damage';
import { LogOutline } from '#protocol/log/outline';
import { lossOf, type Unrepaired } from '#protocol/log/repair-truncation';
import type { Control } from '#protocol/record';

const LEADING: ForcePlan = { state: 'refused', problem: 'not-recovering', detail: '' };
const STUCK: ForcePlan = { state: 'ready', plan: 'intact', from: 'a', lastSeq: 3, detail: '' };
const CONFIGURATION = { control: 'members', voters: [{ node: 'a', store: 's' }], members: ['b'] } as const;

/** The second of three entries is damaged. These control records precede and follow them. */
function holeBetween(before: readonly Control[], after: readonly Control[]): Unrepaired {
  const outline = new LogOutline();
  for (const control of [...before, null, null, null, ...after])
    outline.append({ index: outline.lastIndex + 1, epoch: 1, seq: outline.lastSeq + Number(!control), control });
  return { node: 'a', index: before.length + 2, seq: 2, ...lossOf('a', outline, before.length + 1) };
}

test.each<[string, Control]>([
  ['the trim before entry 2', { control: 'trim', first: 2 }],
  ['the trim before entry 4, the purge before entry 3', { control: 'trim', first: 4, purge: 3 }],
  [
    'the erasure after entry 3 (run rlog erase again, and rebuild any member that then differs)',
    { control: 'erase', upTo: 1 },
  ],
  ['the addition of member c', { ...CONFIGURATION, members: ['b', 'c'] }],
  ['the removal of member b', { ...CONFIGURATION, members: [], removed: ['b'] }],
])('a plan names %s only if it truncates that record', (words, control) => {
  const cutting = planWithout(holeBetween([CONFIGURATION], [control]), LEADING);
  const keeping = planWithout(holeBetween([CONFIGURATION, control], []), LEADING);
  expect(cutting).toMatchObject({ state: 'ready', detail: expect.stringContaining(`undoes ${words}.`) });
  expect(keeping).toMatchObject({ plan: 'damaged:1', detail: expect.not.stringContaining('undoes') });
  expect(cutting).not.toMatchObject({ plan: 'damaged:1' });
});

test('a change of the master is no change of members', () => {
  const hole = holeBetween(
    [{ ...CONFIGURATION, nodes: ['a', 'b'] }],
    [{ ...CONFIGURATION, members: ['a'], nodes: ['a', 'b'] }],
  );
  expect(planWithout(hole, LEADING).detail).not.toContain('undoes');
});

test.each([
  ['no configuration', holeBetween([], [CONFIGURATION])],
  ['a configuration that has removed the node', holeBetween([{ ...CONFIGURATION, removed: ['a'] }], [CONFIGURATION])],
])('a force that would keep %s is refused', (_, hole) => {
  expect([planWithout(hole, LEADING).state, planWithout(hole, STUCK).state]).toEqual(['refused', 'refused']);
});

test('a trim is offered only where it ends the holes and can be committed', () => {
  const hole = holeBetween([CONFIGURATION], []);
  expect(planWithout({ ...hole, trimBefore: 3 }, LEADING).detail).toContain('rlog trim 3');
  expect(planWithout({ ...hole, trimBefore: 3 }, STUCK).detail).not.toContain('rlog trim');
  expect(planWithout(hole, LEADING).detail).not.toContain('rlog trim');
});
