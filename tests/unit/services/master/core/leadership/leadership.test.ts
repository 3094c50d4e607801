import { entryOf } from '#protocol/record';
import type { WriteConcern } from '#protocol/write-concern';
import { LeadershipHarness, leadershipOfThree, REIGN, SELF } from '../leadership-harness';

describe('the beginning', () => {
  test('the first leadership ever begins with its own record, the format and a configuration of this master alone', () => {
    const harness = new LeadershipHarness(['s1', 's2']);
    harness.begin();
    expect(harness.stored.map(({ control }) => control)).toEqual([
      { control: 'epoch', reign: REIGN, ...SELF },
      { control: 'format', format: 3 },
      { control: 'members', voters: [SELF], members: ['s1', 's2'] },
    ]);
    expect(harness.leadership.open).toBe(true);
    expect(harness.leadership.nodes).toBe(3);
  });

  test('no append is taken before the first record is durable', () => {
    const harness = new LeadershipHarness([]);
    harness.do((out) => harness.leadership.begin([], out));
    expect(harness.leadership.open).toBe(false);
    harness.store();
    expect(harness.leadership.open).toBe(true);
  });

  test('a later leadership is open when a majority of the voters holds its first record', () => {
    const harness = leadershipOfThree();
    harness.succeed(2);
    harness.begin();
    expect(harness.leadership.open).toBe(false);
    harness.ack('s2');
    expect(harness.leadership.open).toBe(true);
    expect(harness.leadership.commitIndex).toBe(harness.log.outline.lastIndex);
  });

  test('to begin again changes nothing, unless the first record was lost with a failed write', () => {
    const harness = new LeadershipHarness([]);
    harness.do((out) => harness.leadership.begin([], out));
    harness.do((out) => harness.leadership.begin([], out));
    expect(harness.log.outline.lastIndex).toBe(3);
    harness.log.dropUnstored();

    harness.do((out) => harness.leadership.begin([], out));
    harness.store();
    expect(harness.leadership.open).toBe(true);
    expect(harness.stored).toHaveLength(3);
  });
});

test('an entry needs other nodes once it is durable, if a client waits for them, also one that comes later', () => {
  const harness = leadershipOfThree();
  const { lastIndex } = harness.log.outline;
  harness.append('on this disk', 1);
  harness.append('on two', 2);
  expect(harness.leadership.needsOthersAfter(lastIndex)).toBe(false);
  harness.store();
  expect(harness.leadership.needsOthersAfter(lastIndex + 1)).toBe(true);
  harness.append('on this disk', 1);
  harness.store();
  expect(harness.leadership.needsOthersAfter(lastIndex + 2)).toBe(false);
  harness.await(harness.log.outline.lastSeq, 2);
  expect(harness.leadership.needsOthersAfter(lastIndex + 2)).toBe(true);
});

describe('commit', () => {
  test('a record of an older epoch is committed by one of this epoch, and not by a count (Raft, figure 8)', () => {
    const harness = leadershipOfThree();
    harness.append('of the first epoch', 1);
    harness.store();
    const { commitIndex } = harness.leadership;
    harness.succeed(2);
    harness.do((out) => harness.leadership.begin(harness.members, out));
    harness.ack('s1', commitIndex + 1);
    harness.ack('s2', commitIndex + 1);
    expect(harness.leadership.commitIndex).toBe(commitIndex);
    harness.store();
    harness.ack('s1', commitIndex + 2);
    expect(harness.leadership.commitIndex).toBe(commitIndex + 2);
  });

  test('an ack of a store that is no voter does not commit', () => {
    const harness = leadershipOfThree();
    harness.tracker.recordJoin({ node: 's1', store: 'new' });
    harness.append('text', 1);
    harness.store();
    const { commitIndex } = harness.leadership;
    harness.ack('s1', undefined, 'new');
    expect(harness.leadership.commitIndex).toBe(commitIndex);
    harness.ack('s2');
    expect(harness.leadership.commitIndex).toBe(commitIndex + 1);
  });

  test('it never goes beyond what is durable here, whoever else holds more', () => {
    const harness = leadershipOfThree();
    harness.append('text', 1);
    const { commitIndex } = harness.leadership;
    harness.ack('s1');
    harness.ack('s2');
    expect(harness.leadership.commitIndex).toBe(commitIndex);
  });
});

