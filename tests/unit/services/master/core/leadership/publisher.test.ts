import { BrokerLink } from '#master/core/broker-link';
import { noCounts } from '#master/core/counters';
import type { MasterEffect } from '#master/core/events';
import { BatchLinger } from '#master/core/leadership/batch-linger';
import type { Leadership } from '#master/core/leadership/leadership';
import { Publisher } from '#master/core/leadership/publisher';
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import { RecordSource } from '#tests/contract/log-records';

const IN_FLIGHT_BYTES_MAX = 2 ** 26;

/**
 * A publisher whose leadership is nothing but a majority index, and whether somebody waits for other nodes.
 * `backlog`: further durable records, as under load.
 */
function publisherUp({ isAwaited = true, inFlightBytesMax = IN_FLIGHT_BYTES_MAX, backlog = 10 } = {}) {
  const broker = new BrokerLink();
  broker.becomeUp();
  const counters = noCounts();
  const publisher = new Publisher(broker, { bytesMax: MESSAGE_BYTES_MAX }, counters, { inFlightBytesMax });
  const source = new RecordSource();
  const leadership = {
    clients: { linger: new BatchLinger() },
    publishableIndex: 0,
    replicatedIndex: 0,
    header: () => ({}),
    needsOthersAfter: () => isAwaited,
  } as unknown as Leadership;
  const sent: { id: number; indexes: number[] }[] = [];
  const publish = (): number[][] => {
    const out: MasterEffect[] = [];
    publisher.publish(0, leadership, out);
    const batches = out.flatMap((effect) => (effect.do === 'publish' ? [effect.publish] : []));
    const added = batches.map(({ id, records }) => ({ id, indexes: records.map(({ index }) => index) }));
    sent.push(...added);
    return added.map(({ indexes }) => indexes);
  };
  const add = (count: number): number[][] => {
    publisher.window.add(source.entries(count));
    Object.assign(leadership, { publishableIndex: source.index + backlog });
    return publish();
  };
  return { broker, publisher, counters, leadership, sent, publish, add };
}

test('one batch travels; what comes meanwhile goes out as one when a majority has it', () => {
  const { leadership, publish, add } = publisherUp();
  expect(add(2)).toEqual([[1, 2]]);
  expect(add(1)).toEqual([]);
  Object.assign(leadership, { replicatedIndex: 1 });
  expect(add(2)).toEqual([]);
  Object.assign(leadership, { replicatedIndex: 2 });
  expect(publish()).toEqual([[3, 4, 5]]);
  Object.assign(leadership, { replicatedIndex: 5 });
  expect(add(1)).toEqual([[6]]);
});

test('awaited batches overlap while at most six records lack a majority', () => {
  const { leadership, publish, add } = publisherUp({ backlog: 0 });
  expect([add(1), add(5), add(1)]).toEqual([[[1]], [[2, 3, 4, 5, 6]], []]);
  Object.assign(leadership, { replicatedIndex: 1 });
  expect(publish()).toEqual([[7]]);
  const unawaited = publisherUp({ backlog: 0, isAwaited: false });
  expect([unawaited.add(1), unawaited.add(1)]).toEqual([[[1]], []]);
});

test('a confirm of the broker alone lets no further batch go, a full tick does', () => {
  const { publisher, sent, publish, add } = publisherUp();
  add(1);
  add(1);
  for (const { id } of sent) publisher.recordConfirm(id);
  expect(publish()).toEqual([]);
  publisher.tick();
  expect(publish()).toEqual([]);
  publisher.tick();
  expect(publish()).toEqual([[2]]);
});

test('each batch delays the next one anew, however many ticks came before it', () => {
  const { publisher, leadership, publish, add } = publisherUp();
  add(1);
  publisher.tick();
  Object.assign(leadership, { replicatedIndex: 1 });
  expect(add(1)).toEqual([[2]]);
  publisher.tick();
  expect(add(1)).toEqual([]);
  publisher.tick();
  expect(publish()).toEqual([[3]]);
});

test('records that nobody waits for wait for the tick, and go out as one batch', () => {
  const { publisher, leadership, publish, add } = publisherUp({ isAwaited: false });
  expect(add(1)).toEqual([[1]]);
  Object.assign(leadership, { replicatedIndex: 1 });
  expect(add(1)).toEqual([]);
  expect(add(2)).toEqual([]);
  publisher.tick();
  expect(publish()).toEqual([[2, 3, 4]]);
  publisher.tick();
  Object.assign(leadership, { replicatedIndex: 4 });
  expect(add(1)).toEqual([[5]]);
});

test('they go out before the tick when they are many, or a good part of what may be in flight', () => {
  const { leadership, publisher, publish, add } = publisherUp({ isAwaited: false });
  const { leadership: narrowLeadership, add: addNarrow } = publisherUp({ isAwaited: false, inFlightBytesMax: 100 });
  add(1);
  addNarrow(1);
  for (const each of [leadership, narrowLeadership]) Object.assign(each, { replicatedIndex: 1 });
  expect(addNarrow(1)).toEqual([[2]]);
  let last = 1;
  for (; publisher.window.waitingBytes < 256 * 1024 - 1_000; last += 1) expect(add(1)).toEqual([]);
  expect(add(100).flat().at(-1)).toBe(last + 100);
  expect(publish()).toEqual([]);
});

test('a large batch does not wait for a majority to have the previous one', () => {
  const { publisher, add } = publisherUp();
  add(1);
  let last = 1;
  for (; publisher.window.waitingBytes < 256 * 1024 - 1_000; last += 1) expect(add(1)).toEqual([]);
  expect(add(100).flat().at(-1)).toBe(last + 100);
});

test('what waits goes out at once when the master stops', () => {
  const { publisher, publish, add } = publisherUp();
  expect(add(1)).toEqual([[1]]);
  expect(add(2)).toEqual([]);
  publisher.hurry();
  expect(publish()).toEqual([[2, 3]]);
});

test('after a batch that the broker did not take all goes out again, in order, once it is time', () => {
  const { publisher, counters, sent, publish, add } = publisherUp();
  add(1);
  add(1);
  add(1);
  publisher.recordFailure(1_000, { publish: sent[0]?.id ?? 0, random: 0.5 }, []);
  expect(publish()).toEqual([]);
  expect(publisher.isRetryDue(1_000)).toBe(false);
  expect(publisher.isRetryDue(60_000)).toBe(true);
  expect(publish()).toEqual([[1, 2, 3]]);
  expect(counters.resends).toBe(1);
  publisher.recordFailure(60_000, { publish: sent[0]?.id ?? 0, random: 0.5 }, []);
  expect(counters.resends).toBe(1);
});

test('a lost link ends the backoff, and unconfirmed records are published again', () => {
  const { publisher, sent, add } = publisherUp();
  add(1);
  add(1);
  publisher.recordFailure(1_000, { publish: sent[0]?.id ?? 0, random: 0.5 }, []);
  publisher.becomeDown();
  expect(add(1)).toEqual([[1, 2, 3]]);
});

test('nothing is published without the lock', () => {
  const { broker, add } = publisherUp();
  broker.becomeLockedOut();
  expect(add(1)).toEqual([]);
});
