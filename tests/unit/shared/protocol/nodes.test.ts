import { othersOf, withNodes } from '#protocol/nodes';

const CONFIGURATION = { control: 'members', voters: [], members: ['b', 'c'] } as const;

test('a configuration of secondaries names the nodes beside whichever master reads it', () => {
  expect(['a', 'standby'].map((node) => othersOf(CONFIGURATION, node))).toEqual([
    ['b', 'c'],
    ['b', 'c'],
  ]);
});

test('a configuration of all nodes is the same under every master, and names the others of each', () => {
  const named = withNodes(CONFIGURATION, 'a');
  expect(withNodes({ ...CONFIGURATION, members: othersOf(named, 'b') }, 'b').nodes).toEqual(named.nodes);
  expect(['a', 'b', 'c'].map((node) => othersOf(named, node))).toEqual([
    ['b', 'c'],
    ['a', 'c'],
    ['a', 'b'],
  ]);
});
