import { LogOutline } from '#protocol/log/outline';
import { type Hole, Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { WireMessage } from '#protocol/wire/messages';
import { RecordSource } from '#tests/contract/log-records';

const source = new RecordSource();
const voters = ['a', 'b'].map((node) => ({ node, store: `store-${node}` }));
const records = [
  source.epochRecord(),
  { ...source.membersRecord([]), control: { control: 'members', voters, members: ['b', 'c'] } as const },
  ...source.entries(50),
];

function outlineOf(count: number): LogOutline {
  const made = new LogOutline();
  for (const record of records.slice(0, count)) made.append(record);
  return made;
}

const outline = outlineOf(records.length);
const sender = { epoch: 1, reign: source.reign, log: outline.identity };

const holeAt = (next: number, more: Partial<Hole> = {}): Hole => ({
  keptIndex: next - 1,
  next,
  last: next,
  isIndexed: true,
  ...more,
});
const batch = (from: number, count: number): WireMessage => {
  const header = { prevIndex: from - 1, prevEpoch: 1, prevReign: source.reign, commit: 52 };
  return { type: 'entries', ...sender, ...header, records: records.slice(from - 1, from - 1 + count) };
};
const probedBy = (node: string, from: number) => ({ ...batch(from, 0), probed: node });
const trimmed = (baseIndex: number): WireMessage => ({ type: 'trimmed', ...sender, baseIndex });
const abandon = (index: number): WireMessage => ({ type: 'abandon', ...sender, index });

/** A probe ends with a question mark. */
const shown = (effects: RepairEffect[] | null) =>
  effects
    ?.map((each) => (each.do === 'ask' ? `${each.node} ${each.message.from}${each.message.probe ? '?' : ''}` : each.do))
    .join();

function repairOf(change: Partial<RepairFacts>) {
  const store = { holes: [], lacksIndex: false, baseIndex: 0, commit: 50, isTakingSnapshot: false };
  const facts = { ...store, node: 'a', sender, outline, first: 1, isSuspect: false, ...change };
  const repair = new Repair();
  let now = 0;
  const tick = (afterMs = 2_000): RepairEffect[] => {
    now += afterMs;
    return repair.tick(now, facts);
  };
  const receive = (message: WireMessage) => repair.receive(now, message, 'peer', facts);
  const asked = (count: number, afterMs?: number) => Array.from({ length: count }, () => shown(tick(afterMs)));
  return { tick, asked, receive };
}

test('silent voters and members get only probes, in turn and without end', () => {
  const { asked } = repairOf({ holes: [holeAt(10, { isIndexed: false }), holeAt(20)] });
  expect(asked(6, 500)).toEqual(['b 10?', 'c 10?', '', 'b 10?', '', 'c 10?']);
  expect(new Set(asked(300))).toEqual(new Set(['b 10?', 'c 10?', '']));
});

test('an answered probe is followed by one fetch of the hole, and a late answer counts', () => {
  const { asked, receive } = repairOf({ holes: [holeAt(10, { last: 12 })] });
  asked(1);
  expect(receive(probedBy('b', 10))).toMatchObject([
    { node: 'b', message: { from: 10, limit: 3, expects: { store: 'store-b', lastIndex: 10 } } },
  ]);
  expect(asked(3)).toEqual(['c 10?', '', 'b 10?']);
  expect(receive(batch(10, 3))).toEqual([{ do: 'patch', records: records.slice(9, 12) }]);
});

test.each([
  ['is damaged too', 0],
  ['does not fit', 1],
])('after a copy that %s, the next node is asked at once', (_, count) => {
  const { asked, receive } = repairOf({ holes: [holeAt(10)] });
  expect([...asked(1), shown(receive(probedBy('b', 10)))]).toEqual(['b 10?', 'b 10']);
  receive(batch(10, count));
  expect(asked(1, 0)).toEqual(['c 10?']);
});

test('a late or repeated answer to a probe leads to one fetch, from the node that gave it', () => {
  const { asked, receive } = repairOf({ holes: [holeAt(10)] });
  expect(asked(2)).toEqual(['b 10?', 'c 10?']);
  const answer = { ...batch(10, 0), probed: 'b' };
  expect([shown(receive(answer)), shown(receive(answer)), ...asked(1, 0)]).toEqual(['b 10', '', '']);
});

describe('after a fetch that is not answered in time', () => {
  function overdue() {
    const repair = repairOf({ holes: [holeAt(10)] });
    const answerOf = (probed: string) => shown(repair.receive({ ...batch(10, 0), probed }));
    expect([...repair.asked(1), answerOf('b'), ...repair.asked(1)]).toEqual(['b 10?', 'b 10', 'c 10?']);
    return { ...repair, answerOf };
  }

  test('no second copy is fetched while the first one travels or is written', () => {
    const { answerOf, receive } = overdue();
    expect([answerOf('c'), shown(receive(batch(10, 1))), answerOf('c')]).toEqual(['', 'patch', '']);
  });

  test('the next node is fetched from once a probe shows that the records are lost', () => {
    const { answerOf, asked } = overdue();
    expect([...asked(2), answerOf('b'), ...asked(1), answerOf('c')]).toEqual(['', 'b 10?', '', 'c 10?', 'c 10']);
  });

  test('a source that stays silent is given up, and no force passes over the next one', () => {
    const { answerOf, asked, receive } = overdue();
    receive(abandon(10));
    const steps = Array.from({ length: 20 }, () => asked(1).map((step) => (step === 'c 10?' ? answerOf('c') : step)));
    expect(steps.flat().find((step) => step === 'c 10' || step === 'setAside')).toBe('c 10');
  });
});

describe('an order to abandon a record', () => {
  test('takes effect after every node was asked once more', () => {
    const { asked, receive, tick } = repairOf({ holes: [holeAt(10, { keptIndex: 7 })] });
    asked(2);
    receive(abandon(10));
    expect([asked(2), tick()]).toEqual([['b 10?', 'c 10?'], [{ do: 'setAside', keptIndex: 7 }]]);
  });

  test('waits for records that may be on their way', () => {
    const { asked, receive } = repairOf({ holes: [holeAt(10)] });
    receive(abandon(10));
    asked(1);
    receive(probedBy('b', 10));
    expect([asked(15).includes('setAside'), asked(4).includes('setAside')]).toEqual([false, true]);
  });

  test.each([
    ['a record that this node can read', abandon(20)],
    ['another branch', { ...abandon(10), log: `${sender.log}/other` }],
  ])('is void for %s', (_, order) => {
    const { asked, receive } = repairOf({ holes: [holeAt(10)] });
    receive(order);
    expect(asked(30)).not.toContain('setAside');
  });
});

test.each([
  ['in another epoch', { sender: { ...sender, epoch: 9 } }, 'serve'],
  ['whose log ends inside the hole', { outline: outlineOf(10) }, 'serve'],
  ['that has dropped the record', { baseIndex: 10 }, 'send'],
  ['that lacks the record', { outline: outlineOf(9) }, ''],
  ['whose log differs', { isSuspect: true }, ''],
  ['that was not asked', { node: 'c' }, ''],
])('the answer of a node %s', (_, facts, effect) => {
  const [{ message }] = repairOf({ holes: [holeAt(10, { last: 12 })] }).tick() as [{ message: WireMessage }];
  expect(shown(repairOf({ node: 'b', ...facts }).receive(message))).toBe(effect);
});

test('a hole in trimmed records is dropped once, unless the indexes lack one', () => {
  const { tick } = repairOf({ holes: [holeAt(10)], first: 20 });
  expect([tick(), tick()]).toEqual([[{ do: 'drop', index: 21, isExact: true, isUrgent: true }], []]);
  expect(repairOf({ holes: [holeAt(10), holeAt(12, { isIndexed: false })], first: 20 }).asked(1)).toEqual(['b 12?']);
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