describe('answers', () => {
  test.each<[WriteConcern, number]>([
    [1, 0],
    [2, 1],
    ['majority', 1],
    [3, 2],
    ['all', 2],
  ])('w=%s waits for this master and %i acks', (writeConcern, acks) => {
    const harness = leadershipOfThree();
    const request = harness.append('text', writeConcern);
    const outcomes: (string | null)[] = [];
    harness.store();
    for (const node of ['s1', 's2']) {
      outcomes.push(harness.outcomeOf(request));
      harness.ack(node);
    }
    outcomes.push(harness.outcomeOf(request));
    expect(outcomes).toEqual([0, 1, 2].map((count) => (count >= acks ? 'acknowledged' : null)));
  });

  test('acks alone do not answer: the entry must be durable here', () => {
    const harness = leadershipOfThree();
    const requests = [harness.append('a', 1), harness.append('b', 'all')];
    harness.ack('s1');
    harness.ack('s2');
    expect(requests.map((request) => harness.outcomeOf(request))).toEqual([null, null]);
    harness.store();
    harness.do((out) => harness.leadership.advance(out));
    expect(requests.map((request) => harness.outcomeOf(request))).toEqual(['acknowledged', 'acknowledged']);
  });

  test('a lost ack is repaired by the next one, and nobody is answered twice', () => {
    const harness = leadershipOfThree();
    const first = harness.append('a', 'all');
    const second = harness.append('b', 'all');
    harness.store();
    harness.ack('s1', harness.log.outline.lastIndex - 1);
    harness.ack('s2');
    expect([harness.outcomeOf(first), harness.outcomeOf(second)]).toEqual(['acknowledged', null]);
    harness.ack('s1');
    harness.ack('s1');
    expect(harness.outcomeOf(second)).toBe('acknowledged');
  });

  test('with w of a majority or more it must be committed, too: members that are no voters do not make it safe', () => {
    const harness = leadershipOfThree();
    for (const node of harness.members) harness.tracker.recordJoin({ node, store: 'new' });
    const request = harness.append('text', 2);
    harness.store();
    harness.ack('s1', undefined, 'new');
    expect(harness.outcomeOf(request)).toBeNull();
  });

  test('whoever is met by one ack is answered in the order of the entries', () => {
    const harness = leadershipOfThree();
    const requests = [harness.append('a', 'all'), harness.append('b', 2), harness.append('c', 3)];
    harness.store();
    harness.ack('s1', harness.log.outline.lastIndex);
    harness.ack('s2', harness.log.outline.lastIndex);
    expect([...harness.answers.keys()]).toEqual([requests[1], requests[0], requests[2]]);
  });

  test('one names who holds the entry', () => {
    const harness = leadershipOfThree();
    const request = harness.append('text', 2);
    harness.store();
    harness.ack('s2');
    expect(harness.answers.get(request)).toMatchObject({
      outcome: 'acknowledged',
      seq: 1,
      w: 2,
      acks: ['master', 's2'],
    });
  });

  test('the same entry is waited for again, with a concern of its own', () => {
    const harness = leadershipOfThree();
    harness.append('text', 1);
    harness.store();
    const again = harness.await(1, 'all');
    expect(harness.outcomeOf(again ?? 0)).toBeNull();
    harness.ack('s1');
    harness.ack('s2');
    expect(harness.outcomeOf(again ?? 0)).toBe('acknowledged');
    expect(harness.await(2, 1)).toBeNull();
  });
});

