import { LogOutline } from '#protocol/log/outline';
import { type Hole, Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { WireMessage } from '#protocol/wire/messages';
import { RecordSource } from '#tests/contract/log-records';

const source = new RecordSource();
const voters = ['a', 'b', 'c'].map((node) => ({ node, store: `store-${node}` }));
const records = [
  source.epochRecord(),
  { ...source.membersRecord([]), control: { control: 'members', voters, members: [] } as const },
  ...source.entries(50),
];
const outline = new LogOutline();
for (const record of records) outline.append(record);
const sender = { epoch: 1, reign: source.reign, log: outline.identity };

const holeAt = (next: number, more: Partial<Hole> = {}): Hole => ({
  next,
  last: next,
  isIndexed: true,
  mismatches: 0,
  ...more,
});
const batch = (from: number, count: number): WireMessage => {
  const header = { prevIndex: from - 1, prevEpoch: 1, prevReign: source.reign, commit: 52 };
  return { type: 'entries', ...sender, ...header, records: records.slice(from - 1, from - 1 + count) };
};
const trimmed = (baseIndex: number): WireMessage => ({ type: 'trimmed', ...sender, baseIndex });

function repairOf(change: Partial<RepairFacts>) {
  const self = { node: 'a', store: 'store-a' };
  const facts = {
    holes: [],
    lacksIndex: false,
    self,
    sender,
    outline,
    baseIndex: 0,
    commit: 50,
    first: 1,
    isTakingSnapshot: false,
    ...change,
  };
  const repair = new Repair();
  let now = 0;
  const tick = (afterMs = 5_000): RepairEffect[] => {
    now += afterMs;
    return repair.tick(now, facts);
  };
  const asked = (afterMs?: number) =>
    tick(afterMs)
      .map((effect) => (effect.do === 'ask' ? `${effect.node} ${effect.message.from}` : effect.do))
      .join();
  return { tick, asked, receive: (message: WireMessage) => repair.receive(message, 'peer', facts) };
}

test('a fetch asks for exactly the hole, from one store that reaches the commit index', () => {
  const expects = { store: 'store-b', lastIndex: 50 };
  expect(repairOf({ holes: [holeAt(10, { last: 12 })] }).tick()).toMatchObject([
    { node: 'b', message: { from: 10, limit: 3, expects } },
  ]);
});

test('silent voters are asked in turn for each hole, for ever, and ever more slowly', () => {
  const { asked } = repairOf({ holes: [holeAt(10, { isIndexed: false }), holeAt(20)] });
  expect([0, 499, 1, 500, 500, 500, 500, 500].map((ms) => asked(ms))).toEqual([
    'b 10',
    '',
    'c 10',
    'b 20',
    'c 20',
    'b 10',
    '',
    'c 10',
  ]);
  expect(Array.from({ length: 100 }, () => asked())).not.toContain('giveUp');
});

test('the voter that has answered is asked again at once', () => {
  const { asked, receive } = repairOf({ holes: [holeAt(10)] });
  expect([asked(), asked()]).toEqual(['b 10', 'c 10']);
  expect(receive(batch(10, 1))).toEqual([{ do: 'patch', records: records.slice(9, 10) }]);
  expect(asked(0)).toBe('c 10');
});

test.each([
  [true, false],
  [false, true],
])('when every voter lacks a record whose isIndexed is %p, giving up is %p', (isIndexed, givesUp) => {
  const { asked, receive } = repairOf({ holes: [holeAt(10, { isIndexed })] });
  for (let turn = 0; turn < 10; turn += 1)
    expect([asked(), receive(batch(10, 0))]).toEqual([`${'bc'[turn % 2]} 10`, []]);
  expect(asked() === 'giveUp').toBe(givesUp);
});

test('a node gives up when the copies never match its checksums', () => {
  expect(repairOf({ holes: [holeAt(10, { mismatches: 5 })] }).asked()).toBe('giveUp');
});

test('a hole in trimmed records is dropped once, unless the indexes lack one', () => {
  const { tick } = repairOf({ holes: [holeAt(10)], first: 20 });
  expect([tick(), tick()]).toEqual([[{ do: 'drop', index: 21, isExact: true, isUrgent: true }], []]);
  expect(repairOf({ holes: [holeAt(10), holeAt(12, { isIndexed: false })], first: 20 }).asked()).toBe('b 12');
});

test.each([
  ['an indexed hole', { holes: [holeAt(10)] }, trimmed(30), null],
  ['a hole that the indexes lack', { holes: [holeAt(10, { isIndexed: false })] }, trimmed(30), 30],
  ['a lost index, by a higher base', { lacksIndex: true, baseIndex: 20 }, trimmed(30), 30],
  ['a lost index, by a lower base', { lacksIndex: true, baseIndex: 20 }, batch(20, 1), 20],
  ['a lost index, by a base above the commit index', { lacksIndex: true, baseIndex: 20 }, trimmed(51), null],
])('the answer for %s decides whose indexes are taken', (_, facts, answer, baseIndex) => {
  const { tick, receive } = repairOf(facts);
  tick();
  expect(receive(answer)).toEqual(baseIndex === null ? [] : [{ do: 'takeIndexes', to: 'peer', baseIndex }]);
});

test('the core gets the answers to its own fetches, and not those of a repair', () => {
  const diverged = (endIndex: number): WireMessage => ({
    type: 'diverged',
    ...sender,
    endEpoch: 1,
    endReign: source.reign,
    endIndex,
  });
  const { tick, receive } = repairOf({ holes: [holeAt(10)] });
  expect(receive(trimmed(60))).toBeNull();
  tick();
  expect([receive(batch(52, 1)), receive(diverged(51)), receive(diverged(5))]).toEqual([null, null, []]);
});
