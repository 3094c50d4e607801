import { PreVote } from '#secondary/core/voting/pre-vote';

const [A, B, C, D, E] = ['a', 'b', 'c', 'd', 'e'].map((node) => ({ node, store: node.toUpperCase() }));
const FIVE = [A, B, C, D, E];

function asking() {
  const preVote = new PreVote(A, { heartbeatIntervalMs: 500 });
  const round = preVote.ask(0, 0.5);
  const answer = (voter, changes = {}, now = 10) =>
    preVote.recordAnswer(now, {
      type: 'prevoted',
      epoch: 1,
      reign: 'r',
      log: 'r',
      ...voter,
      round,
      granted: true,
      ...changes,
    });
  return { preVote, round, answer };
}

test('it is won by a majority of the voters, each counted once', () => {
  const { preVote, answer } = asking();
  answer(B);
  answer(B);
  expect(preVote.isWon(FIVE)).toBe(false);
  answer(C);
  expect(preVote.isWon(FIVE)).toBe(true);
});

test.each([
  ['a refusal', { granted: false }, 10],
  ['an answer to another round', { round: 1 }, 10],
  ['an answer of another store', { store: 'new' }, 10],
  ['an answer after a timeout', {}, 1_000],
])('%s does not count', (_, changes, now) => {
  const { preVote, answer } = asking();
  answer(B, changes, now);
  expect(preVote.isWon([A, B, C])).toBe(false);
});

test('a sole voter wins none', () => {
  expect(asking().preVote.isWon([A])).toBe(false);
});

test('grants expire with their round, and when a master is heard', () => {
  const { preVote, round, answer } = asking();
  answer(B);
  expect([preVote.ask(999, 0.25), preVote.isWon([A, B, C])]).toEqual([round, true]);
  expect(preVote.ask(1_000, 0.25)).not.toBe(round);
  expect(preVote.isWon([A, B, C])).toBe(false);
  const again = asking();
  again.answer(B);
  again.preVote.cancel();
  expect(again.preVote.isWon([A, B, C])).toBe(false);
});

test('only the first grant of a silence delays this node, so that a hopeless candidate cannot do so for ever', () => {
  const { preVote } = asking();
  for (const now of [100, 200]) preVote.grants(now, 'b', false);
  expect(preVote.yieldsUntil).toBe(600);
});

test('a node that keeps asking after the grant is waited for no longer', () => {
  const { preVote } = asking();
  for (const now of [100, 225, 350, 475]) preVote.grants(now, 'b', false);
  expect(preVote.yieldsUntil).toBe(350);
});

test('a better successor refuses for two timeouts in all, and does not wait for the node that asked', () => {
  const { preVote } = asking();
  expect([preVote.grants(100, 'b', true), preVote.grants(2_099, 'c', true)]).toEqual([false, false]);
  expect([preVote.yieldsUntil, preVote.hasAsked('b')]).toEqual([null, true]);
  expect(preVote.grants(2_100, 'c', true)).toBe(true);
});

test.each([
  ['a', false],
  ['c', true],
])('after b has granted %s, its own round is open: %s', (node, isOpen) => {
  const preVote = new PreVote(B, { heartbeatIntervalMs: 500 });
  preVote.ask(0, 0.5);
  preVote.grants(10, node, false);
  expect(preVote.isOpen).toBe(isOpen);
});

test('a short election timeout leaves the asking node half a second to request votes', () => {
  const preVote = new PreVote(B, { heartbeatIntervalMs: 175, electionTimeoutMs: 350 });
  expect([preVote.grants(1_000, A.node, false), preVote.yieldsUntil]).toEqual([true, 1_500]);
});
