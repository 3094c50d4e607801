import { type Copies, type Copy, whatIf } from '#master/core/members/what-if';
import { majority } from '#protocol/write-concern';
import { SeededRandom } from '#simulator/seeded-random';

const copy = (node: string, held: number, said: Partial<Copy> = {}): Copy => ({
  node,
  held,
  isVoter: true,
  isUp: true,
  ...said,
});

/** Three voters. Entry 10 is on the master alone; 9 is on s1 too, and so committed. */
const LOG: Copies = {
  copies: [copy('master', 10), copy('s1', 9), copy('s2', 8)],
  master: 'master',
  standbys: ['standby'],
  voters: 3,
  nodes: 3,
  head: 10,
  commit: 9,
  needsQuorum: true,
};

const WELL = { canElect: true, canCommit: true, writable: true };
const STUCK = { canElect: false, canCommit: false, writable: false };

test.each([
  [['s1'], WELL, null],
  [['master'], WELL, [10, 10]],
  [['s1', 's2'], STUCK, null],
  [['master', 's2'], STUCK, [10, 10]],
  [['master', 's1'], STUCK, [9, 10]],
  [['master', 's1', 's2'], STUCK, [1, 10]],
])('without %j', (lost, expected, atRisk) => {
  const found = whatIf(lost, LOG);
  expect(found).toMatchObject(expected);
  const range = found.atRisk === null ? null : [found.atRisk.from, found.atRisk.to];
  expect(range).toEqual(atRisk);
  expect(found.atRisk?.count ?? 0).toBe(atRisk === null ? 0 : (atRisk[1] ?? 0) - (atRisk[0] ?? 0) + 1);
});

test.each([
  ['no other node may lead', {}, STUCK, 'No other node may lead'],
  ['a promotable node is up', { mayLead: true }, WELL, 'take over: s1'],
  ['the promotable node is down', { mayLead: true, isUp: false }, { ...STUCK, canElect: true }, 'until s1 is up'],
])('without the master and a standby, where %s', (_, s1, expected, why) => {
  const copies = [copy('master', 10), copy('s1', 10, s1), ...['s2', 's3', 's4'].map((node) => copy(node, 10))];
  const found = whatIf(['master', 'standby'], { ...LOG, copies, voters: 5, nodes: 5 });
  expect(found).toMatchObject({ ...expected, atRisk: null, why: expect.stringContaining(why) });
});

test('a voter that is down can elect and commit again once it is up', () => {
  const copies = [copy('master', 10), copy('s1', 10), copy('s2', 4, { isUp: false })];
  const found = whatIf(['s1'], { ...LOG, copies });
  expect(found).toMatchObject({ canElect: true, canCommit: false, writable: false, atRisk: null });
  expect(found.why).toContain('until s2 is up');
});

test('a member without a vote helps no election, but a force can begin with its log', () => {
  const copies = [copy('master', 10), copy('s1', 7, { isVoter: false }), copy('s2', 0, { isVoter: false })];
  const found = whatIf(['master'], { ...LOG, copies, voters: 1, commit: 10 });
  expect(found).toMatchObject({ ...STUCK, atRisk: { from: 8, to: 10, count: 3 } });
  expect(found.why).toContain('forces');
});

test('after a new election no position is known yet: what is committed stays all the same', () => {
  const copies = [copy('master', 10), copy('s1', 0), copy('s2', 0)];
  expect(whatIf(['master'], { ...LOG, copies }).atRisk).toEqual({ from: 10, to: 10, count: 1 });
});

test('without a quorum to wait for, the master takes appends while it is there', () => {
  const log = { ...LOG, needsQuorum: false };
  expect([whatIf(['s1', 's2'], log).writable, whatIf(['master'], log).writable]).toEqual([true, false]);
});

/** Raft's rule, by trying every set of votes. */
function worstWinner(left: readonly number[], required: number): number {
  let worst = Number.POSITIVE_INFINITY;
  for (let votes = 0; votes < 2 ** left.length; votes += 1) {
    const granted = left.filter((_, at) => (votes & (2 ** at)) !== 0);
    if (granted.length >= required) worst = Math.min(worst, Math.max(...granted));
  }
  return worst;
}

test('no election can lose more than is said to be at risk, and one can lose that', () => {
  const random = new SeededRandom(11);
  for (let run = 0; run < 300; run += 1) {
    const size = random.between(2, 6);
    const held = Array.from({ length: size }, (_, at) => (at === 0 ? 20 : random.below(21)));
    const required = majority(size);
    const commit = [...held].sort((a, b) => b - a)[required - 1] ?? 0;
    const copies = held.map((each, at) => copy(`n${at}`, each));
    const lost = copies.map(({ node }) => node).filter((_, at) => at === 0 || random.chance(0.2));
    const left = held.filter((_, at) => !lost.includes(`n${at}`));
    if (left.length < required) continue;
    const log = { ...LOG, copies, master: 'n0', voters: size, nodes: size, head: 20, commit };
    expect(20 - (whatIf(lost, log).atRisk?.count ?? 0)).toBe(worstWinner(left, required));
  }
});

test('trimmed entries are not at risk', () => {
  const lost = ['master', 's1', 's2'];
  expect(whatIf(lost, { ...LOG, first: 8 }).atRisk).toEqual({ from: 8, to: 10, count: 3 });
  expect(whatIf(lost, { ...LOG, first: 11 }).atRisk).toBeNull();
});