describe('a client that gives up', () => {
  test('is told that the entry is stored, once it is', () => {
    const harness = leadershipOfThree();
    const request = harness.append('text', 3);
    harness.do((out) => harness.leadership.clients.timeOut(request, out));
    expect(harness.outcomeOf(request)).toBeNull();
    harness.store();
    expect(harness.answers.get(request)).toMatchObject({ problem: 'write-concern-timeout', stored: true, seq: 1 });
    harness.ack('s1');
    harness.ack('s2');
    expect(harness.answers.size).toBe(1);
  });

  test('is acknowledged all the same when its concern is met before the timeout could be told', () => {
    const harness = leadershipOfThree();
    const request = harness.append('text', 1);
    harness.do((out) => harness.leadership.clients.timeOut(request, out));
    harness.store();
    expect(harness.outcomeOf(request)).toBe('acknowledged');
  });

  test('and is gone gets no answer, while its entry stays', () => {
    const harness = leadershipOfThree();
    const request = harness.append('text', 1);
    harness.leadership.clients.forget(request);
    harness.store();
    expect(harness.outcomeOf(request)).toBeNull();
    expect(harness.log.outline.lastSeq).toBe(1);
  });
});

test('at the end of a leadership everyone who waits hears that it is not known whether the entry stays', () => {
  const harness = leadershipOfThree();
  const requests = [harness.append('durable', 3), harness.append('not yet', 1)];
  harness.do((out) => harness.leadership.end('deposed', out));
  for (const request of requests)
    expect(harness.answers.get(request)).toMatchObject({ problem: 'deposed', stored: 'unknown' });
  harness.store();
  harness.ack('s1');
  harness.ack('s2');
  expect(harness.answers.size).toBe(2);
});

test('a failed write takes out exactly those who waited for what was lost', () => {
  const harness = leadershipOfThree();
  const kept = harness.append('kept', 3);
  harness.store();
  const lost = harness.append('lost', 1);
  const durable = harness.log.durableIndex;
  harness.log.dropUnstored();
  expect(harness.leadership.clients.dropAfter(durable).map(({ request }) => request)).toEqual([lost]);
  harness.append('next', 1);
  harness.store();
  harness.ack('s1');
  harness.ack('s2');
  expect(harness.outcomeOf(kept)).toBe('acknowledged');
  const messages = harness.stored.filter(({ control }) => control === null).map(({ bytes }) => entryOf(bytes));
  expect(messages.map(({ seq, message }) => [seq, message])).toEqual([
    [1, 'kept'],
    [2, 'next'],
  ]);
});

test('nothing is published before it is durable', () => {
  const harness = leadershipOfThree();
  harness.append('text', 1);
  expect(harness.published()).toEqual([]);
  harness.store();
  expect(harness.published()).toEqual([harness.log.outline.lastIndex]);
});

test('a batch says what it follows, so that a hole is seen', () => {
  const harness = leadershipOfThree();
  harness.succeed(4);
  harness.begin();
  harness.append('text', 1);
  harness.store();
  const { lastIndex } = harness.log.outline;
  expect(harness.leadership.header(lastIndex - 1)).toMatchObject({
    epoch: 4,
    reign: REIGN,
    prevIndex: lastIndex - 1,
    prevEpoch: 4,
  });
  expect(harness.leadership.header(lastIndex - 2)).toMatchObject({ prevIndex: lastIndex - 2, prevEpoch: 1 });
});

test('those who have waited longest are shown with the nodes that hold their entry', () => {
  const harness = leadershipOfThree();
  const requests = ['a', 'b', 'c'].map((id) => harness.append(id, 'all', id));
  harness.store();
  harness.ack('s1', harness.log.outline.lastIndex - 1);
  const [first, second] = harness.leadership.clients.longestWaiting(2);
  expect(first).toEqual({ request: requests[0], seq: 1, id: 'a', w: 3, acks: ['master', 's1'] });
  expect(second?.seq).toBe(2);
  harness.ack('s2');
  expect(harness.leadership.clients.longestWaiting(5)).toEqual([
    { request: requests[2], seq: 3, id: 'c', w: 3, acks: ['master', 's2'] },
  ]);
});
